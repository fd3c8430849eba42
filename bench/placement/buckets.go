package placement

import (
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file judges keys such as {site}-{time/1h}. A hot site overloads another partition in each hour, so the totals of
// a day look even although no hour is.

// A Period is a span of recorded traffic.
type Period struct {
	Start   time.Time `json:"start"`
	Seconds float64   `json:"seconds"`
}

// bucketPeriod returns the length of the fewest whole buckets that last a minute, in nanoseconds. A minute is the planner's
// window. Consumers absorb a shorter excess, so shorter buckets do spread the load.
func (s *spreader) bucketPeriod() int64 {
	bucket := s.traffic.KeyBucket
	return int64(((time.Minute-1)/bucket + 1) * bucket)
}

// periodStart returns the start of the period that contains a time. Both are in Unix nanoseconds.
func (s *spreader) periodStart(at int64) int64 {
	length := s.bucketPeriod()
	return at - (at%length+length)%length
}

// timeBuckets divides the trace by the time bucket of the keys, if they have one, and adds the finding about it.
func (s *spreader) timeBuckets(compact bool) (buckets []traffic.Trace) {
	t := s.traffic
	if f, _ := finding.Find(s.findings, finding.TimeBucket); t.KeyBucket <= 0 || f.Severity == finding.Blocker {
		return nil
	}
	for rest := t.Trace; len(rest) > 0; {
		end := s.periodStart(rest[0].Time) + s.bucketPeriod()
		rows := 1
		for rows < len(rest) && rest[rows].Time < end {
			rows++
		}
		buckets = append(buckets, rest[:rows])
		rest = rest[rows:]
	}
	found := t.BucketFindings(0)
	onePeriod := t.Origin != nil && int64(t.Origin.Traffic.Duration) <= s.bucketPeriod() // Such a run averages nothing.
	// A compact result is one of thousands, and each would need a pass over the trace.
	if len(buckets) == 0 && !onePeriod || len(buckets) > 1 && compact {
		found = []finding.Finding{{Code: finding.TimeBucket, Severity: finding.Blocker, Duration: t.KeyBucket}}
	}
	s.findings = finding.Merge(s.findings, found)
	return buckets
}

// spreadWorst returns the balance of the bucket in which one of n partitions has the highest load. The highest
// imbalance would instead select a quiet hour with a handful of records.
func (s *spreader) spreadWorst(buckets []traffic.Trace, n int) *Balance {
	s.digests.Place(s.placements, n)
	worst, highest := buckets[0], int64(0)
	loads := make([]int64, n)
	for _, rows := range buckets {
		clear(loads)
		var even int64
		for _, r := range rows {
			if p, ok := s.placements[r.Key].Partition(); ok {
				loads[p] += s.By.Of(r.Records, r.Bytes)
			} else {
				even += s.By.Of(r.Records, r.Bytes)
			}
		}
		if load := slices.Max(loads) + even/int64(n); load > highest {
			worst, highest = rows, load
		}
	}

	counter, tenants := traffic.NewCounter(), s.keys.TenantNames()
	for _, r := range worst {
		var tenant string
		if s.keys.HasTenants() {
			tenant = tenants[r.Tenant]
		}
		_ = counter.Add(s.keys.Key(int(r.Key)), r.Records, r.Bytes, tenant) // A part of the table cannot overflow.
	}
	within := newSpreader(&traffic.Traffic{Keys: counter.Table()}, s.topic, s.Options)
	within.findings = s.findings
	within.placements = make([]partition.Placement, within.keys.Len())
	within.tenants = newTenantIndex(within.keys, s.By)
	b := within.spread(n)
	b.WorstBucket = &Period{time.Unix(0, s.periodStart(worst[0].Time)).UTC(), time.Duration(s.bucketPeriod()).Seconds()}
	return b
}
