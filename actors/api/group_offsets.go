package api

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/group"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// OffsetCommit, versions 2-10. v3 throttle time. v5 no retention time. v6 leader epoch (KIP-320). v7 static members. v8
// flexible. v9 errors of new groups (KIP-848). v10 topic ids (KIP-848). Offsets are kept with the topic's name and id
// and the partition's number, as this node knows them; what is committed for a topic that does not exist is refused.
func offsetCommit(r *Request) {
	r.commitOffsets(r.Body.(*kmsg.OffsetCommitRequest), nil, func(answers []kmsg.OffsetCommitResponseTopic) {
		r.respond(&kmsg.OffsetCommitResponse{Topics: answers})
	})
}

// commitOffsets has the group commit offsets, in a transaction where that is not nil. Done gets the answers by topic.
func (r *Request) commitOffsets(
	q *kmsg.OffsetCommitRequest, transaction *group.Transaction, done func([]kmsg.OffsetCommitResponseTopic),
) {
	var unserved error
	if transaction != nil {
		unserved = r.checkTransactions()
	}
	known := *q
	known.Topics = nil
	var numbers []kafka.PartitionNumber // of the known topics' partitions
	answers := make([]kmsg.OffsetCommitResponseTopic, len(q.Topics))
	place := []int{} // of the known topics among all
	for i := range q.Topics {
		t := q.Topics[i]
		answers[i] = kmsg.NewOffsetCommitResponseTopic()
		answers[i].Topic, answers[i].TopicID = t.Topic, t.TopicID
		found, err := topicBy(r.image(), t.Topic, t.TopicID, q.Version >= 10)
		ask := t
		ask.Partitions = nil
		for _, p := range t.Partitions {
			refusal := cmp.Or(unserved, err)
			if found != nil && (p.Partition < 0 || int(p.Partition) >= len(found.Partitions)) {
				refusal = kerr.UnknownTopicOrPartition
			}
			if refusal == nil {
				ask.Partitions = append(ask.Partitions, p)
				numbers = append(numbers, found.Partitions[p.Partition].Number)
				continue
			}
			a := kmsg.NewOffsetCommitResponseTopicPartition()
			a.Partition, a.ErrorCode = p.Partition, r.errCode(refusal)
			answers[i].Partitions = append(answers[i].Partitions, a)
		}
		if len(ask.Partitions) > 0 {
			ask.Topic, ask.TopicID = found.Name, found.ID
			known.Topics = append(known.Topics, ask)
			place = append(place, i)
		}
	}
	if len(known.Topics) == 0 {
		done(answers)
		return
	}
	commit := &group.CommitOffsets{Request: &known, Numbers: numbers, Transaction: transaction}
	r.askGroup(q.Group, commit, func(value any, err error) {
		committed, ok := value.(*kmsg.OffsetCommitResponse)
		for n, i := range place {
			if ok {
				answers[i].Partitions = append(answers[i].Partitions, committed.Topics[n].Partitions...)
				for _, p := range committed.Topics[n].Partitions {
					r.noteCode(p.ErrorCode)
				}
				continue
			}
			for _, p := range known.Topics[n].Partitions {
				a := kmsg.NewOffsetCommitResponseTopicPartition()
				a.Partition, a.ErrorCode = p.Partition, r.errCode(err)
				answers[i].Partitions = append(answers[i].Partitions, a)
			}
		}
		done(answers)
	})
}

// OffsetFetch, versions 1-10. v2 all topics; an error for the whole. v3 throttle time. v5 leader epoch. v6 flexible. v7
// stable offsets (KIP-447). v8 many groups (KIP-709). v9 members of new groups (KIP-848). v10 topic ids (KIP-848).
func offsetFetch(r *Request) {
	q := r.Body.(*kmsg.OffsetFetchRequest)
	if r.Version < 8 {
		q.Groups = []kmsg.OffsetFetchRequestGroup{onlyGroup(q)}
	}
	q.Groups = onlyOnce(q.Groups, func(g kmsg.OffsetFetchRequestGroup) string { return g.Group })
	response := kmsg.NewPtrOffsetFetchResponse()
	response.Groups = make([]kmsg.OffsetFetchResponseGroup, len(q.Groups))
	groups, bodies := make([]string, len(q.Groups)), make([]any, len(q.Groups))
	told := make([]func(value any, err error) kmsg.OffsetFetchResponseGroup, len(q.Groups))
	for i, g := range q.Groups {
		groups[i] = g.Group
		bodies[i], told[i] = offsetsOf(r, g)
	}
	r.askMachines(keysAsk{metadata.OffsetsTopic, groups, bodies, func(i int, value any, err error) {
		response.Groups[i] = told[i](value, err)
	}}, func() {
		if r.Version < 8 {
			fillFromGroup(response, response.Groups[0])
		}
		r.respond(response)
	})
}

