package hotkeys

import (
	"cmp"
	"container/heap"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
)

// A Source provides hot keys that are known in advance.
type Source interface {
	// Hot returns the keys that are hot during [now, until), as ascending key table indexes. until
	// is later than now, or [Forever]. Times are in ns since the start of the run. The slice is
	// read-only and valid until the next call.
	Hot(now int64) (keys []int32, until int64)
}

// Forever is the expiry time of a hot key set that never changes.
const Forever = math.MaxInt64

// A schedule is a precomputed Source. It is safe for concurrent use.
type schedule []phase

type phase struct {
	from int64
	hot  []int32
}

// Hot implements [Source]. Negative times use the first phase.
func (s schedule) Hot(now int64) (keys []int32, until int64) {
	next := max(1, sort.Search(len(s), func(i int) bool { return s[i].from > now }))
	until = Forever
	if next < len(s) {
		until = s[next].from
	}
	return s[next-1].hot, until
}

// Ever returns the keys that are hot at some time and the keys that are hot at all times, in
// ascending order. It queries s from time 0 to [Forever].
func Ever(s Source) (ever, always []int32) {
	phases := 0
	hotIn := map[int32]int{} // the number of phases, by key
	for now := int64(0); now != Forever; phases++ {
		keys, until := s.Hot(now)
		for _, key := range keys {
			hotIn[key]++
		}
		if until <= now {
			panic("hotkeys: Source.Hot returned an expiry time that is not in the future")
		}
		now = until
	}
	ever = slices.Sorted(maps.Keys(hotIn))
	return ever, slices.DeleteFunc(slices.Clone(ever), func(key int32) bool { return hotIn[key] < phases })
}

// Rates holds the known mean rate of each key in records/s: a base rate plus temporary changes.
type Rates struct {
	Base    []float64 // non-negative rates, indexed like the key table
	Windows []Window  // temporary additions to the base rates; they may overlap
	Unkeyed float64   // rate of the records with the null key, which count in the total of [AboveShare]

	// Overrides temporarily replace a key's base rate and must not overlap for the same key. They
	// do not change the total used by [AboveShare].
	Overrides []Window
}

// A Window temporarily changes the rate of a key.
type Window struct {
	Key      int32   // index in the key table
	From, To int64   // half-open interval in ns
	Rate     float64 // non-negative records/s; added to the base rate, except in Overrides
}

// check reports the first invalid value.
func (r Rates) check() error {
	if len(r.Base) > math.MaxInt32 {
		return fmt.Errorf("%d keys exceed the limit of %d", len(r.Base), math.MaxInt32)
	}
	for k, rate := range r.Base {
		if !(rate >= 0) || math.IsInf(rate, 1) {
			return fmt.Errorf("rate of key %d is %v: must be 0 or more", k, rate)
		}
	}
	for i, w := range slices.Concat(r.Windows, r.Overrides) {
		switch {
		case w.Key < 0 || int(w.Key) >= len(r.Base):
			return fmt.Errorf("window %d: key %d is out of range for %d keys", i, w.Key, len(r.Base))
		case w.From < 0 || w.To <= w.From:
			return fmt.Errorf("window %d: from %d to %d ns: must start at 0 or later and end after its start", i, w.From, w.To)
		case !(w.Rate >= 0) || math.IsInf(w.Rate, 1):
			return fmt.Errorf("window %d: rate is %v: must be 0 or more", i, w.Rate)
		}
	}
	return nil
}

// List returns a source with a fixed set of keys. Order and duplicates are ignored.
func List(keys ...int32) Source {
	keys = slices.Clone(keys)
	slices.Sort(keys)
	return schedule{{0, slices.Compact(keys)}}
}

// Top returns a source of the n keys with the highest positive rates at each time. Ties go to the
// lower key index. It fails if n < 1 or r is invalid.
func Top(r Rates, n int) (Source, error) {
	if n < 1 {
		return nil, fmt.Errorf("top %d keys: must be 1 or more", n)
	}
	return r.schedule(func(rank int, _, _ float64) bool { return rank < n })
}

// AboveShare returns a source of the keys whose share of the current traffic exceeds share, which
// must be in [0, 1).
func AboveShare(r Rates, share float64) (Source, error) {
	if !(share >= 0 && share < 1) {
		return nil, fmt.Errorf("share %v must be at least 0 and below 1", share)
	}
	return r.schedule(func(_ int, rate, total float64) bool { return rate > share*total })
}

