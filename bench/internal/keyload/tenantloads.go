package keyload

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file reduces the keys to what a quota can see and change: the rate that each tenant sends to each consumer, in each
// window. A quota scales all keys of a tenant alike, so quotas.go needs no further pass over the keys.

// TenantLoads holds what each tenant sends to each consumer of a setup. It is read-only.
type TenantLoads struct {
	*Tenants
	setup    Setup
	slotsFor func(key, tenant int) []int

	// Each function returns one window, and the caller may change its rates. To store hundreds of windows for very many
	// tenants would take gigabytes.
	periods []func() period
	mean    func() period
	highest []float64 // by tenant, its rate in its busiest window
	atPeak  [][]flow  // by tenant, the share of that rate that goes to each consumer
}

// A period holds the rates during one window.
type period struct {
	flows   []flow   // sorted by tenant
	workers []worker // first the consumers, and then the threads

	ratesOf func(keys []int) []float64 // before any quota
}

// A worker is a consumer, or the one thread that a key can use.
type worker struct {
	consumer int
	capacity float64
	shared   bool // several tenants can send to it
	key      int  // of a thread
}

// A flow is the rate that a tenant sends to a worker.
type flow struct {
	tenant, worker int32
	rate           float64
}

// Under returns the loads of the tenants under a setup whose routing has SlotsOf. It takes a pass over the keys, and a few
// over the rows of a trace.
//
// slotsFor is nil unless the router places by tenant. It returns the slots among which one tenant divides a key that is
// shared or not hashed, or nil if the routing of the setup applies.
func (n *Tenants) Under(s Setup, slotsFor func(key, tenant int) []int) *TenantLoads {
	t, l := n.traffic, &TenantLoads{Tenants: n, setup: s, slotsFor: slotsFor}
	windows := []*Window{t.Mean}
	if !t.Whole {
		windows = append(windows, t.Windows...)
	}
	c := l.newCounter()
	for _, at := range l.spans() {
		if t.Whole {
			l.periods = append(l.periods, c.countRows(at).clone)
		} else {
			windows = append(windows, t.newWindow(at))
		}
	}
	estimated := c.estimate(windows)
	l.mean = estimated[0]
	l.periods = append(l.periods, estimated[1:]...)
	l.findHighest()
	return l
}

// spans returns the windows of the rows that can matter beyond the chosen ones. Once a quota has cut the worst burst of a
// consumer, any other window can be its worst.
func (l *TenantLoads) spans() (spans []Span) {
	t := l.traffic
	if !t.Whole && !t.hasOtherWindows() {
		return nil
	}
	spans = t.ownerPeaks(l.setup.Routing, l.setup.Owners)
	spans = append(spans, largestSpans(l.peakSpans())...)
	if t.Whole {
		spans = append(spans, t.Windows[0].Span)
		spans = append(spans, t.overlappingSpans()...)
	}
	if t.Whole && l.setup.limitsKeys() {
		spans = append(spans, largestSpans(t.keySpans())...)
	}
	spans = slices.DeleteFunc(spans, func(at Span) bool { return at.Amount == 0 })
	slices.SortFunc(spans, func(a, b Span) int { return a.to - b.to })
	return slices.CompactFunc(spans, func(a, b Span) bool { return a.to == b.to })
}

func largestSpans(spans []Span) (largest []Span) {
	for _, i := range traffic.Largest(mostWindows, len(spans), func(i int) float64 { return spans[i].Amount }) {
		largest = append(largest, spans[i])
	}
	return largest
}

// keySpans returns the busiest window of each key of a trace.
func (s Sample) keySpans() []Span {
	whole := partsFrom(slices.Repeat([]float64{1}, s.Keys))
	return s.peaksOf(s.Keys, s.divide(func(key int) []Part { return whole[key:][:1] }), baseLoad{})
}

// overlappingSpans returns windows that together have every row.
func (s Sample) overlappingSpans() (spans []Span) {
	const (
		mostOverlaps = 12  // A burst of one window then loses at most 4% at the edge. That is less than a quota leaves free.
		countedRows  = 1e6 // A longer trace gets fewer overlaps, so that counting takes under a second.
	)
	step := s.Width / int64(max(2, min(mostOverlaps, countedRows/len(s.Rows))))
	stepOf := func(row int) int64 { return (s.Rows[row].Time - s.Rows[0].Time) / max(1, step) }
	for at := range s.Slide(nil) {
		if at.to == len(s.Rows) || stepOf(at.to) > stepOf(at.to-1) {
			spans = append(spans, at)
		}
	}
	return spans
}

