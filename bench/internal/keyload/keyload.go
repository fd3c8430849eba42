// Package keyload calculates how busy each partition and each consumer is, from the rates of the keys and from where those
// keys are sent. It needs no simulation for that. The simulator, the planner and package placement all take their load figures
// from here, so they cannot disagree.
//
// Call [Read] and then [New] to reduce any traffic to a [Traffic], which has the rate of every key in a few busy windows. Then
// describe where the keys go as a [Routing], for example with [Traffic.Hashing], and pass it with a consumer [Group] to
// [Traffic.Balance].
//
// # How the traffic is simplified
//
// A window is a period over which rates are averaged, by default one minute. The utilisation of a consumer is its load divided
// by its capacity, in the window in which it is busiest. All rates are in records/s, or in bytes/s if the capacity of the
// consumers is given in bytes. An amount is a number of records or bytes that has not yet been converted to a rate.
//
// A key is bursty if its share of some window is significantly higher than its overall share. Such a key has its own rate in
// each window. All other keys are steady: they divide the rest of each window in fixed proportions.
//
// The 128 busiest keys are the large keys, which a routing places one by one. All other keys that the client hashes are the
// small keys, and a routing only says which share of their combined load each partition gets. The loads of a routing therefore
// take microseconds to calculate. That lets the planner try thousands of routings, and package keysets repeat each for a
// thousand key sets, which are random renamings of generated keys.
//
// Treating keys as steady is right for a sample that is scaled to another rate, whose random fluctuation would otherwise be
// scaled up too. But a trace that is used at or near its recorded rate has real fluctuation. [Sample.Whole] is then true, and
// methods such as [Traffic.Utilisation] count the records of every sliding window exactly.
//
// A slot is a partition, numbered consecutively across all topics that a strategy writes to; see package routers. With one
// topic, slots and partitions are the same. A key is given by its index in the table of keys.
//
// # Where to find what
//
//	read traffic as rows in time order           [Read] (read.go, sample.go)
//	slide a window over those rows               [Sample.Slide] (slide.go, bursts.go), with a memo of the results (memo.go)
//	choose the busiest windows                   [New] (windows.go), or [OfStream] for generated records (stream.go)
//	the loads in those windows                   [Traffic.Balance] and [Traffic.Bound] (this file)
//	the loads in the worst of all windows        [Traffic.Utilisation] and [Traffic.Imbalance] (worst.go)
//	the loads over all likely assignments        [Traffic.Outcomes] (assignments.go, slotwindows.go)
//	the hot keys' part of each consumer's load   [Traffic.Usages] (usage.go), and over time [Traffic.Timeline] (timeline.go)
//	the keys and tenants that are delayed        [Others.Delay] (delay.go, overload.go)
//	the tenants that cause the delay             [Tenants.Noisy] (noisy.go)
//	the tenants' loads, and quotas for them      [Tenants.Under] (tenantloads.go, quotas.go, surges.go, admit.go)
//	what moves from one routing to another       [Traffic.Switch] (switch.go, backlog.go)
//	reasons to doubt these figures               [Traffic.Doubts] (doubts.go)
package keyload

