package plan

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/bench/internal/stats"
)

// A fitter tests allocations against the limits of a demand.
type fitter struct {
	*estimate
	demand *Demand
	usable float64 // fraction of the limits that may be used; below 1 for headroom or lower latency
}

const (
	// maxSamplingRisk is the accepted probability that another sample exceeds a limit.
	maxSamplingRisk = 0.025
	// maxHashRisk is the accepted probability that other keys with the same rates exceed a limit.
	maxHashRisk = 0.05
	// maxSamplingError caps the standard deviation of a load, as a fraction of its limit. A very small sample
	// would otherwise rule out every plan. It gets a warning instead.
	maxSamplingError = 0.08
)

// A constraint limits the rate of every owner.
type constraint struct {
	owners
	limit float64
}

func (f fitter) partitionLimit() float64 {
	return f.usable * f.demand.partitionLimit() * (1 + roundingSlack)
}
func (f fitter) consumerLimit() float64 {
	return f.usable * f.demand.consumerLimit() * (1 + roundingSlack)
}

func (f fitter) constraints(a allocation) []constraint {
	list := []constraint{{a.eachPartition(), f.partitionLimit()}}
	if a.consumers < a.partitions {
		for _, o := range a.assignments() {
			list = append(list, constraint{o, f.consumerLimit()})
		}
	}
	return list
}

// fits reports whether an allocation is within the limits, allowing for the hash and for sampling error.
func (f fitter) fits(a allocation) bool { return f.hashRisk(a) <= maxHashRisk && f.fitsTheseKeys(a) }

func (f fitter) fitsTheseKeys(a allocation) bool {
	return f.samplingRisk(a) <= maxSamplingRisk && f.fullness(a) <= 1
}

// canKeep reports whether a is the existing topic and has room to spare. Adding partitions cannot be undone, so
// the risk of other keys is then only a warning.
func (f fitter) canKeep(a allocation) bool {
	return a.partitions == f.demand.Partitions && a.table == nil && !f.demand.PerTenant &&
		f.samplingRisk(a) <= maxSamplingRisk && f.fullness(a) <= 0.95
}

// fullness returns the highest rate of any partition or consumer as a fraction of its limit.
func (f fitter) fullness(a allocation) (highest float64) {
	for _, c := range f.constraints(a) {
		highest = max(highest, f.highestRate(a, c.owners)/c.limit)
	}
	return highest
}

// utilisation returns the highest utilisation of any consumer.
func (f fitter) utilisation(a allocation) (highest float64) {
	for _, o := range a.assignments() {
		highest = max(highest, f.highestRate(a, o)/f.demand.ConsumerRate)
	}
	return highest
}

// samplingRisk estimates the probability that another sample of the same traffic exceeds a limit. It treats loads
// as normally distributed, and adds the probabilities of all owners (the union bound).
func (f fitter) samplingRisk(a allocation) (highest float64) {
	loads := f.loads(a)
	for _, c := range f.constraints(a) {
		for i, w := range f.windows {
			risk := 0.0
			for _, owner := range f.ownerLoads(a, c.owners, w, loads[i]) {
				risk += f.exceeds(owner, c.limit, w)
			}
			highest = max(highest, risk)
			if highest >= 1 {
				return 1
			}
		}
	}
	return highest
}

// exceeds returns the probability that a load is above a limit, summed over the windows that are like w.
func (f fitter) exceeds(l load, limit float64, w *window) float64 {
	deviation := min(math.Sqrt(max(0, l.variance)), maxSamplingError*limit)
	risk := distuv.UnitNormal.Survival((limit - l.rate) / max(deviation, math.SmallestNonzeroFloat64))
	if f.measured {
		return risk * float64(w.repeats)
	}
	return risk
}

// mustSalt reports whether the largest key would not fit even if it had a partition to itself.
func (f fitter) mustSalt() bool {
	if len(f.top) == 0 {
		return false
	}
	w := f.windows[floats.MaxIdx(f.top[0].rates)]
	alone := f.ownerLoads(allocation{}, owners{0}, w, []load{f.loadOf(f.top[0].key, w)})[0]
	return f.exceeds(alone, f.partitionLimit(), w) > maxSamplingRisk
}

