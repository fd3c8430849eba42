package bench

import (
	"cmp"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/partition/keytable"
)

// This file decides how many replications run together in one pass. A pass generates the traffic once, and feeds it to all of
// its replications. Larger passes take more memory, and smaller ones generate the traffic more often and use fewer cores. The
// number does not affect the results.

// replicationsPerPass returns the most replications of a pass. Each needs memory for every key.
func (b batch) replicationsPerPass() int {
	const (
		keysPerPass  = 8_000_000 // This many keys, summed over the replications, take about 200 MB.
		fewest, most = 4, 16     // With fewer, generating would take most of the time. More would save little of it.
	)
	t := b.specs[0].Traffic
	keys := max(1, t.Users.Count, cmp.Or(t.Keys, new(keytable.Table)).Len())
	// A replication also holds each record until its commit, by default for 5 s. Such a record takes as much memory as two keys.
	uncommitted := t.Records() * min(1, 5/t.Length().Seconds())
	keys = max(keys, int(min(2*uncommitted, keysPerPass)))
	return min(max(keysPerPass/keys, fewest), most)
}

// withinBacklog returns how many of some replications fit into one pass with the records that an overload leaves waiting.
func withinBacklog(specs []replicationSpec, stream *sharedStream) int {
	const waitingPerPass = 2_000_000 // They take about 200 MB.
	var waiting float64
	for i, spec := range specs {
		if waiting += expectedBacklog(spec.Experiment, stream); waiting > waitingPerPass {
			return max(1, i)
		}
	}
	return len(specs)
}

// expectedBacklog returns roughly how many records are waiting at the end of a run, if the strategy does not help.
func expectedBacklog(e *Experiment, stream *sharedStream) float64 {
	return once(stream, [2]any{"backlog", e}, func() float64 {
		speed, rates := e.threadRate(), stream.mean()
		if e.Group.Service.PerByte {
			speed /= max(1, e.Traffic.MeanSize())
		}
		consumers, threads := float64(min(e.Group.Consumers, e.Topic.Partitions)), float64(max(1, e.Group.Threads))
		total := floats.Sum(rates) + stream.rates.Unkeyed
		var stuck float64 // in records/s
		for _, rate := range rates {
			if rate > speed { // Such a key fills the buffer of a pool, and so holds up the other keys of its consumer too.
				stuck += max(rate, total/consumers) * (1 - speed/rate)
			}
		}
		return min(total, max(stuck, total-consumers*threads*speed)) * seconds(stream.Duration())
	})
}
