package bench

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
)

// median combines runs, with the given number of timings for each seed, into medians and ranges.
func median(runs []*Result, timings int) *Result {
	// Charts, tables and findings cannot be averaged. They come from one real run: the first seed's timing with the
	// median p99 latency. combine then replaces only the metrics.
	byLatency := slices.SortedStableFunc(slices.Values(runs[:timings]), func(a, b *Result) int {
		return cmp.Compare(a.p99(), b.p99())
	})
	m := new(*byLatency[timings/2])
	m.Runs = len(runs) / timings
	if timings > 1 {
		m.Timings = timings
	}
	if len(runs) > 1 {
		m.combine(runs)
		// The loads must show the median utilisation, from which the first seed can be far.
		distance := func(r *Result) float64 { return math.Abs(r.Utilisation - m.Utilisation) }
		nearest := slices.MinFunc(runs, func(a, b *Result) int { return cmp.Compare(distance(a), distance(b)) })
		m.ConsumerLoads = nearest.ConsumerLoads
		m.timeline = nearest.timeline
		m.fitConsumerLoads()
	}
	if m.Intervals == nil && m.overNames != nil {
		m.Intervals = map[string][2]float64{}
	}
	maps.Copy(m.Intervals, m.overNames)

	for i, f := range m.Findings {
		if f.Code == finding.FallsBehind { // The finding must not show another utilisation than the result does.
			m.Findings[i].Value = m.Utilisation
		}
	}

	// These findings apply if any run has their cause.
	if m.Livelock {
		m.add(finding.Finding{Code: finding.Evictions, Variant: finding.Livelock})
	} else if m.Highest("evictions") > 0 {
		m.add(finding.Finding{Code: finding.Evictions})
	}
	if m.Highest("lostRecords") > 0 {
		m.add(finding.Finding{Code: finding.RecordsLost})
	}
	return m
}

// combine sets each metric of r to its median over the runs, and records its range.
//
// A mean would let one extreme timing or one livelock dominate.
func (r *Result) combine(runs []*Result) {
	// Seeds are random samples, so the range has their central 95%. The extremes would keep growing with more runs.
	const seedTail = 0.025
	tail := seedTail
	if r.Timings > 1 {
		tail = 0 // Timings include the extreme cases on purpose.
	}
	r.Livelock = slices.ContainsFunc(runs, func(run *Result) bool { return run.Livelock })
	r.Intervals = map[string][2]float64{}
	for _, name := range metrics.Names() {
		var values []float64
		for _, run := range runs {
			if slices.Contains(run.IncompleteLatencies, name) && !slices.Contains(r.IncompleteLatencies, name) {
				r.IncompleteLatencies = append(r.IncompleteLatencies, name)
			}
			if x := run.Value(name); x != nil {
				values = append(values, *x)
			}
		}
		if len(values) == 0 {
			continue
		}
		slices.Sort(values)
		middle := (values[(len(values)-1)/2] + values[len(values)/2]) / 2
		r.SetValue(name, middle)
		r.Intervals[name] = [2]float64{quantileOf(values, tail), quantileOf(values, 1-tail)}
	}
}

// quantileOf interpolates a quantile linearly between sorted values.
func quantileOf(sorted []float64, q float64) float64 {
	at := q * float64(len(sorted)-1)
	i := int(at)
	next := min(i+1, len(sorted)-1)
	return sorted[i] + (at-float64(i))*(sorted[next]-sorted[i])
}

// p99 returns the p99 latency in seconds, or infinity if the result has none.
func (r *Result) p99() float64 {
	return *cmp.Or(r.LatencyP99Seconds, new(math.Inf(1)))
}