import (
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// Share returns the share of all records, from 0 to 1, that belongs to the keys for which counts returns true. It never calls
// counts for the null key.
func (t *Traffic) Share(counts func(key int) bool) float64 {
	var counted float64
	for key := range t.Keys {
		if key != t.Null && counts(key) {
			counted += t.recordsOf(key)
		}
	}
	return share(counted, t.records.Total())
}

// ratio returns part/whole, or 0 if whole is 0.
func ratio(part, whole float64) float64 {
	if whole == 0 {
		return 0
	}
	return part / whole
}

// share is like ratio, but returns exactly 1 if the part is all of the whole apart from rounding errors. Those arise when the
// two are summed in different orders.
func share(part, whole float64) float64 {
	if x := ratio(part, whole); x < 1-roundingSlack {
		return x
	}
	return 1
}

// A Routing says which share of the traffic goes to each slot, which is a partition of any of the strategy's topics. It places
// the large keys one by one, and the small keys as a whole; see the package comment.
type Routing struct {
	Parts   []Part    // where the large keys go, sorted by Position
	Small   []float64 // for each slot, its share of the steady load of the small keys
	Unkeyed []float64 // for each slot, its share of the records that the client does not hash, such as null keys
	Keyless bool      // the producers send no key at all, so all records are spread as Unkeyed says

	// SlotsOf returns the slots among which the records of a hashed key are divided equally. The result is valid until the
	// next call. SlotsOf is nil in a routing for a key set, which gives the small keys no individual names. The bursts of
	// small keys are then spread in the proportions of Small.
	SlotsOf func(key int) []int

	latest []int // for each slot, 1 + the index of its latest element in Parts; only Add uses it
}

// Keyless returns the routing of producers that send no key, and so spread their records evenly over the given number of
// slots.
func Keyless(slots int) *Routing {
	return &Routing{Keyless: true, Unkeyed: slices.Repeat([]float64{1 / float64(slots)}, slots)}
}

// Unhashed returns the value of [Routing.Unkeyed] for a client's own partitioner. Some clients send all null keys to one
// partition, and the others spread them evenly. It panics as [partition.Client.Place] does.
func (t *Traffic) Unhashed(client *partition.Client, partitions int) []float64 {
	if t.Null >= 0 && client.Null.Decides() { // A custom partitioner need not handle null keys if no record has one.
		return Even(partitions, []int{int(client.Place(nil, partitions))})
	}
	return Keyless(partitions).Unkeyed
}

// A Part is the share of one large key's records that goes to one slot. Position is the key's index in [Traffic.Large]. A key
// that is not salted has a single Part, whose Share is 1.
type Part struct {
	Position, Slot int
	Share          float64
}

// Add divides the large key at a position equally among the given slots. Call it for the keys in ascending position, after
// setting r.Unkeyed, from whose length it takes the number of slots.
//
// If two salts of a key land on the same slot, list that slot twice. They become one Part, because one thread processes both.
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

// Even returns a share for each of the given number of slots. The listed slots divide the load equally, and the others get 0.
func Even(slots int, listed []int) []float64 {
	shares := make([]float64, slots)
	Divide(shares, listed, 1)
	return shares
}

// partsFrom converts a share for each slot to a list of parts, leaving out the slots whose share is 0.
func partsFrom(shares []float64) (parts []Part) {
	for slot, share := range shares {
		if share > 0 {
			parts = append(parts, Part{Slot: slot, Share: share})
		}
	}
	return parts
}

// Route returns the routing that divides each hashed key equally among the slots that slotsOf returns for it. unkeyed becomes
// [Routing.Unkeyed], and must have an element for each slot. Route takes one pass over all keys.
func (t *Traffic) Route(slotsOf func(key int) []int, unkeyed []float64) *Routing {
	r := Routing{Small: make([]float64, len(unkeyed)), Unkeyed: unkeyed}
	for key := range t.Small() {
		Divide(r.Small, slotsOf(key), t.Steady[key].Rate)
	}
	floats.Scale(ratio(1, t.steadyParts.Small), r.Small)
	return t.Reroute(r, slotsOf)
}

// Reroute is like [Traffic.Route] for a routing that differs from like only in where the large keys go. It reuses the shares
// of the other records, which saves the pass over all keys.
func (t *Traffic) Reroute(like Routing, slotsOf func(key int) []int) *Routing {
	r := &Routing{Parts: make([]Part, 0, len(t.Large)), Small: like.Small, Unkeyed: like.Unkeyed, SlotsOf: slotsOf}
	for position, key := range t.Large {
		r.Add(position, slotsOf(key)...)
	}
	return r
}

// Hashing returns the routing of the client's own partitioner on a topic of n partitions. It is safe for concurrent use, and
// panics as [partition.Client.Place] does.
func (t *Traffic) Hashing(n int) *Routing {
	return t.HashingBy(t.Digests.Client(), n, func(key int) partition.Placement { return t.Digests.PlaceKey(key, n) })
}

// HashingBy is like [Traffic.Hashing] for another client, or for renamed keys. home returns the partition to which that client
// hashes a key.
func (t *Traffic) HashingBy(client *partition.Client, n int, home func(key int) partition.Placement) *Routing {
	numbers := EachAlone(n).Owners
	return t.Route(func(key int) []int { return numbers[home(key):][:1] }, t.Unhashed(client, n))
}

// Divide splits a rate equally among the listed slots, and adds each part to that slot's element of rates.
func Divide(rates []float64, slots []int, rate float64) {
	if len(slots) > 1 { // Most keys have one slot, and a division for each of a million keys would be slow.
		rate /= float64(len(slots))
	}
	for _, slot := range slots {
		rates[slot] += rate
	}
}

// A Group is the consumers that read the slots, with their capacity.
type Group struct {
	Owners    []int   // for each slot, the index of the consumer that it is assigned to
	Threads   int     // the number of threads in each consumer, at least 1
	Rate      float64 // the rate that one thread can process
	Unordered bool    // several threads may process one key at once, as the members of a share group do
}

func (g Group) consumers() int    { return slices.Max(g.Owners) + 1 }
func (g Group) capacity() float64 { return g.Rate * float64(g.Threads) }

// limitsKeys reports whether a single key can overload its thread while the consumer as a whole has spare capacity. That is so
// with several threads, if each key must be processed in order.
func (g Group) limitsKeys() bool { return g.Threads > 1 && !g.Unordered }

// EachAlone returns a group in which each of n slots has a consumer of its own, with a capacity of 1. The utilisation of that
// group is therefore the rate of the busiest slot. Its Owners are the numbers from 0 to n-1.
func EachAlone(n int) Group {
	g := Group{Owners: make([]int, n), Threads: 1, Rate: 1}
	for slot := range g.Owners {
		g.Owners[slot] = slot
	}
	return g
}

// ByOwner converts a value for each slot, such as a rate, to the sum for each consumer. owners gives the consumer of each
// slot. The sum is what matters, because a consumer can be overloaded although none of its partitions looks busy.
func ByOwner(bySlot []float64, owners []int) []float64 {
	return ByOwnerTo(make([]float64, slices.Max(owners)+1), bySlot, owners)
}

// ByOwnerTo is like [ByOwner], but does not allocate. It overwrites and returns sums, which must have an element for each
// consumer.
func ByOwnerTo(sums, bySlot []float64, owners []int) []float64 {
	clear(sums)
	for slot, x := range bySlot {
		sums[owners[slot]] += x
	}
	return sums
}

// Placed holds the rates that a routing gives the slots during one window.
type Placed struct {
	Slots      []float64 // the rate of each slot
	largestKey float64   // the highest rate that any one large key sends to one slot
}

// small returns the rate that the small keys send to each slot during a window.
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

// In returns the rate of each slot during a window.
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

// utilisation returns the utilisation of the busiest consumer. If the largest key is confined to one thread and that thread is
// busier, it returns the utilisation of that thread.
func (l Placed) utilisation(g Group) float64 {
	busiest := floats.Max(ByOwner(l.Slots, g.Owners)) / g.capacity()
	if g.limitsKeys() {
		return max(busiest, l.largestKey/g.Rate)
	}
	return busiest
}

// SlotRates returns the rates under a routing, indexed by the window in t.Windows and then by slot.
func (t *Traffic) SlotRates(r *Routing) (byWindow [][]float64) {
	for _, w := range t.Windows {
		byWindow = append(byWindow, r.In(w).Slots)
	}
	return byWindow
}

// A Balance says how evenly a routing loads the partitions and the consumers. [metrics.Summary] reports the first three fields
// under the same names.
type Balance struct {
	// Utilisation is the load of the busiest consumer divided by its capacity, in the worst window, so 1 means 100%.
	// MeanUtilisation is the same for the mean rates of the whole period. Imbalance is the mean rate of the busiest slot
	// divided by the mean of all slots.
	Utilisation, MeanUtilisation, Imbalance float64
	// HotKeys is the number of keys that the strategy splits or isolates to reach this balance. Only package keysets sets it.
	HotKeys int
}

// Balance returns the balance of a routing for a consumer group. It looks only at the windows in t.Windows, whereas
// [Traffic.Utilisation] also searches the other windows of a trace.
func (t *Traffic) Balance(r *Routing, g Group) Balance {
	mean := r.In(t.Mean)
	return Balance{Utilisation: t.InWindows(r, g), MeanUtilisation: mean.utilisation(g), Imbalance: metrics.Imbalance(mean.Slots)}
}

// InWindows returns only the Utilisation of [Traffic.Balance], in less than half of its time.
func (t *Traffic) InWindows(r *Routing, g Group) (utilisation float64) {
	for _, w := range t.Windows {
		utilisation = max(utilisation, r.In(w).utilisation(g))
	}
	return utilisation
}

// Bound returns the lowest utilisation and imbalance that any routing could reach with this group while keeping every key in
// order. No routing can do better than an even spread, or put less than the largest key on one thread. The imbalance is
// defined as in [Traffic.Imbalance].
//
// limit is the target utilisation, such as 0.8. The SplitShare of the result is the share of the records whose keys exceed
// that target by themselves, and so would have to give up their order to meet it.
func (t *Traffic) Bound(g Group, limit float64) metrics.Bound {
	even := t.PeakRate() / float64(g.consumers()) / g.capacity()
	b := metrics.Bound{Partitions: len(g.Owners), Utilisation: even, EvenUtilisation: even, Imbalance: 1}
	for _, w := range t.Windows {
		// Some clients send all records without a key to one partition. Those records have no order to keep, so they can use
		// all threads of that partition's consumer.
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

// Largest returns the key with the highest peak rate, which is the key that limits [Traffic.Bound], and that rate. It is the
// null key if the client sends all null keys to one partition, and their rate exceeds that of every other key. peak is 0 if
// the client places no record by its key.
func (t *Traffic) Largest() (key int, peak float64) {
	for _, w := range t.Windows {
		peak = max(peak, t.nullIn(w))
	}
	key = t.Null
	top := t.keyPeaks()
	if len(top) > 0 && top[0].Peak > peak {
		return top[0].Key, top[0].Peak
	}
	for rare := 0; rare < t.Keys && len(top) == 0; rare++ { // No key has enough records to be in Top, so search all keys.
		if rate := t.LoadOf(rare, t.Windows[0]).Rate; rare != t.Null && t.Hashed(rare) && rate > peak {
			key, peak = rare, rate
		}
	}
	return key, peak
}

// MeanBound is like [Traffic.Bound], but bounds the imbalance of the mean rates over the whole period.
func (t *Traffic) MeanBound(g Group, limit float64) metrics.Bound {
	b := t.Bound(g, limit)
	b.Imbalance = max(1, ratio(t.largestIn(t.Mean)*float64(b.Partitions), t.Mean.Total()))
	return b
}

// largestIn returns the highest rate during a window that hashing cannot spread over several partitions: that of the largest
// key, or that of the null keys if the client sends them all to one partition.
func (t *Traffic) largestIn(w *Window) float64 {
	return slices.Max(append([]float64{t.nullIn(w)}, w.Large...))
}

// nullIn returns the rate of the records without a key during a window if the client sends them all to one partition, and 0
// otherwise.
func (t *Traffic) nullIn(w *Window) float64 {
	if t.HashesNull() {
		return w.Unkeyed
	}
	return 0
}

// roundingSlack is a relative tolerance for comparisons. Without it, a load of exactly the target or the capacity could count
// as exceeding it, because of a rounding error. It is far above such errors, and far below any difference that is reported.
const roundingSlack = 1e-9
