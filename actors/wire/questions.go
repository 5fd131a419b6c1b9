package wire

import (
	"reflect"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// questions are what partitions are asked: each question has a kind of its own among the messages.
var questions = []row{
	asks(10, func(c *coder, q *partition.Produce, to *messages.ReplyTo) {
		batch(c, &q.Batch)
		integer(c, &q.Acks)
		if q.Acks == kafka.AcksNone {
			c.optionalReplyTo(to)
		} else {
			c.replyTo(to)
		}
		if c.isMore() {
			c.flag(&q.Behind)
		}
		if c.isMore() {
			c.text(&q.TransactionalID)
			c.flag(&q.Adds)
		}
	}),
	asks(11, func(c *coder, q *partition.Fetch, to *messages.ReplyTo) {
		integer(c, &q.Offset)
		integer(c, &q.MaxBytes)
		integer(c, &q.LeaderEpoch)
		integer(c, &q.LastFetchedEpoch)
		integer(c, &q.Isolation)
		c.flag(&q.Wait)
		c.replyTo(to)
		c.flag(&q.AnyReplica)
		if c.isMore() {
			integer(c, &q.MaxBatches)
		}
	}),
	asks(13, func(c *coder, q *partition.ListOffsets, to *messages.ReplyTo) {
		integer(c, &q.Timestamp)
		integer(c, &q.LeaderEpoch)
		integer(c, &q.Isolation)
		c.replyTo(to)
	}),
	asks(14, func(c *coder, q *partition.OffsetForLeaderEpoch, to *messages.ReplyTo) {
		integer(c, &q.CurrentEpoch)
		integer(c, &q.Epoch)
		c.replyTo(to)
	}),
	asks(15, func(c *coder, q *partition.DeleteRecords, to *messages.ReplyTo) {
		integer(c, &q.Before)
		c.replyTo(to)
	}),
	asks(17, func(c *coder, q *partition.Transfer, to *messages.ReplyTo) {
		natural(c, &q.To)
		c.replyTo(to)
	}),
	asks(18, func(c *coder, _ *partition.DescribeReplica, to *messages.ReplyTo) { c.replyTo(to) }),
	asks(30, func(c *coder, _ *partition.SurveyReplica, to *messages.ReplyTo) { c.replyTo(to) }),
	asks(31, func(c *coder, q *partition.EndTransaction, to *messages.ReplyTo) {
		endingFields(c, &q.Ending)
		c.replyTo(to)
	}),
	asks(32, func(c *coder, q *partition.WriteMarker, to *messages.ReplyTo) {
		integer(c, &q.ProducerID)
		integer(c, &q.ProducerEpoch)
		c.flag(&q.Commit)
		integer(c, &q.CoordinatorEpoch)
		c.flag(&q.RaisesEpoch)
		c.replyTo(to)
	}),
	asks(33, func(c *coder, _ *partition.DescribeProducers, to *messages.ReplyTo) { c.replyTo(to) }),
}

// answers are what partitions answer, with their kinds among the values of replies.
var answers = []row{
	as(10, 0, func(c *coder, m *partition.Produced) {
		integer(c, &m.BaseOffset)
		integer(c, &m.LogAppendTime)
		integer(c, &m.LogStartOffset)
	}),
	as(11, 0, func(c *coder, m *partition.Fetched) {
		integer(c, &m.HighWatermark)
		integer(c, &m.LastStableOffset)
		integer(c, &m.LogStartOffset)
		list(c, &m.Aborted, func(c *coder, a *partition.AbortedTransaction) {
			integer(c, &a.ProducerID)
			integer(c, &a.FirstOffset)
		})
		plain(c, &m.Batches, batch)
		optional(c, &m.Cold, func(c *coder, r *partition.ColdRead) {
			b := c.begin()
			if coldFields(c, r); c.isMore() {
				integer(c, &r.Isolation)
			}
			c.end(b)
		})
		integer(c, &m.DivergingEpoch)
		integer(c, &m.DivergingEnd)
	}),
	as(12, 0, func(c *coder, m *partition.ListedOffset) {
		integer(c, &m.Offset)
		integer(c, &m.Timestamp)
		integer(c, &m.LeaderEpoch)
	}),
	as(13, 0, func(c *coder, m *partition.EpochEnd) {
		integer(c, &m.Epoch)
		integer(c, &m.End)
	}),
	as(14, 0, func(c *coder, m *partition.LogStart) { integer(c, &m.Offset) }),
	as(15, 0, func(c *coder, m *partition.ReplicaDescription) {
		integer(c, &m.LogStart)
		integer(c, &m.HighWatermark)
		integer(c, &m.LogEnd)
		integer(c, &m.Bytes)
		list(c, &m.Progress, func(c *coder, p *partition.ReplicaProgress) {
			natural(c, &p.RaftID)
			c.flag(&p.Learner)
			integer(c, &p.LogEnd)
			integer(c, &p.ContactMillis)
			integer(c, &p.CaughtUpMillis)
		})
	}),
	as(16, 0, producersFields),
	as(60, 0, jsonFields[partition.Survey]),
}

// asks makes the row of a question. Its fields have stood around the ReplyTo in one way or another from the beginning;
// those of a new one stand before it.
func asks[B any, Q messages.QuestionOf[B]](kind uint16, fields func(*coder, *B, *messages.ReplyTo)) row {
	return row{kind, reflect.TypeFor[*B](), actors.Data, func(c *coder, v *any) {
		if c.reading {
			*v = messages.Ask[B, Q](*new(B), messages.ReplyTo{})
		}
		m, ok := (*v).(*messages.Question)
		if !ok {
			c.fail("a %T is asked without its envelope", *v)
			return
		}
		fields(c, m.Body.(Q), &m.Reply)
	}}
}

// batch is for one whole batch. What is inside of it was checked by the session that has sent it, or by the leader that
// has stored it.
func batch(c *coder, b *record.Batch) {
	large(c, b)
	if c.reading && c.err == nil && (len(*b) < record.HeaderSize || b.Size() != len(*b)) {
		c.fail("%d bytes that are not one record batch", len(*b))
	}
}

func coldFields(c *coder, r *partition.ColdRead) {
	natural(c, &r.Partition)
	integer(c, &r.From)
	integer(c, &r.To)
	integer(c, &r.MaxBytes)
}
