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
	demand       *Demand
	usable       float64 // fraction of the limits that may be used; below 1 for headroom or lower latency
	minConsumers int     // a plan does not shrink today's group
}

// with returns a fitter for a changed copy of the demand.
func (f fitter) with(change func(*Demand)) fitter {
	f.demand = new(*f.demand)
	change(f.demand)
	return f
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

// withoutMargin returns a fitter whose limits are the full capacity.
func (f fitter) withoutMargin() fitter {
	f.usable = 1
	return f.with(func(d *Demand) {
		d.Utilisation = 1
		d.OutageSeconds = 0
	})
}

// threadLimit returns the highest rate for one thread, and therefore for one key on one partition.
func (f fitter) threadLimit() float64 {
	return f.usable * f.demand.consumerLimit() * (1 + roundingSlack)
}

func (f fitter) consumerLimit(a allocation) float64 { return f.threadLimit() * float64(a.threads) }

// partitionLimit cannot exceed the consumer limit, because one consumer reads each partition.
func (f fitter) partitionLimit(a allocation) float64 {
	return min(f.consumerLimit(a), f.writeLimit())
}

func (f fitter) writeLimit() float64 { return f.usable * f.demand.writeLimit() * (1 + roundingSlack) }

func (f fitter) constraints(a allocation) []constraint {
	list := []constraint{{a.eachPartition(), f.partitionLimit(a)}}
	if a.consumers < a.partitions {
		for _, o := range a.assignments() {
			list = append(list, constraint{o, f.consumerLimit(a)})
		}
	}
	return list
}

// exceedsCapacity reports whether even perfectly balanced load would not fit.
func (f fitter) exceedsCapacity(a allocation) bool {
	return f.peakRate() > min(float64(a.partitions)*f.partitionLimit(a), float64(a.consumers)*f.consumerLimit(a))
}

// fitsTheseKeys reports whether the traffic, exactly as it was sampled, is within the limits.
func (f fitter) fitsTheseKeys(a allocation) bool { return f.mayFit(a) && f.fullness(a) <= 1 }

// fitsAnotherSample also allows for sampling error.
func (f fitter) fitsAnotherSample(a allocation) bool {
	return f.mayFit(a) && f.samplingRisk(a) <= maxSamplingRisk && f.fullness(a) <= 1
}

// isSafe also allows for other keys becoming as hot.
func (f fitter) isSafe(a allocation) bool {
	return !f.exceedsCapacity(a) && f.suitsOtherKeys(a) && f.fitsAnotherSample(a)
}

// mayFit rules out most allocations without a pass over all keys or records.
func (f fitter) mayFit(a allocation) bool {
	tolerance := 1.0
	if f.measured { // The estimated windows can be a little busier than the real ones.
		tolerance = 1.1
	}
	if f.exceedsCapacity(a) || !a.shared && f.busiestKey(a) > tolerance*f.threadLimit() {
		return false
	}
	loads := f.loads(a)
	for _, c := range f.constraints(a) {
		for _, inWindow := range loads {
			if slices.Max(ratesOf(c.sum(inWindow))) > tolerance*c.limit {
				return false
			}
		}
	}
	return true
}

// fullness returns the highest rate of any partition, consumer or thread as a fraction of its limit.
func (f fitter) fullness(a allocation) (highest float64) {
	for _, c := range f.constraints(a) {
		highest = max(highest, f.highestRate(a, c.owners)/c.limit)
	}
	if a.hasThreads() {
		highest = max(highest, f.busiestKey(a)/f.threadLimit())
	}
	if f.inBytes != nil {
		highest = max(highest, f.written(a)/f.writeLimit())
	}
	return highest
}

// utilisation returns the highest utilisation of any consumer, or of the one thread that a key can use.
func (f fitter) utilisation(a allocation) float64 {
	perThread := f.busiestConsumer(a) / float64(a.threads)
	if a.hasThreads() {
		perThread = max(perThread, f.busiestKey(a))
	}
	return perThread / f.demand.ConsumerRate
}

// busiestConsumer returns the highest rate of any consumer.
func (t *estimate) busiestConsumer(a allocation) (highest float64) {
	for _, o := range a.assignments() {
		highest = max(highest, t.highestRate(a, o))
	}
	return highest
}

// busiestKey returns the highest rate that one key sends to one partition, where it has one thread. With overflow,
// any key may fill a partition.
func (t *estimate) busiestKey(a allocation) (highest float64) {
	if a.overflow != nil {
		return t.highestRate(a, a.eachPartition())
	}
	partitionsOf := a.router(t.digests)
	for _, k := range t.top {
		if k.peak <= highest {
			break
		}
		highest = max(highest, k.peak/float64(len(partitionsOf(k.key))))
	}
	return highest
}

// consumerLoads returns the utilisation of each consumer in its own worst window, busiest first. The assignor is the one
// that gives the highest.
func (f fitter) consumerLoads(a allocation) (worst []float64) {
	largestKeys := f.largestKeyRates(a)
	for _, o := range a.assignments() {
		loads := f.highestRates(a, o)
		for i := range loads {
			loads[i] /= float64(a.threads)
		}
		for p, rate := range largestKeys {
			loads[o[p]] = max(loads[o[p]], rate)
		}
		if worst == nil || slices.Max(loads) > slices.Max(worst) {
			worst = loads
		}
	}
	for i := range worst {
		worst[i] /= f.demand.ConsumerRate
	}
	worst = slices.Repeat(worst, a.members()/a.consumers)
	slices.Sort(worst)
	slices.Reverse(worst)
	return worst
}

// largestKeyRates is like busiestKey for each partition. It returns nil without threads, where keys are no limit.
func (t *estimate) largestKeyRates(a allocation) []float64 {
	if !a.hasThreads() {
		return nil
	}
	if a.overflow != nil {
		return t.highestRates(a, a.eachPartition())
	}
	rates, partitionsOf := make([]float64, a.partitions), a.router(t.digests)
	for _, k := range t.top {
		partitions := partitionsOf(k.key)
		for _, p := range partitions {
			rates[p] = max(rates[p], k.peak/float64(len(partitions)))
		}
	}
	return rates
}

// largestKey returns the key that has the highest rate in any window, among those that have one partition.
func (t *estimate) largestKey() (key int, rate float64) {
	if len(t.top) > 0 {
		key, rate = t.top[0].key, t.top[0].peak
	}
	if t.null >= 0 && t.digests.Rule(t.null).Decides() && slices.Max(t.rates(t.null)) > rate {
		return t.null, slices.Max(t.rates(t.null))
	}
	return key, rate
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
func (f fitter) mustSalt(a allocation) bool {
	if len(f.top) == 0 {
		return false
	}
	w := f.windows[floats.MaxIdx(f.top[0].rates)]
	alone := f.ownerLoads(allocation{}, owners{0}, w, []load{f.loadOf(f.top[0].key, w)})[0]
	return f.exceeds(alone, f.partitionLimit(a), w) > maxSamplingRisk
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
func (f fitter) hashRisk(a allocation) float64 { return f.estimateHashRisk(a, []int64{200, 2000}) }

// suitsOtherKeys reports whether the hash risk is acceptable. A few placements rule out most allocations.
func (f fitter) suitsOtherKeys(a allocation) bool {
	return f.estimateHashRisk(a, []int64{16, 200, 2000}) <= maxHashRisk
}

// estimateHashRisk uses the next number of placements only while the result is close to maxHashRisk.
func (f fitter) estimateHashRisk(a allocation, placements []int64) (highest float64) {
	unit := f.peakRate() / weightOfPeak
	for _, i := range f.riskWindows(a) {
		w := f.windows[i]
		weights := f.tail(w).Clone()
		for _, k := range f.top[len(a.table):] {
			weights.Add(int64(k.rates[i] / unit))
		}
		risk := func(bins int, limit float64) float64 {
			room := limit - (w.unkeyed+w.total.unseen)/float64(bins)
			return overloadRisk(weights, bins, min(room/unit, 2*weightOfPeak), placements)
		}
		highest = max(highest, risk(a.hashed, f.partitionLimit(a)))
		if each := a.partitionsPerConsumer(); each > 1 {
			// Some consumers have one partition fewer. Each kind adds risk in proportion to its partitions.
			full := float64(each*(a.partitions-(each-1)*a.consumers)) / float64(a.partitions)
			ofGroup := full * risk(a.partitions/each, f.consumerLimit(a))
			if full < 1 {
				ofGroup += (1 - full) * risk(a.partitions/(each-1), f.consumerLimit(a))
			}
			highest = max(highest, ofGroup)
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

// overloadRisk returns the share of random placements in which a bin exceeds the limit.
func overloadRisk(weights *stats.Weights, bins int, limit float64, stages []int64) (risk float64) {
	for _, placements := range stages {
		overloads, _ := weights.CountOverloads(bins, int64(limit)+1, placements, searchSeed)
		risk = float64(overloads) / float64(placements)
		if low, high := stats.Wilson(overloads, placements); low > maxHashRisk || high < maxHashRisk {
			break
		}
	}
	return risk
}
