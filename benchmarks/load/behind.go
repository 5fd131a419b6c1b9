package main

// behind reads what was written a moment ago, far more than troupe keeps in memory, for the first time. Kafka has all
// of it in the page cache. troupe has written it past that, since nobody was reading.
func behind(e *turn) error {
	c, err := e.loaded()
	if err != nil {
		return err
	}
	defer c.Close()
	const recordsEach = 200_000 // partition
	for _, of := range []struct {
		topic, batches string
		records        int
	}{{"large", "1 MB", bulkRecords}, {"small", "16 KiB", 16}} {
		if err := fresh(c, of.topic); err != nil {
			return err
		}
		if err := pump(c, of.topic, recordsEach/of.records, of.records, bulkSize); err != nil {
			return err
		}
		if err := settle(e.dir); err != nil {
			return err
		}
		var read int64
		_, wall, err := cost(c, func() (err error) {
			read, err = drain(c, of.topic, recordsEach)
			return err
		})
		if err != nil {
			return err
		}
		e.note("consume from behind, "+of.batches+" batches", "MB/s", float64(read)/mb/wall.Seconds())
	}
	return nil
}
