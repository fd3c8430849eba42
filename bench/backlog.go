package bench

import (
	"cmp"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
)

// This file finds the groups that cannot clear a backlog although their utilisation is below 100%. Utilisation counts only
// the time for processing, so it misses consumers that wait for record locks, for the broker, or behind a full buffer.

// A backlogCheck looks for such a group in a finished run.
type backlogCheck struct {
	config  *engine.Config
	latency *latencyCollector
}

// check reports such a group, once the result has its utilisation.
func (b backlogCheck) check(r *Result) {
	if !r.KeepsUp() || r.Records == 0 {
		return
	}
	if k := b.config.Kafka; k != nil && k.Share {
		b.checkLocks(r)
	}
	// A quota at the consumers keeps records waiting on purpose, and a late overload ends with its burst.
	if b.config.Quota != nil || r.Utilisation > 1 && !r.lacksLocks() {
		return
	}
	r.BacklogGrows = b.latency.keepsGrowing(r)
	if r.BacklogGrows && !r.lacksLocks() {
		r.add(finding.Finding{Code: finding.FallsBehind, Variant: finding.BelowCapacity})
	}
}

// checkLocks reports a share group that would never recover from a backlog, even if the run has none. Such a group keeps up
// while its polls are small. After any burst, a few full polls take all record locks, and the other members get no records.
func (b backlogCheck) checkLocks(r *Result) {
	busiest := slices.MaxFunc(r.Load, func(a, b SlotLoad) int { return cmp.Compare(a.Records, b.Records) })
	rate := float64(busiest.Records) / r.DurationSeconds
	if r.Utilisation <= 1 { // The group is to clear a backlog at the peak. After an overload, only the mean rate is left for that.
		rate *= r.Utilisation / r.MeanUtilisation
	}
	record := engine.MeanRecord{Seconds: seconds(b.config.Service.Mean()), Bytes: sim.DefaultRecordBytes}
	if busiest.Bytes > 0 {
		record.Bytes = float64(busiest.Bytes) / float64(busiest.Records)
	}
	if b.config.Service.PerByte {
		record.Seconds *= record.Bytes
	}
	members := (b.config.Members + len(r.Load) - 1) / len(r.Load)
	throughput, working := engine.ShareThroughput(b.config.Kafka, members, record)
	if working == float64(members) || throughput > rate {
		return
	}
	r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool { return f.Code == finding.FewLocks })
	r.add(finding.Finding{Code: finding.FewLocks, Variant: finding.NeverRecovers, Value: rate, Limit: throughput})
}

func (r *Result) lacksLocks() bool {
	f, _ := finding.Find(r.Findings, finding.FewLocks)
	return f.Variant == finding.NeverRecovers
}

// keepsGrowing reports whether the backlog has grown throughout the second half of the run.
func (c *latencyCollector) keepsGrowing(r *Result) bool {
	const (
		// A queue that only wanders rises in all of these periods less than once in 256 runs. With more periods, a pause in
		// the traffic would more often hide the growth.
		periods = 8
		// In each period, at least this share of the records must stay unprocessed. A lower value would take the noise of a
		// busy group for growth.
		shortfall = 0.02
	)
	samples := c.lag.Samples()
	during := sort.Search(len(samples), func(i int) bool { return samples[i].Time > c.config.Duration })
	samples = samples[during/2-min(1, during/2) : during]
	if len(samples) < 2 || samples[len(samples)-1].Worst <= c.lagThreshold(r) {
		return false
	}
	rate := float64(r.Records) / r.DurationSeconds
	steps := min(periods, len(samples)-1) // A short run has few samples.
	for i := range steps {
		from := samples[i*(len(samples)-1)/steps]
		to := samples[(i+1)*(len(samples)-1)/steps]
		if float64(to.Total-from.Total) < shortfall*rate*seconds(to.Time-from.Time) {
			return false
		}
	}
	return true
}
