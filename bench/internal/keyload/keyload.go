// Package keyload calculates what a routing does to the consumers, by adding up the rates of keys. It needs no records,
// and takes microseconds, so package naming can repeat it for a thousand sets of key names.
//
// [New] reduces traffic to its largest keys and the sum of the others. A [Routing] says where those go. [Traffic.Loads]
// then gives the [Balance], [Traffic.Bound] says what no routing can beat, and [Traffic.Switch] says what a change from
// one routing to another costs. The simulator, the planner and package placement all take these figures from here.
//
// Rates are per second, in records or in bytes, whichever limits the consumers.
package keyload

import (
	"iter"
	"maps"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// LargeKeys is the number of keys that are placed one by one. That is twice as many as a strategy lists by default. Any
// other key has under 0.8% of the traffic, so only their sum and its variance matter. More would slow every naming down.
const LargeKeys = 128

// A Source describes the keys of a table, which the functions take by index.
type Source struct {
	Keys       int                   // the length of the table
	Hashed     func(key int) bool    // the client places the key by its bytes; false for the null key
	Rate       func(key int) float64 // over the whole period
	Records    func(key int) float64 // in any one scale; they give the shares of the traffic
	Represents func(key int) int     // see partition.KeyTable.Represents

	// NullRate and NullRecords are for records without a key that the table leaves out.
	NullRate, NullRecords float64
	// NullIsKey is true if the client sends all records without a key to one partition.
	NullIsKey bool

	Largest map[int][]float64 // for the keys to place one by one, their rates in each of the busiest windows
	Totals  []float64         // the rate of all records in each of those windows
	// RecordSize converts a rate to records: it is the mean size for rates in bytes, and otherwise 1.
	RecordSize float64
}

// Traffic is a [Source] that is reduced to its large keys, the sum of its small keys, and the records that the client
// does not hash.
type Traffic struct {
	Source
	Large   []int    // the keys of Source.Largest, in ascending order; an index into this list is a position
	Windows []Window // the busiest ones
	Mean    Window   // over the whole period

	records   Window  // Source.Records in the place of rates
	smallKeys float64 // the number of distinct small keys
}

// A Window holds the rates during one period.
type Window struct {
	Large          []float64 // by position
	Small, Unkeyed float64
}

// Total returns the rate of all records.
func (w Window) Total() float64 { return floats.Sum(w.Large) + w.Small + w.Unkeyed }

// New reduces a source, in one pass over its keys.
func New(s Source) *Traffic {
	t := &Traffic{Source: s, Large: slices.Sorted(maps.Keys(s.Largest))}
	t.Mean.Unkeyed, t.records.Unkeyed = s.NullRate, s.NullRecords
	for _, key := range t.Large {
		t.Mean.Large = append(t.Mean.Large, s.Rate(key))
		t.records.Large = append(t.records.Large, s.Records(key))
	}
	for key := range t.others() {
		if !s.Hashed(key) {
			t.Mean.Unkeyed += s.Rate(key)
			t.records.Unkeyed += s.Records(key)
			continue
		}
		t.Mean.Small += s.Rate(key)
		t.records.Small += s.Records(key)
		t.smallKeys += float64(s.Represents(key))
	}
	for i, total := range s.Totals {
		var w Window
		for _, key := range t.Large {
			w.Large = append(w.Large, s.Largest[key][i])
		}
		// What the large keys leave of a window is divided as it is over the whole period.
		if rest := t.Mean.Small + t.Mean.Unkeyed; rest > 0 {
			factor := max(0, total-floats.Sum(w.Large)) / rest
			w.Small, w.Unkeyed = factor*t.Mean.Small, factor*t.Mean.Unkeyed
		}
		t.Windows = append(t.Windows, w)
	}
	return t
}

// others yields the keys that are not large.
func (t *Traffic) others() iter.Seq[int] {
	return func(yield func(int) bool) {
		large := t.Large
		for key := range t.Keys {
			if len(large) > 0 && large[0] == key {
				large = large[1:]
			} else if !yield(key) {
				return
			}
		}
	}
}

// Small yields the small keys in ascending order.
func (t *Traffic) Small() iter.Seq[int] {
	return func(yield func(int) bool) {
		for key := range t.others() {
			if t.Hashed(key) && !yield(key) {
				return
			}
		}
	}
}

// Share returns the share of all records that some keys have. The function is not asked about the null key of a table
// that leaves it out.
func (t *Traffic) Share(counts func(key int) bool) float64 {
	var counted, all float64
	for key := range t.Keys {
		all += t.Records(key)
		if counts(key) {
			counted += t.Records(key)
		}
	}
	return share(counted, all+t.NullRecords)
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

// A Routing says where the records go. A slot is a partition of any topic, as in package partition.
type Routing struct {
	Parts   []Part    // of the large keys, by ascending position
	Small   []float64 // by slot, its share of the small keys' load
	Unkeyed []float64 // the same for the records that the client does not hash
	Keyless bool      // producers send no key, so all records count as Unkeyed

	latest []int // by slot, 1 + the index of its latest part; only for Add
}

// Keyless returns the routing of producers that send no key, and spread their records over so many slots.
func Keyless(slots int) *Routing {
	return &Routing{Keyless: true, Unkeyed: slices.Repeat([]float64{1 / float64(slots)}, slots)}
}

// Unhashed returns Routing.Unkeyed for a client's own partitioner. It panics as [partition.Client.Place] does.
func (t *Traffic) Unhashed(client *partition.Client, partitions int) []float64 {
	if t.NullIsKey && t.Mean.Unkeyed > 0 { // A function need not cope with a null key that no record has.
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
	for _, slot := range listed {
		shares[slot] += 1 / float64(len(listed))
	}
	return shares
}

// Route returns the routing that divides each hashed key equally among its slots, in one pass over the keys. The slice
// unkeyed becomes Routing.Unkeyed, and has an element for each slot.
func (t *Traffic) Route(slotsOf func(key int) []int, unkeyed []float64) *Routing {
	r := &Routing{Small: make([]float64, len(unkeyed)), Unkeyed: unkeyed}
	for position, key := range t.Large {
		r.Add(position, slotsOf(key)...)
	}
	for key := range t.Small() {
		slots := slotsOf(key)
		for _, slot := range slots {
			r.Small[slot] += ratio(t.Rate(key), t.Mean.Small) / float64(len(slots))
		}
	}
	return r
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

// sum adds up values by consumer.
func (g Group) sum(bySlot []float64) []float64 {
	sums := make([]float64, g.consumers())
	for slot, x := range bySlot {
		sums[g.Owners[slot]] += x
	}
	return sums
}

// A Load holds the rates under a routing during one window.
type Load struct {
	Slots      []float64
	LargestKey float64 // the highest rate that one key sends to one slot
}

func (r *Routing) load(w Window) Load {
	l := Load{Slots: make([]float64, len(r.Unkeyed))}
	if r.Keyless {
		floats.AddScaled(l.Slots, w.Total(), r.Unkeyed)
		return l
	}
	floats.AddScaled(l.Slots, w.Small, r.Small)
	floats.AddScaled(l.Slots, w.Unkeyed, r.Unkeyed)
	for _, p := range r.Parts {
		rate := p.Share * w.Large[p.Position]
		l.Slots[p.Slot] += rate
		if rate > l.LargestKey {
			l.LargestKey = rate
		}
	}
	return l
}

// utilisation returns that of the busiest consumer, or of the one thread that the largest key can use.
func (l Load) utilisation(g Group) float64 {
	busiest := floats.Max(g.sum(l.Slots)) / g.capacity()
	if g.limitsKeys() {
		return max(busiest, l.LargestKey/g.Rate)
	}
	return busiest
}

// Loads holds the rates under a routing. They do not depend on the group.
type Loads struct {
	Windows []Load
	Mean    Load
}

// Loads returns the rates of the slots under a routing.
func (t *Traffic) Loads(r *Routing) Loads {
	var l Loads
	for _, w := range t.Windows {
		l.Windows = append(l.Windows, r.load(w))
	}
	l.Mean = r.load(t.Mean)
	return l
}

// Utilisation returns the highest utilisation of a group in any window.
func (l Loads) Utilisation(g Group) (highest float64) {
	for _, w := range l.Windows {
		highest = max(highest, w.utilisation(g))
	}
	return highest
}

// A Balance holds the figures of the same names in [metrics.Summary].
type Balance struct {
	Utilisation, MeanUtilisation, Imbalance float64
}

// Balance returns the balance for a group.
func (l Loads) Balance(g Group) Balance {
	return Balance{
		Utilisation: l.Utilisation(g), MeanUtilisation: l.Mean.utilisation(g), Imbalance: metrics.Imbalance(l.Mean.Slots),
	}
}

// Bound returns what no routing can beat with a group, whose limit on utilisation is given.
func (t *Traffic) Bound(g Group, limit float64) metrics.Bound {
	n := len(g.Owners)
	b := metrics.Bound{Partitions: n}
	// Records without a key have no order to keep, so they can use all threads of the one consumer that gets them.
	null := func(w Window) float64 {
		if t.NullIsKey {
			return w.Unkeyed
		}
		return 0
	}
	peaks := make([]float64, len(t.Large))
	for _, w := range t.Windows {
		b.EvenUtilisation = max(b.EvenUtilisation, w.Total()/float64(g.consumers())/g.capacity())
		b.Utilisation = max(b.Utilisation, b.EvenUtilisation, null(w)/g.capacity())
		for position, rate := range w.Large {
			peaks[position] = max(peaks[position], rate)
		}
	}
	largest := null(t.Mean)
	for position, peak := range peaks {
		largest = max(largest, t.Mean.Large[position])
		b.Utilisation = max(b.Utilisation, peak/g.Rate)
		if peak/g.Rate > limit*(1+roundingSlack) {
			b.SplitShare += ratio(t.records.Large[position], t.records.Total())
		}
	}
	b.Imbalance = max(1, ratio(largest*float64(n), t.Mean.Total()))
	return b
}

// ImbalanceAtPeak is like metrics.Bound.Imbalance on n partitions, if the busiest partition in any window is compared
// with the mean at the peak.
func (t *Traffic) ImbalanceAtPeak(n int) float64 {
	var largest, peak float64
	for _, w := range t.Windows {
		largest = max(largest, slices.Max(append([]float64{0}, w.Large...)))
		peak = max(peak, w.Total())
	}
	return max(1, ratio(largest*float64(n), peak))
}

// roundingSlack keeps a load of exactly the limit or the capacity from exceeding it by a rounding error.
const roundingSlack = 1e-9
