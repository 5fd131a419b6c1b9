package wire

import (
	"troupe/partition"
	"troupe/partition/group"
	"troupe/partition/txn"
)

// What is said for transactions, from metadata.TransactionLevel on.

var transactionValues = []row{
	as(70, 0, func(c *coder, m *partition.Join) {
		c.text(&m.TransactionalID)
		integer(c, &m.ProducerID)
		integer(c, &m.ProducerEpoch)
		list(c, &m.Partitions, participantFields)
		plain(c, &m.Groups, (*coder).text)
		c.flag(&m.Adds)
	}),
	as(71, 0, func(c *coder, m *partition.Joined) { natural(c, &m.Number) }),
	as(72, 0, endingFields),
	as(73, 0, func(c *coder, m *txn.Init) {
		integer(c, &m.TimeoutMillis)
		producerFields(c, &m.Current)
		integer(c, &m.FreshID)
	}),
	as(74, 0, func(c *coder, m *txn.End) {
		producerFields(c, &m.Producer)
		c.flag(&m.Commit)
		c.flag(&m.RaisesEpoch)
		integer(c, &m.FreshID)
	}),
	as(75, 0, producerFields),
	as(76, 0, func(*coder, *txn.Describe) {}),
	as(77, 0, func(c *coder, m *txn.Description) {
		c.text(&m.TransactionalID)
		producerFields(c, &m.Producer)
		integer(c, &m.State)
		integer(c, &m.TimeoutMillis)
		integer(c, &m.BeganMillis)
		list(c, &m.Partitions, participantFields)
		plain(c, &m.Groups, (*coder).text)
	}),
}

func endingFields(c *coder, e *partition.Ending) {
	integer(c, &e.ProducerID)
	integer(c, &e.ProducerEpoch)
	natural(c, &e.Number)
	c.flag(&e.Commit)
}

func producerFields(c *coder, p *txn.Producer) {
	integer(c, &p.ID)
	integer(c, &p.Epoch)
}

func participantFields(c *coder, p *partition.Participant) {
	natural(c, &p.Number)
	c.text(&p.Name.Topic)
	integer(c, &p.Name.Partition)
}

func transactionFields(c *coder, t *group.Transaction) {
	c.text(&t.TransactionalID)
	integer(c, &t.ProducerID)
	integer(c, &t.ProducerEpoch)
	c.flag(&t.Adds)
}

func producersFields(c *coder, m *partition.Producers) {
	list(c, &m.Active, func(c *coder, p *partition.ActiveProducer) {
		integer(c, &p.ID)
		integer(c, &p.Epoch)
		integer(c, &p.LastSequence)
		integer(c, &p.LastTimestamp)
		integer(c, &p.CoordinatorEpoch)
		integer(c, &p.OpenedAt)
	})
}
