// Package keyload is the model of the load: what a routing does to the consumers, by the rates of the keys. The simulator,
// the planner and package placement all take their figures from here, so they cannot disagree.
//
//	traffic → rows                   [Read] (read.go, sample.go)
//	rows → the busiest windows       [New] (windows.go), or [OfStream] for generated records (stream.go)
//	windows and a routing → loads    [Traffic.Balance] and [Traffic.Bound] (this file)
//	the same in the worst window     [Traffic.Utilisation] and [Traffic.Imbalance] (worst.go)
//	the hot keys' part of each load  [Traffic.Usages] (usage.go), and over time: [Traffic.Timeline] (timeline.go)
//	who is delayed by those loads    [Others.Delay] (delay.go, overload.go), and by whom: [Tenants.Noisy] (noisy.go)
//	the tenants' loads → quotas      [Tenants.Under] (tenantloads.go, quotas.go, surges.go, admit.go)
//	two routings → what moves        [Traffic.Switch] (switch.go)
//	the doubts about all those       [Traffic.Doubts] (doubts.go)
//
// The loads of a routing take microseconds, because only the largest keys are placed one by one. So the planner can try
// thousands of routings, and package keysets can repeat each for a thousand sets of key names.
//
// Rates are per second, in records or in bytes, whichever limits the consumers.
package keyload

