package controller

import (
	"slices"

	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// An edit is what one request makes of partitions: the row of a topic is written once for all of its partitions.
type edit struct {
	image  *metadata.Image
	topics map[string]*metadata.Topic // copies, by name
	order  []*metadata.Topic          // as they were changed first
}

func newEdit(i *metadata.Image) *edit { return &edit{image: i, topics: map[string]*metadata.Topic{}} }

// partition returns a partition of the image to be changed.
func (e *edit) partition(tp kafka.TopicPartition) *metadata.Partition {
	t := e.topics[tp.Topic]
	if t == nil {
		t = copied(e.image.Topic(tp.Topic))
		e.topics[tp.Topic], e.order = t, append(e.order, t)
	}
	return &t.Partitions[tp.Partition]
}

func (e *edit) rows() (rows []record.KeyValue) {
	for _, t := range e.order {
		rows = append(rows, metadata.TopicRow(t))
	}
	return rows
}

// copied returns a topic whose partitions can be changed.
func copied(t *metadata.Topic) *metadata.Topic {
	out := *t
	out.Partitions = slices.Clone(t.Partitions)
	return &out
}
