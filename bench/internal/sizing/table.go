package sizing

import (
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file has what chosen salts, pins and isolation have in common. Each is a rule that makes a table for an aim. The
// limit selects the aim, and the table is then checked against all windows of a trace.

const (
	// aimOfLimit leaves a tenth of the limit for rates that drift after a table is made. Nearer to 1, the table would go
	// stale sooner. A lower value would give up the order of keys that fit.
	aimOfLimit = 0.9
	// evenAim is the aim for a busy topic, as a multiple of its mean load. Whole keys and equal parts never add up to
	// exactly the mean, so a lower aim would split many small keys for a point or two.
	evenAim = 1.1
	// LowestAim is as near to the mean as a table usually gets. It takes more split keys than evenAim, and is worth
	// those only if it brings the topic within the limit.
	LowestAim = 1.03
	// nearBest applies if no size reaches the aim. One more key is then worth it only if it gains more than 2%.
	nearBest = 1.02
	// refits limits the windows that a table adds to those of the peaks. Each takes a pass over the records. With
	// fewer, more tables for bursty traces would stay above the limit.
	refits = 6
	// slack keeps a rounding error from deciding between equal loads.
	slack = 1 + 1e-9
)

// A Route lists the partitions of one key, in ascending order. A key with one partition keeps its order.
type Route struct {
	Rank       int // the key's index in the peaks
	Partitions []int
}

// Salt returns the routes of the keys that chosen salts split or move, largest first. The limit is the highest rate that a
// thread should have. The result is empty if plain hashing reaches the aim.
func (f *Fit) Salt(limit float64) []Route {
	return f.checked(func(f *Fit) table { return aimed(limit, f.mean(), f.salted) }, limit)
}

// Pin is like [Fit.Salt], but splits no key. It lists the keys that move, and the [Hot] keys even if they stay.
func (f *Fit) Pin(limit float64) []Route {
	return f.checked(func(f *Fit) table { return f.pinned(limit) }, limit)
}

type table struct {
	routes []Route
	load   float64 // the highest
	floor  float64 // no aim gives a lower load

	// These are only for isolation.
	isolates   bool
	ignored    []bool  // by consumer, whether the load leaves it out
	longest    int     // the most keys that the list may have
	overloaded float64 // see Fit.overloadedShare; in the worst window
}

// keyLoad returns the highest load that one key gives its thread, if the keys have the given peaks. Isolation changes no
// such load, so only the keys count that the list still has room for.
func (t table) keyLoad(listed map[int][]int, peaks []float64) (highest float64) {
	for rank, peak := range peaks {
		if !t.isolates || len(t.routes) <= rank && rank < t.longest {
			highest = max(highest, peak/float64(max(1, len(listed[rank])))) // A key has one thread on each of its partitions.
		}
	}
	return highest
}

// beats reports whether a table is worth more than one that misses the limit, and which usually lists fewer keys.
func (t table) beats(other table, limit float64) bool {
	return t.load <= limit*slack || t.load*nearBest < other.load
}

// aim returns the first aim for a limit. With a limit of 80, that is 72 up to a mean load of 65, then 77 at a mean of 70,
// 80 at 75, and 88 at 80.
func aim(limit, mean float64) float64 {
	usual := max(aimOfLimit*limit, evenAim*mean)
	if LowestAim*mean <= limit {
		return min(usual, limit)
	}
	return usual
}

// aimed returns the table of a rule for the windows of the peaks. The rules are greedy, so a table can miss a limit that
// is within reach. A higher aim then leaves more keys at home, and a lower one moves more of them out of the way.
func aimed(limit, mean float64, makeTable func(aim float64) table) table {
	aims := []float64{aim(limit, mean), limit, evenAim * mean, LowestAim * mean}
	best := makeTable(aims[0])
	for i, next := range aims {
		if best.load <= limit*slack || best.floor > limit*slack {
			break
		}
		if i == 0 || slices.Contains(aims[:i], next) {
			continue
		}
		if t := makeTable(next); t.beats(best, limit) {
			best = t
		}
	}
	return best
}

// checked returns the routes for all windows. The peaks have only a few, and a table can put two keys together that meet in
// another. If the table misses the limit there, it is made again with that window.
func (f *Fit) checked(makeTable func(*Fit) table, limit float64) []Route {
	t := makeTable(f)
	if f.peaks.Worst == nil {
		return t.routes
	}
	var best table
	for added := 0; ; added++ {
		listed := map[int][]int{}
		for _, r := range t.routes {
			listed[r.Rank] = r.Partitions
		}
		worst, expected := f.peaks.Worst(listed, t.isolates, f.owners, t.ignored), t.load
		t.load = max(expected, worst.Busiest/f.threads, t.keyLoad(listed, worst.KeyPeaks))
		if added == 0 || t.beats(best, limit) || t.overloaded > 0 { // With an overload, the lower load need not be better.
			best = t
		}
		if t.load <= max(limit, expected)*slack || added == refits {
			return best.routes
		}
		f = f.withWindow(worst)
		t = makeTable(f)
	}
}

// withWindow returns the fit for one more window. The keys keep their ranks.
func (f *Fit) withWindow(w traffic.WorstWindow) *Fit {
	other := *f
	other.hashed = append(slices.Clip(f.hashed), w.Hashed)
	other.peaks = new(*f.peaks)
	other.peaks.Keys = slices.Clone(f.peaks.Keys)
	peak := 0.0
	for rank, k := range slices.Backward(f.peaks.Keys) {
		peak = max(peak, k.Rate, w.KeyPeaks[rank]) // The rules rely on rates that fall with the rank.
		other.peaks.Keys[rank].Rate = peak
		other.peaks.Keys[rank].Rates = append(slices.Clip(k.Rates), w.Keys[rank])
	}
	return &other
}