// ownerLoads sums the partition loads of a window by owner, as expected in another sample.
func (f fitter) ownerLoads(a allocation, o owners, w *window, loads []load) []load {
	sums := o.sum(loads)
	if a.tenants == nil {
		for p, owner := range o[:a.hashed] {
			sums[owner].rate += w.total.unseen/float64(a.hashed) - loads[p].unseen
		}
	}
	if !f.measured { // The total rate is given, so only the shares vary. This is the variance of a ratio.
		for i, sum := range sums {
			share := sum.rate / f.demand.designRate()
			sums[i].variance += share * (share*w.total.variance - 2*sum.variance)
		}
	}
	// Round-robin gives an owner an exact fraction of a salted key, so its variance scales with the square.
	fractions := make([]float64, len(sums))
	for _, r := range a.table {
		for _, p := range r.partitions {
			fractions[o[p]] += 1 / float64(len(r.partitions))
		}
		variance := f.loadOf(r.key, w).variance
		for _, p := range r.partitions {
			sums[o[p]].variance -= variance * fractions[o[p]] * (1 - fractions[o[p]])
			fractions[o[p]] = 0
		}
	}
	return sums
}

// weightOfPeak converts rates to the integers that [stats.Weights] needs.
const weightOfPeak = 1e12

// hashRisk estimates the probability that the hashed keys exceed a limit if they are placed at random. A count
// with a high risk fits only by luck. Routed keys are left out, because a new table would move them.
func (f fitter) hashRisk(a allocation) (highest float64) {
	unit := f.peakRate() / weightOfPeak
	for _, i := range f.riskWindows(a) {
		w := f.windows[i]
		weights := f.tail(w).Clone()
		for _, k := range f.top[len(a.table):] {
			weights.Add(int64(k.rates[i] / unit))
		}
		risk := func(bins int, limit float64) float64 {
			return overloadRisk(weights, bins, min((limit-(w.unkeyed+w.total.unseen)/float64(bins))/unit, 2*weightOfPeak))
		}
		highest = max(highest, risk(a.hashed, f.partitionLimit()))
		if each := ceil(float64(a.partitions) / float64(a.consumers)); each > 1 {
			highest = max(highest, risk(a.partitions/each, f.consumerLimit()))
		}
		if highest > maxHashRisk {
			break
		}
	}
	return highest
}

// riskWindows returns the indexes of the busiest window, the busiest for steady keys, and the busiest for each of
// the largest hashed keys.
func (f fitter) riskWindows(a allocation) []int {
	list := []int{0, min(1, len(f.windows)-1)}
	for _, k := range f.top[len(a.table):min(len(a.table)+4, len(f.top))] {
		list = append(list, floats.MaxIdx(k.rates))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// tail returns the weights of the hashed keys in a window, except for the top keys.
func (t *estimate) tail(w *window) *stats.Weights {
	if w.tail != nil {
		return w.tail
	}
	w.tail = new(stats.Weights)
	isTop := make([]bool, t.keys)
	for _, k := range t.top {
		isTop[k.key] = true
	}
	for key := range t.keys {
		if l := t.loadOf(key, w); !t.digests.Rule(key).Decides() {
			w.unkeyed += l.rate - l.unseen
		} else if l.rate > 0 && !isTop[key] {
			w.tail.Add(int64((l.rate - l.unseen) / t.peakRate() * weightOfPeak))
		}
	}
	return w.tail
}

// overloadRisk returns the share of random placements in which a bin exceeds the limit. It draws more placements
// only while the result is close to maxHashRisk.
func overloadRisk(weights *stats.Weights, bins int, limit float64) (risk float64) {
	for _, placements := range []int64{200, 2000} {
		overloads, _ := weights.CountOverloads(bins, int64(limit)+1, placements, searchSeed)
		risk = float64(overloads) / float64(placements)
		if low, high := stats.Wilson(overloads, placements); low > maxHashRisk || high < maxHashRisk {
			break
		}
	}
	return risk
}
