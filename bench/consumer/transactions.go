package consumer

import (
	"context"
	"time"
)

// watchTransactions warns of each assigned partition that an open transaction holds up, until ctx ends.
//
// With read committed, the broker returns nothing from the last stable offset on, and the client drops such empty
// responses. So the member asks for the offsets itself, which takes two requests per leader and interval.
func (c *consumer) watchTransactions(ctx context.Context) {
	if c.isolation() != readCommitted {
		return
	}
	type hold struct {
		offset int64
		since  time.Time
	}
	var holds map[topicPartition]hold
	every(ctx, reportInterval, func() {
		before := holds
		holds = map[topicPartition]hold{}
		partitions := c.member.partitions()
		if len(partitions) == 0 {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
		defer cancel()
		// In this order, records that arrive between the requests do not look as if they were held up.
		// A partition that fails is left out, because the fetches report its error.
		ends, _ := c.listOffsets(ctx, partitions, readUncommitted, always(latestTimestamp))
		stables, _ := c.listOffsets(ctx, partitions, readCommitted, always(latestTimestamp))
		for id, stable := range stables {
			waiting := ends[id].Offset - stable.Offset
			if waiting <= 0 {
				continue
			}
			// A busy producer nearly always has an open transaction, but not the same one in two checks.
			h, held := before[id]
			if !held || h.offset != stable.Offset {
				holds[id] = hold{stable.Offset, time.Now()}
				continue
			}
			holds[id] = h
			c.Logger.Warn("records are waiting for a producer's open transaction; the broker aborts it after the "+
				"producer's transaction.timeout.ms, and kafka-transactions.sh find-hanging shows one that outlives that",
				"topic", id.topic, "partition", id.partition, "last_stable_offset", stable.Offset, "records", waiting,
				"for", time.Since(h.since).Round(time.Second))
		}
	})
}
