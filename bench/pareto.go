package bench

import "math"

// markOptimal marks the results that are Pareto-optimal at their partition count: of
// imbalance, p99 latency, order and state no other has less of one and no more of the others. What
// is alike at the precision of reports counts as equal, so that no strategy wins by a
// few records. Where consumers do not keep up nothing is optimal.
func markOptimal(results []*Result) {
	for _, r := range results {
		r.ParetoOptimal = r.keepsUp()
		for _, other := range results {
			if other.Partitions == r.Partitions && other.keepsUp() && other.dominates(r) {
				r.ParetoOptimal = false
			}
		}
	}
}

// keepsUp reports whether the busiest consumer can do its work within the run.
func (r *Result) keepsUp() bool { return r.LoadMax <= 1 }

// tradeoff returns what a strategy balances against each other, less being better:
// imbalance and state in hundredths, overtaken records in thousandths.
func (r *Result) tradeoff() [3]float64 {
	imbalance := 1.0
	if r.Imbalance != nil {
		imbalance = *r.Imbalance
	}
	return [3]float64{math.Round(imbalance * 100), math.Round(r.ReorderedShare * 1000), math.Round(r.FanOutMean * 100)}
}

// latencyTolerance is the ratio up to which two p99 latencies count as equal. They differ
// by a few percent between random seeds.
const latencyTolerance = 1.1

// p99 returns the p99 latency in seconds. It is infinite if it has no value.
func (r *Result) p99() float64 {
	if r.LatencyP99Seconds == nil {
		return math.Inf(1)
	}
	return *r.LatencyP99Seconds
}

// dominates reports whether r is worse than other in no metric and better in one.
func (r *Result) dominates(other *Result) bool {
	if r.p99() > latencyTolerance*other.p99() {
		return false
	}
	a, b := r.tradeoff(), other.tradeoff()
	for i := range a {
		if a[i] > b[i] {
			return false
		}
	}
	return a != b || other.p99() > latencyTolerance*r.p99()
}
