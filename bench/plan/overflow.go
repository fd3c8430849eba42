package plan

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

const (
	// overflowSpare is the capacity of a plan relative to even load, rounded down. The excess needs somewhere to go, and
	// calm traffic should stay below the budget. Today's topic is kept with less.
	overflowSpare    = 1.58
	minOverflowSpare = 1.2
	// overflowTolerance is the factor by which a window may exceed the limits, because the router needs time to react.
	overflowTolerance = 1.25
	// keyRateFraction is the fraction of a partition's limit below which a key never moves.
	keyRateFraction = 0.04

	// A producer judges a partition by the records that it sent there during the decay time. A shorter time reacts
	// faster, but is noisier.
	wantedEvidence = 100 // records
	minEvidence    = 2
	minDecay       = 2 * time.Second
)

// The budget is the fraction of a partition's limit at which diverting starts. A lower one diverts more records, but
// leaves room for the errors of producers that see few.
const (
	usualBudget    = 0.9
	cautiousBudget = 0.82
)

// overflowing sizes the router. A key can use one thread on each partition, so threads save consumers but no partitions.
func (f fitter) overflowing(ctx context.Context) *allocation {
	// The tolerance must end at the capacity, and at what recovery needs, so the router aims below those.
	f = f.with(func(d *Demand) { d.Utilisation = min(1, overflowTolerance*d.Utilisation) })
	f.usable /= overflowTolerance
	plain := f.first(ctx, f.overflowCounts(), f.groups, f.withOverflow)
	if !f.demand.PerThread {
		return plain
	}
	return threadsIfWorthIt(plain, f.first(ctx, f.overflowCounts(), f.threadedGroups, func(a allocation) *allocation {
		a.threads = min(a.partitionsPerConsumer(), f.demand.MaxThreads)
		return f.withOverflow(a)
	}))
}

// overflowCounts is like counts. A new topic may have any count, because overflow does not depend on a lucky one.
func (f fitter) overflowCounts() []int {
	even := f.peakRate() / f.partitionLimit(keyHash(1))
	lower := max(2, ceil(even*minOverflowSpare), int(min(even*overflowSpare, MaxPartitions+1)))
	upper := min(4*lower, f.demand.MaxPartitions)
	if f.demand.Partitions == 0 {
		lower = min(max(lower, f.demand.Consumers), f.demand.MaxPartitions)
		return slices.Collect(sizes(lower, max(lower, upper), 8))
	}
	counts := f.counts()
	return between(counts, 1, max(upper, counts[0]))
}

// fairLimit returns the rate that every partition of an allocation can have at the same time.
func (f fitter) fairLimit(a allocation) float64 {
	return min(f.partitionLimit(a), f.threadLimit(), f.consumerLimit(a)/float64(a.partitionsPerConsumer()))
}

// withOverflow adds the router if the allocation has enough spare capacity for it.
func (f fitter) withOverflow(a allocation) *allocation {
	limit := f.fairLimit(a)
	capacity := float64(a.partitions) * limit
	fixed := f.demand.isGiven(a.partitions) || a.partitions == f.demand.MaxPartitions ||
		a.consumers == f.demand.MaxConsumers
	if a.consumers < 2 || capacity < minOverflowSpare*f.peakRate() ||
		!fixed && capacity+limit <= overflowSpare*f.peakRate() {
		return nil
	}
	a.overflow = f.overflowFor(a)
	if f.fullness(a) > overflowTolerance {
		return nil
	}
	return &a
}

// overflowFor chooses the parameters of the router.
func (f fitter) overflowFor(a allocation) *salting.Overflow {
	d, limit := f.demand, f.fairLimit(a)
	o := &salting.Overflow{
		KeyRate:       units.Round(keyRateFraction*limit, 3),
		PartitionRate: units.Round(usualBudget*limit, 3),
		Producers:     d.Producers,
		ByBytes:       d.By == placement.Bytes,
	}
	wanted := wantedEvidence * float64(d.Producers) / f.recordBudget(o)
	longest := float64(d.window()) / 3e9 // A slower router would leave a whole window overloaded.
	if wanted > longest {
		o.PartitionRate = units.Round(cautiousBudget*limit, 3)
	}
	seconds := min(max(wanted, minDecay.Seconds()), longest)
	o.Decay = time.Duration(math.Ceil(units.Round(seconds, 2)*1e3)) * time.Millisecond
	return o
}

// recordBudget returns the budget of a partition in records per second.
func (f fitter) recordBudget(o *salting.Overflow) float64 {
	return o.PartitionRate * f.demand.recordRate() / f.demand.designRate()
}

// maxProducers returns the number of producers up to which each sees enough records.
func (f fitter) maxProducers(o *salting.Overflow) int {
	return max(1, int(f.recordBudget(o)*o.Decay.Seconds()/minEvidence))
}