import (
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// Share returns the share of all records that some keys have. The function is not asked about the null key.
func (t *Traffic) Share(counts func(key int) bool) float64 {
	var counted float64
	for key := range t.Keys {
		if key != t.Null && counts(key) {
			counted += t.recordsOf(key)
		}
	}
	return share(counted, t.records.Total())
}

// ratio is 0 if the whole is 0.
func ratio(part, whole float64) float64 {
	if whole == 0 {
		return 0
	}
	return part / whole
}

// share is like ratio, but is exactly 1 for a part that has everything, although its sum has been rounded otherwise.
func share(part, whole float64) float64 {
	if x := ratio(part, whole); x < 1-roundingSlack {
		return x
	}
	return 1
}

// A Routing says where the records go. A slot is a partition of any topic, as in package routers.
type Routing struct {
	Parts   []Part    // of the large keys, by ascending position
	Small   []float64 // by slot, its share of the small keys' steady load
	Unkeyed []float64 // the same for the records that the client does not hash
	Keyless bool      // producers send no key, so all records count as Unkeyed

	// SlotsOf returns the slots among which a hashed key is divided equally. The result is valid until the next call. Under
	// a key set, the small keys have no names, so SlotsOf is nil, and their bursts are spread as Small is.
	SlotsOf func(key int) []int

	latest []int // by slot, 1 + the index of its latest part; only for Add
}

// Keyless returns the routing of producers that send no key, and spread their records over so many slots.
func Keyless(slots int) *Routing {
	return &Routing{Keyless: true, Unkeyed: slices.Repeat([]float64{1 / float64(slots)}, slots)}
}

// Unhashed returns Routing.Unkeyed for a client's own partitioner. It panics as [partition.Client.Place] does.
func (t *Traffic) Unhashed(client *partition.Client, partitions int) []float64 {
	if t.Null >= 0 && client.Null.Decides() { // A function need not cope with a null key that no record has.
		return Even(partitions, []int{int(client.Place(nil, partitions))})
	}
	return Keyless(partitions).Unkeyed
}

// A Part is the share of a large key's records that goes to one slot.
type Part struct {
	Position, Slot int
	Share          float64
}

// Add divides the next large key equally among slots. Salts that collide list their slot twice, and share a thread.
// Routing.Unkeyed must be set.
func (r *Routing) Add(position int, slots ...int) {
	if len(slots) == 1 {
		r.Parts = append(r.Parts, Part{position, slots[0], 1})
		return
	}
	if r.latest == nil {
		r.latest = make([]int, len(r.Unkeyed))
	}
	first := len(r.Parts)
	for _, slot := range slots {
		if r.latest[slot] <= first {
			r.Parts = append(r.Parts, Part{Position: position, Slot: slot})
			r.latest[slot] = len(r.Parts)
		}
		r.Parts[r.latest[slot]-1].Share += 1 / float64(len(slots))
	}
}

// Even returns the shares of so many slots, if the listed ones divide a load equally.
func Even(slots int, listed []int) []float64 {
	shares := make([]float64, slots)
	Divide(shares, listed, 1)
	return shares
}

// partsFrom returns a part for each slot that has a share.
func partsFrom(shares []float64) (parts []Part) {
	for slot, share := range shares {
		if share > 0 {
			parts = append(parts, Part{Slot: slot, Share: share})
		}
	}
	return parts
}

// Route returns the routing that divides each hashed key equally among its slots, in one pass over the keys. The slice
// unkeyed becomes Routing.Unkeyed, and has an element for each slot.
func (t *Traffic) Route(slotsOf func(key int) []int, unkeyed []float64) *Routing {
	r := Routing{Small: make([]float64, len(unkeyed)), Unkeyed: unkeyed}
	for key := range t.Small() {
		Divide(r.Small, slotsOf(key), t.Steady[key].Rate)
	}
	floats.Scale(ratio(1, t.steadyParts.Small), r.Small)
	return t.Reroute(r, slotsOf)
}

// Reroute is like [Traffic.Route] if the small keys go where they go under another routing. That saves the pass.
func (t *Traffic) Reroute(like Routing, slotsOf func(key int) []int) *Routing {
	r := &Routing{Parts: make([]Part, 0, len(t.Large)), Small: like.Small, Unkeyed: like.Unkeyed, SlotsOf: slotsOf}
	for position, key := range t.Large {
		r.Add(position, slotsOf(key)...)
	}
	return r
}

// Hashing returns the routing of the client's own partitioner on n partitions. It is safe for concurrent use, and panics
// as [partition.Client.Place] does.
func (t *Traffic) Hashing(n int) *Routing {
	return t.HashingBy(t.Digests.Client(), n, func(key int) partition.Placement { return t.Digests.PlaceKey(key, n) })
}

// HashingBy is like [Traffic.Hashing] for another client or other names, under which the keys have the given homes.
func (t *Traffic) HashingBy(client *partition.Client, n int, home func(key int) partition.Placement) *Routing {
	numbers := EachAlone(n).Owners
	return t.Route(func(key int) []int { return numbers[home(key):][:1] }, t.Unhashed(client, n))
}

// Divide adds a rate to some slots in equal parts.
func Divide(rates []float64, slots []int, rate float64) {
	if len(slots) > 1 { // A division for each of a million keys would be slow.
		rate /= float64(len(slots))
	}
	for _, slot := range slots {
		rates[slot] += rate
	}
}

// A Group is the consumers of all slots.
type Group struct {
	Owners    []int   // by slot, its consumer
	Threads   int     // in each consumer, at least 1
	Rate      float64 // that one thread can process
	Unordered bool    // the threads can share the records of one key, as the members of a share group do
}

func (g Group) consumers() int    { return slices.Max(g.Owners) + 1 }
func (g Group) capacity() float64 { return g.Rate * float64(g.Threads) }

// limitsKeys reports whether one key can be too much for its thread while its consumer has room.
func (g Group) limitsKeys() bool { return g.Threads > 1 && !g.Unordered }

// EachAlone returns a group with one consumer for each of n slots, whose utilisation is the rate of the busiest slot.
func EachAlone(n int) Group {
	g := Group{Owners: make([]int, n), Threads: 1, Rate: 1}
	for slot := range g.Owners {
		g.Owners[slot] = slot
	}
	return g
}

// ByOwner adds up values by the owners of their slots. A consumer is overloaded by all of its partitions together, so no
// single partition need look busy.
func ByOwner(bySlot []float64, owners []int) []float64 {
	return ByOwnerTo(make([]float64, slices.Max(owners)+1), bySlot, owners)
}

// ByOwnerTo is like [ByOwner], but allocates nothing. It overwrites and returns sums, which has an element for each owner.
func ByOwnerTo(sums, bySlot []float64, owners []int) []float64 {
	clear(sums)
	for slot, x := range bySlot {
		sums[owners[slot]] += x
	}
	return sums
}

// Placed holds the rates under a routing during one window.
type Placed struct {
	Slots      []float64
	largestKey float64 // the highest rate that one key sends to one slot
}

// small returns the rate of the small keys on each slot.
func (r *Routing) small(w *Window) []float64 {
	rates, steady := make([]float64, len(r.Small)), w.Small
	if r.SlotsOf != nil {
		for _, k := range w.smallBursts {
			Divide(rates, r.SlotsOf(k.Key), k.Rate)
			steady -= k.Rate
		}
	}
	floats.AddScaled(rates, max(0, steady), r.Small)
	return rates
}

// In returns the rates during a window.
func (r *Routing) In(w *Window) Placed {
	if r.Keyless {
		return Placed{Slots: floats.ScaleTo(make([]float64, len(r.Unkeyed)), w.Total(), r.Unkeyed)}
	}
	l := Placed{Slots: r.small(w)}
	floats.AddScaled(l.Slots, w.Unkeyed, r.Unkeyed)
	for _, p := range r.Parts {
		rate := p.Share * w.Large[p.Position]
		l.Slots[p.Slot] += rate
		if rate > l.largestKey {
			l.largestKey = rate
		}
	}
	return l
}

// utilisation returns that of the busiest consumer, or of the one thread that the largest key can use.
func (l Placed) utilisation(g Group) float64 {
	busiest := floats.Max(ByOwner(l.Slots, g.Owners)) / g.capacity()
	if g.limitsKeys() {
		return max(busiest, l.largestKey/g.Rate)
	}
	return busiest
}

// SlotRates returns the rate of each slot in each of the chosen windows.
func (t *Traffic) SlotRates(r *Routing) (byWindow [][]float64) {
	for _, w := range t.Windows {
		byWindow = append(byWindow, r.In(w).Slots)
	}
	return byWindow
}

// A Balance holds the figures of the same names in [metrics.Summary].
type Balance struct {
	Utilisation, MeanUtilisation, Imbalance float64
	HotKeys                                 int // that a list treats to reach this balance; only a study of key sets sets it
}

// Balance returns the balance of a routing with a group. Its utilisation is the highest in the chosen windows.
func (t *Traffic) Balance(r *Routing, g Group) Balance {
	mean := r.In(t.Mean)
	b := Balance{MeanUtilisation: mean.utilisation(g), Imbalance: metrics.Imbalance(mean.Slots)}
	for _, w := range t.Windows {
		b.Utilisation = max(b.Utilisation, r.In(w).utilisation(g))
	}
	return b
}

// Bound returns what no routing can beat with a group, whose limit on utilisation is given. The imbalance is that of
// [Traffic.Imbalance].
func (t *Traffic) Bound(g Group, limit float64) metrics.Bound {
	even := t.PeakRate() / float64(g.consumers()) / g.capacity()
	b := metrics.Bound{Partitions: len(g.Owners), Utilisation: even, EvenUtilisation: even, Imbalance: 1}
	for _, w := range t.Windows {
		// Records without a key have no order to keep, so they can use all threads of the one consumer that gets them.
		b.Utilisation = max(b.Utilisation, t.nullIn(w)/g.capacity())
		b.Imbalance = max(b.Imbalance, ratio(t.largestIn(w)*float64(b.Partitions), t.PeakRate()))
	}
	for _, k := range t.keyPeaks() {
		b.Utilisation = max(b.Utilisation, k.Peak/g.Rate)
		if k.Peak/g.Rate > limit*(1+roundingSlack) {
			b.SplitShare += ratio(t.recordsOf(k.Key), t.records.Total())
		}
	}
	return b
}

// Largest returns the key that sets [Traffic.Bound], with its peak. That is the null key if the client sends more records
// without a key to one partition than any key has. The peak is 0 if the client places no record by its key.
func (t *Traffic) Largest() (key int, peak float64) {
	for _, w := range t.Windows {
		peak = max(peak, t.nullIn(w))
	}
	key = t.Null
	top := t.keyPeaks()
	if len(top) > 0 && top[0].Peak > peak {
		return top[0].Key, top[0].Peak
	}
	for rare := 0; rare < t.Keys && len(top) == 0; rare++ { // No key has enough records to be listed.
		if rate := t.LoadOf(rare, t.Windows[0]).Rate; rare != t.Null && t.Hashed(rare) && rate > peak {
			key, peak = rare, rate
		}
	}
	return key, peak
}

// MeanBound is like [Traffic.Bound], but its imbalance is that of the whole period.
func (t *Traffic) MeanBound(g Group, limit float64) metrics.Bound {
	b := t.Bound(g, limit)
	b.Imbalance = max(1, ratio(t.largestIn(t.Mean)*float64(b.Partitions), t.Mean.Total()))
	return b
}

// largestIn returns the highest rate that must go to one partition during a window.
func (t *Traffic) largestIn(w *Window) float64 {
	return slices.Max(append([]float64{t.nullIn(w)}, w.Large...))
}

// nullIn returns the rate of the records without a key, if the client sends them all to one partition.
func (t *Traffic) nullIn(w *Window) float64 {
	if t.HashesNull() {
		return w.Unkeyed
	}
	return 0
}

// roundingSlack keeps a load of exactly the limit or the capacity from exceeding it by a rounding error.
const roundingSlack = 1e-9