// AboveRate returns a source of the keys whose current rate exceeds rate, which must not be
// negative.
func AboveRate(r Rates, rate float64) (Source, error) {
	if !(rate >= 0) {
		return nil, fmt.Errorf("rate %v must be 0 or more", rate)
	}
	return r.schedule(func(_ int, own, _ float64) bool { return own > rate })
}

// A ranking is a heap of all keys. The highest rate comes first, and then the lowest key.
type ranking struct {
	keys  []int32
	index []int32   // position of each key in keys
	rates []float64 // by key
}

func newRanking(rates []float64) *ranking {
	h := &ranking{keys: make([]int32, len(rates)), rates: slices.Clone(rates)}
	for k := range h.keys {
		h.keys[k] = int32(k)
	}
	h.index = slices.Clone(h.keys)
	heap.Init(h)
	return h
}

func (h *ranking) Len() int { return len(h.keys) }

func (h *ranking) Less(i, j int) bool {
	a, b := h.keys[i], h.keys[j]
	return h.rates[a] > h.rates[b] || h.rates[a] == h.rates[b] && a < b
}

func (h *ranking) Swap(i, j int) {
	h.keys[i], h.keys[j] = h.keys[j], h.keys[i]
	h.index[h.keys[i]] = int32(i)
	h.index[h.keys[j]] = int32(j)
}

func (h *ranking) Push(key any) {
	h.index[key.(int32)] = int32(len(h.keys))
	h.keys = append(h.keys, key.(int32))
}

func (h *ranking) Pop() any {
	key := h.keys[len(h.keys)-1]
	h.keys = h.keys[:len(h.keys)-1]
	return key
}

// schedule precomputes the hot keys for the whole run. Whenever a rate changes, it calls isHot for
// each active key, fastest first, and stops at the first key that is not hot.
func (r Rates) schedule(isHot func(rank int, rate, total float64) bool) (Source, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	baseTotal := r.Unkeyed
	for _, rate := range r.Base {
		baseTotal += rate
	}
	base, ranked := slices.Clone(r.Base), newRanking(r.Base)
	changes := r.changes()
	var phases schedule
	for now := int64(0); ; now = changes[0].at {
		more, total := map[int32]float64{}, baseTotal
		for _, w := range r.Windows { // A fixed order makes the floating-point sums reproducible.
			if w.From <= now && now < w.To {
				more[w.Key] += w.Rate
				total += w.Rate
			}
		}
		for ; len(changes) > 0 && changes[0].at == now; changes = changes[1:] {
			c := changes[0]
			if c.setsBase {
				base[c.key] = c.base
			}
			ranked.rates[c.key] = base[c.key] + more[c.key]
			heap.Fix(ranked, int(ranked.index[c.key]))
		}
		hot := []int32{}
		for ranked.Len() > 0 {
			if rate := ranked.rates[ranked.keys[0]]; rate == 0 || !isHot(len(hot), rate, total) {
				break
			}
			hot = append(hot, heap.Pop(ranked).(int32))
		}
		for _, key := range hot {
			heap.Push(ranked, key)
		}
		slices.Sort(hot)
		if n := len(phases); n == 0 || !slices.Equal(phases[n-1].hot, hot) {
			phases = append(phases, phase{now, hot})
		}
		if len(changes) == 0 {
			return phases, nil
		}
	}
}

// A change is a point in time at which a key's rate changes.
type change struct {
	at       int64
	key      int32
	setsBase bool
	base     float64
}

// changes returns all rate changes in time order. At equal times, ends of overrides precede
// starts.
func (r Rates) changes() (list []change) {
	for _, w := range r.Windows {
		list = append(list, change{at: w.From, key: w.Key}, change{at: w.To, key: w.Key})
	}
	for _, w := range r.Overrides {
		list = append(list, change{w.To, w.Key, true, r.Base[w.Key]})
	}
	for _, w := range r.Overrides {
		list = append(list, change{w.From, w.Key, true, w.Rate})
	}
	slices.SortStableFunc(list, func(a, b change) int { return cmp.Compare(a.at, b.at) })
	return list
}