// misjudged returns an allocation whose topic has factor times as many producers as its router assumes.
func misjudged(a allocation, factor float64) allocation {
	o := *a.overflow
	o.KeyRate *= factor
	o.PartitionRate *= factor
	o.Producers = ceil(float64(o.Producers) * factor)
	a.overflow = &o
	return a
}

// hastened returns an allocation whose router has at most the given decay time. It has fewer producers in proportion,
// so that each judges from as many records, and the steady state is the same.
func hastened(a allocation, decay time.Duration) allocation {
	o := *a.overflow
	if decay < o.Decay {
		o.Producers = ceil(float64(o.Producers) * float64(decay) / float64(o.Decay))
		o.Decay = max(decay, time.Millisecond)
	}
	a.overflow = &o
	return a
}

// overflowHeadroom returns the highest rate of the topic that overloads nothing. The router keeps a hot partition near
// its budget, so the load is not proportional to the rate.
func (f fitter) overflowHeadroom(a allocation) float64 {
	const steps = 6
	full := f.withoutMargin()
	low, high := 1.0, float64(a.partitions)*full.fairLimit(a)/f.peakRate()
	for range steps {
		growth := (low + high) / 2
		o := *a.overflow // More traffic is the same as smaller limits.
		o.KeyRate /= growth
		o.PartitionRate /= growth
		grown := a
		grown.overflow = &o
		if growth*full.fullness(grown) <= 1 {
			low = growth
		} else {
			high = growth
		}
	}
	return low * f.demand.designRate()
}

// divert applies the router to the partition loads of one window, as if traffic were a fluid. Each partition sheds
// what its large keys send above the budget, and that fills the emptiest partitions to one level.
func (t *estimate) divert(loads []load, a allocation, window int) {
	o := a.overflow
	movable, sudden := make([]float64, len(loads)), make([]bool, len(loads))
	for _, k := range t.top {
		if excess := k.rates[window] - o.KeyRate; excess > 0 {
			home := a.home(t.digests, k.key)[0]
			movable[home] += excess
			sudden[home] = sudden[home] || t.steady[k.key].rate == 0
		}
	}
	shed := 0.0
	for p := range loads {
		rest := loads[p].rate - movable[p]
		kept := max(rest, o.PartitionRate)
		if sudden[p] { // The decaying count takes this much before it reaches the budget.
			kept += (kept - rest) * min(1, float64(o.Decay)/float64(t.width))
		}
		shed += max(0, loads[p].rate-kept)
		loads[p].rate = min(loads[p].rate, kept)
	}
	level := shed
	ascending := slices.Sorted(slices.Values(ratesOf(loads)))
	for i, rate := range ascending {
		shed += rate
		level = shed / float64(i+1)
		if i+1 < len(ascending) && level <= ascending[i+1] {
			break
		}
	}
	for p := range loads {
		loads[p].rate = max(loads[p].rate, level)
	}
}

// An overflowReplay sends the records of a trace through the real router. It keeps the latest result.
type overflowReplay struct {
	keys   *partition.KeyTable
	client *partition.Client

	router     salting.Overflow
	partitions int
	rows       traffic.Trace
}

// diverted returns the sample with each record's partition in the place of its key. Every row must be one record.
func (t *estimate) diverted(a allocation) sample {
	r := &t.overflow
	if r.router != *a.overflow || r.partitions != a.partitions {
		r.router = *a.overflow
		r.partitions = a.partitions
		r.rows = append(r.rows[:0], t.rows...)
		r.route(t.scale * float64(t.width) / 1e9)
	}
	return sample{rows: r.rows, keys: a.partitions, null: -1, by: t.by, width: t.width}
}

// route replaces the keys of the rows. The records come speed times faster than they were recorded.
func (r *overflowReplay) route(speed float64) {
	hash := partition.NewMapping(r.client, partition.DefaultUnkeyed(r.client))
	router, err := r.router.Builder(hash)(r.keys, r.partitions)
	if err != nil {
		panic(err) // The planner and deploy.Plan.Check accept only valid parameters.
	}
	start := r.rows[0].Time
	producers := rand.New(rand.NewPCG(searchSeed, 0))
	var b partition.Batch
	slots := make([]int32, traffic.DefaultBatchSize)
	for rows := range slices.Chunk(r.rows, len(slots)) {
		b = partition.Batch{Slice: b.Slice + 1, Time: b.Time[:0], Key: b.Key[:0], Bytes: b.Bytes[:0], Source: b.Source[:0]}
		for _, row := range rows {
			if int(row.Key) == r.keys.NullIndex() {
				row.Key = partition.NullKey
			}
			b.Time = append(b.Time, int64(float64(row.Time-start)/speed))
			b.Key = append(b.Key, row.Key)
			b.Bytes = append(b.Bytes, int32(min(row.Bytes, traffic.MaxSize)))
			b.Source = append(b.Source, producers.Int32N(int32(max(1, r.router.Producers))))
		}
		router.Route(&b, slots[:len(rows)])
		for i := range rows {
			rows[i].Key = max(0, slots[i])
		}
	}
}