// onlyGroup is the one group that versions below 8 ask for, in the form of version 8. Null topics stay null.
func onlyGroup(q *kmsg.OffsetFetchRequest) kmsg.OffsetFetchRequestGroup {
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = q.Group
	if q.Topics != nil {
		g.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, t := range q.Topics {
		g.Topics = append(g.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	return g
}

// fillFromGroup has a response say of its one group what versions below 8 read.
func fillFromGroup(response *kmsg.OffsetFetchResponse, g kmsg.OffsetFetchResponseGroup) {
	response.ErrorCode = g.ErrorCode
	for _, t := range g.Topics {
		old := kmsg.NewOffsetFetchResponseTopic()
		old.Topic = t.Topic
		for _, p := range t.Partitions {
			old.Partitions = append(old.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		response.Topics = append(response.Topics, old)
	}
}

// offsetsOf returns what is asked for one group's offsets, and what makes the client's answer of that of the group. Nil
// topics stand for all.
func offsetsOf(
	r *Request, g kmsg.OffsetFetchRequestGroup,
) (body *group.FetchOffsets, told func(value any, err error) kmsg.OffsetFetchResponseGroup) {
	byID := r.Version >= 10
	q := &group.FetchOffsets{All: g.Topics == nil, RequireStable: r.Body.(*kmsg.OffsetFetchRequest).RequireStable}
	if !byID {
		q.NextPartition = r.image().NextPartition()
	}
	var unknown []kmsg.OffsetFetchResponseGroupTopic
	asked := map[fetchKey]bool{} // a topic may be named again, with some of the same partitions
	for _, t := range g.Topics {
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p int32) (again bool) {
			key := keyOf(t.Topic, t.TopicID, p, byID)
			again, asked[key] = asked[key], true
			return again
		})
		switch found, err := topicBy(r.image(), t.Topic, t.TopicID, byID); {
		case err == nil:
			t.Topic, t.TopicID = found.Name, found.ID
		case byID: // a name may have offsets that no topic has here
			unknown = append(unknown, refusedOffsets(r, t, err))
			continue
		}
		q.Topics = append(q.Topics, t)
	}
	return q, func(value any, err error) kmsg.OffsetFetchResponseGroup {
		a, ok := value.(*kmsg.OffsetFetchResponseGroup)
		if !ok {
			if errors.Is(err, errNoCoordinator) && r.image().Topic(metadata.OffsetsTopic) != nil {
				// There will be one in a moment. Kafka says NOT_COORDINATOR, and librdkafka hands that to the
				// application; at this error it asks again.
				err = kerr.CoordinatorLoadInProgress
			}
			refused := kmsg.NewOffsetFetchResponseGroup()
			refused.Group, refused.ErrorCode = g.Group, r.errCode(err)
			if r.Version < 2 { // no error for the whole
				for _, t := range q.Topics {
					refused.Topics = append(refused.Topics, refusedOffsets(r, t, err))
				}
			}
			return refused
		}
		if q.All {
			a.Topics = r.allOffsets(a.Topics, byID)
		}
		a.Topics = append(a.Topics, unknown...)
		return *a
	}
}

// allOffsets returns what a client is told that has asked for all offsets of a group. By name it is told of none in an
// earlier topic of that name. By id each offset stands under the topic that it was committed in. An old record does not
// say which: its offset stands under the topic that has the name now, and is left out where there is none, as Kafka
// does (KafkaApis.fetchAllOffsetsForGroup).
func (r *Request) allOffsets(
	topics []kmsg.OffsetFetchResponseGroupTopic, byID bool,
) (told []kmsg.OffsetFetchResponseGroupTopic) {
	for _, t := range topics {
		found, hasID := r.image().Topic(t.Topic), t.TopicID != kafka.TopicID{}
		switch {
		case !byID:
			if found != nil && hasID && t.TopicID != found.ID {
				continue
			}
		case !hasID && found == nil:
			continue
		case !hasID:
			t.TopicID = found.ID
		}
		told = append(told, t)
	}
	return told
}

func refusedOffsets(r *Request, t kmsg.OffsetFetchRequestGroupTopic, err error) kmsg.OffsetFetchResponseGroupTopic {
	a := kmsg.NewOffsetFetchResponseGroupTopic()
	a.Topic, a.TopicID = t.Topic, t.TopicID
	for _, p := range t.Partitions {
		o := kmsg.NewOffsetFetchResponseGroupTopicPartition()
		o.Partition, o.Offset, o.Metadata, o.ErrorCode = p, -1, new(string), r.errCode(err)
		a.Partitions = append(a.Partitions, o)
	}
	return a
}

// OffsetDelete, version 0 (KIP-496).
func offsetDelete(r *Request) {
	response := kmsg.NewPtrOffsetDeleteResponse()
	relay(r, r.Body.(*kmsg.OffsetDeleteRequest).Group, response, &response.ErrorCode)
}