// findHighest sets the peak of each tenant, and where the tenant sends at that time.
func (l *TenantLoads) findHighest() {
	l.highest, l.atPeak = make([]float64, len(l.Names)), make([][]flow, len(l.Names))
	consumers := l.setup.consumers()
	for _, next := range l.periods {
		for s := range l.senders(next()) {
			if s.rate <= l.highest[s.tenant] {
				continue
			}
			shares := append(l.atPeak[s.tenant][:0], s.flows...)
			shares = slices.DeleteFunc(shares, func(f flow) bool { return int(f.worker) >= consumers })
			scale(shares, 1/s.rate)
			l.highest[s.tenant], l.atPeak[s.tenant] = s.rate, shares
		}
	}
	for tenant, at := range l.peakSpans() {
		l.highest[tenant] = max(l.highest[tenant], l.traffic.Scale*at.Amount)
	}
}

// A sender is one tenant during a period.
type sender struct {
	tenant int
	rate   float64
	flows  []flow // a part of the period's own
}

// senders yields the tenants that send during a period.
func (l *TenantLoads) senders(p period) iter.Seq[sender] {
	consumers := l.setup.consumers()
	return func(yield func(sender) bool) {
		for from, to := 0, 0; from < len(p.flows); from = to {
			s := sender{tenant: int(p.flows[from].tenant)}
			for ; to < len(p.flows) && int(p.flows[to].tenant) == s.tenant; to++ {
				if f := p.flows[to]; int(f.worker) < consumers { // The records of a thread are also those of its consumer.
					s.rate += f.rate
				}
			}
			s.flows = p.flows[from:to]
			if s.rate > 0 && !yield(s) {
				return
			}
		}
	}
}

func scale(flows []flow, factor float64) {
	for i := range flows {
		flows[i].rate *= factor
	}
}

func (p period) clone() period { return period{slices.Clone(p.flows), p.workers, p.ratesOf} }

// utilisations returns that of each worker.
func (p period) utilisations() []float64 {
	utilisations := make([]float64, len(p.workers))
	p.addTo(utilisations, p.flows, 1)
	return utilisations
}

// addTo adds some flows to the utilisations of their workers, or subtracts them if the sign is -1.
func (p period) addTo(utilisations []float64, flows []flow, sign float64) {
	for _, f := range flows {
		utilisations[f.worker] += sign * f.rate / p.workers[f.worker].capacity
	}
}

// A counter turns the rates of keys into periods.
type counter struct {
	*TenantLoads
	consumers   []worker
	consumersOf func(key int) []Part
}

// A path identifies a flow until the workers have their numbers.
type path struct {
	tenant, consumer int32
	key              int32 // the key whose thread is meant, or wholeConsumer
}

const wholeConsumer = -1

func comparePaths(a, b path) int {
	return int(cmp.Or(a.tenant-b.tenant, a.key-b.key, a.consumer-b.consumer))
}

func (l *TenantLoads) newCounter() counter {
	c := counter{TenantLoads: l, consumersOf: l.traffic.ownerParts(l.setup.Routing, l.setup.Owners)}
	for consumer := range l.setup.consumers() {
		c.consumers = append(c.consumers, worker{consumer: consumer, capacity: l.setup.capacity(), shared: true})
	}
	return c
}

// partsOf divides what a tenant sends with a key among the consumers, which it gives as slots.
func (c counter) partsOf(key, tenant int) []Part {
	if c.slotsFor != nil && (c.owners[key] < 0 || !c.traffic.Hashed(key)) {
		if slots := c.slotsFor(key, tenant); slots != nil {
			return partsFrom(ByOwner(Even(len(c.setup.Owners), slots), c.setup.Owners))
		}
	}
	return c.consumersOf(key)
}

