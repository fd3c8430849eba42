package keyload

import (
	"cmp"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file has the two ways to add partitions: while the producers run, and in a pause.

// Refresh returns how long clients with default settings can take to see added partitions. The producers and the group
// look for those side by side, so the slower decides. A library that is not in the table is taken to be like Java's.
func Refresh(producer, consumer *clientlib.Library) time.Duration {
	return max(cmp.Or(producer.MetadataAge, clientlib.Java.MetadataAge), consumer.Discovery)
}

// AtRisk returns what a growth with this cost risks, if the clients see the new partitions within refresh. The rate is
// that of the topic in records/s, or 0 if it is unknown.
func (c Cost) AtRisk(refresh time.Duration, rate float64) *metrics.AtRisk {
	r := &metrics.AtRisk{RefreshSeconds: refresh.Seconds(), Seconds: refresh.Seconds(), SecondsPerHour: c.PerHour.Inherited}
	if r.SecondsPerHour == 0 {
		r.Seconds += c.Times.Inherited
	}
	if c.Backlog == metrics.MeasuredLag {
		r.WaitingRecords = int64(math.Round(c.Overtaken))
	}
	moved := max(c.RecordsMoved, c.UnluckyMoved) // A hot key moves whole, so a mean would be no limit.
	r.Records = int64(math.Ceil(rate * moved * r.Seconds))
	return r
}

// DrainSeconds returns [metrics.Drain.Seconds] for the busiest consumer, whose thread processes so many records/s.
func DrainSeconds(consumer *clientlib.Library, utilisation, rate float64) float64 {
	// This is the default of auto.commit.interval.ms in Java and librdkafka. The lag shows a finished record only after
	// the next commit.
	const usualCommitInterval = 5 * time.Second
	// The formula below grows without limit towards 100%, which a real queue would take very long to follow. So a
	// fuller queue is counted as at 95%, or 20 times the processing time, and as a backlog only above 100%. That can
	// understate the wait after a long time just below 100%.
	const busiestQueue = 0.95
	// In an M/M/1 queue, the time until a record is done is exponential too, and 1/(1-u) times the processing time.
	// Constant times give a shorter queue, so the estimate is safe for them too.
	p99 := math.Log(100) / rate / (1 - min(utilisation, busiestQueue)) // One exponential time in 100 exceeds ln(100) times the mean.
	return max(usualCommitInterval, consumer.CommitInterval).Seconds() + p99
}