// add counts the rate that a tenant sends with a key for the key's consumers, and optionally for its thread.
func (c counter) add(rates map[path]float64, key, tenant int, rate float64, withThread bool) {
	t := c.traffic
	for _, p := range c.partsOf(key, tenant) {
		rates[path{int32(tenant), int32(p.Slot), wholeConsumer}] += p.Share * rate
		if withThread && c.setup.limitsKeys() && t.Hashed(key) {
			rates[path{int32(tenant), int32(p.Slot), int32(key)}] += p.Share * rate / float64(t.Table.Represents(key))
		}
	}
}

// addKey is like add for all tenants of a key.
func (c counter) addKey(rates map[path]float64, key int, rate float64, withThread bool) {
	for _, s := range c.of(key) {
		c.add(rates, key, s.Tenant, s.Share*rate, withThread)
	}
}

// period numbers the workers of some rates. The paths are in the order of the flows.
func (c counter) period(rates map[path]float64) (p period, paths []path) {
	paths = slices.SortedFunc(maps.Keys(rates), comparePaths)
	p = period{flows: make([]flow, len(paths)), workers: slices.Clip(c.consumers)}
	threads := map[[2]int32]int32{}
	for i, at := range paths {
		p.flows[i] = flow{tenant: at.tenant, worker: at.consumer, rate: rates[at]}
		if at.key == wholeConsumer {
			continue
		}
		thread := [2]int32{at.key, at.consumer}
		if _, known := threads[thread]; !known {
			threads[thread] = int32(len(p.workers))
			p.workers = append(p.workers, worker{
				consumer: int(at.consumer), capacity: c.setup.Rate, shared: c.owners[at.key] < 0, key: int(at.key),
			})
		}
		p.flows[i].worker = threads[thread]
	}
	return p, paths
}

// countRows returns a window of a trace that is counted exactly.
func (c counter) countRows(at Span) period {
	t, rates := c.traffic, map[path]float64{}
	for _, row := range t.Rows[at.from:at.to] {
		if rate := t.Scale * t.amount(&row); c.inRows {
			c.add(rates, int(row.Key), int(row.Tenant), rate, true)
		} else {
			c.addKey(rates, int(row.Key), rate, true)
		}
	}
	p, _ := c.period(rates)
	p.ratesOf = func(keys []int) []float64 {
		rates := make([]float64, len(keys))
		for _, row := range t.Rows[at.from:at.to] {
			if i := slices.Index(keys, int(row.Key)); i >= 0 {
				rates[i] += t.Scale * t.amount(&row)
			}
		}
		return rates
	}
	return p
}

// estimate returns some windows of the model. All of them share one pass over the keys.
func (c counter) estimate(windows []*Window) (periods []func() period) {
	t, amounts := c.traffic, map[path]float64{}
	watched := c.watchedThreads()
	for key, steady := range t.Steady {
		c.addKey(amounts, key, steady.Rate, watched[key])
	}
	steady, paths := c.period(amounts)
	for _, w := range windows {
		bursts := map[path]float64{}
		for _, k := range w.Bursty {
			c.addKey(bursts, k.Key, k.Rate, watched[k.Key])
		}
		periods = append(periods, func() period {
			p := steady.clone()
			p.ratesOf = func(keys []int) (rates []float64) {
				for _, key := range keys {
					rates = append(rates, t.LoadOf(key, w).Rate)
				}
				return rates
			}
			scale(p.flows, w.Steady.Rate)
			for at, rate := range bursts {
				i, _ := slices.BinarySearchFunc(paths, at, comparePaths) // Every key has its paths, even without a steady rate.
				p.flows[i].rate += rate
			}
			return p
		})
	}
	return periods
}

// watchedThreads reports for each key whether its thread can limit a tenant. Of the small steady keys that a tenant has to
// itself, only the largest can, because all of them grow alike.
func (c counter) watchedThreads() []bool {
	t := c.traffic
	watched := make([]bool, t.Keys)
	if !c.setup.limitsKeys() {
		return watched
	}
	largest := make([]KeyLoad, len(c.Names))
	for key, tenant := range c.owners {
		if tenant < 0 || !t.Hashed(key) {
			watched[key] = true
		} else if each := t.Steady[key].Rate / float64(t.Table.Represents(key)); each > largest[tenant].Rate {
			largest[tenant] = KeyLoad{key, Load{Rate: each}}
		}
	}
	for _, k := range slices.Concat(largest, t.Mean.Bursty) {
		watched[k.Key] = true
	}
	for _, k := range t.Top {
		watched[k.Key] = true
	}
	return watched
}
