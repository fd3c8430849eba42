package sizing

import (
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file has what chosen salts, pins and isolation have in common. Each is a rule that makes a table for a target load. The
// limit selects the target load, and the table is then checked against all windows of a trace.

const (
	// targetShareOfLimit gives the usual target load. It leaves a tenth of the limit for rates that drift after a table is
	// made. Nearer to 1, the table would go stale sooner. A lower value would give up the order of keys that fit.
	targetShareOfLimit = 0.9

	// busyTargetFactor is the target load of a busy topic, as a multiple of its mean load. Whole keys and equal parts never add
	// up to exactly the mean, so a lower factor would split many small keys to gain a percentage point or two.
	busyTargetFactor = 1.1

	// LowestTargetFactor is the lowest target load, as a multiple of the mean load. A table rarely gets nearer to the mean. It
	// takes more split keys than busyTargetFactor, and is worth those only if it brings the topic within the limit.
	LowestTargetFactor = 1.03

	// nearBest applies if no number of keys reaches the target load. One more key is then worth it only if it gains more than
	// 2%.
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
// thread should have. The result is empty if plain hashing reaches the target load.
func (f *Fit) Salt(limit float64) []Route {
	return f.checked(func(f *Fit) table { return tryTargetLoads(limit, f.mean(), f.salted) }, limit)
}

// Pin is like [Fit.Salt], but splits no key. It lists the keys that move, and the [Hot] keys even if they stay.
func (f *Fit) Pin(limit float64) []Route {
	return f.checked(func(f *Fit) table { return f.pinned(limit) }, limit)
}

type table struct {
	routes []Route
	load   float64 // the highest
	floor  float64 // no target load gives a lower load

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

// firstTargetLoad returns the target load to try first, given the limit and the mean load of a thread. With a limit of 80, that
// is 72 up to a mean load of 65, then 77 at a mean of 70, 80 at 75, and 88 at 80.
func firstTargetLoad(limit, mean float64) float64 {
	usual := max(targetShareOfLimit*limit, busyTargetFactor*mean)
	if LowestTargetFactor*mean <= limit {
		return min(usual, limit)
	}
	return usual
}

// tryTargetLoads calls makeTable with up to four target loads, until a table is within the limit in the windows of the peaks,
// and returns the best table. The rules are greedy, so the first table can miss a limit that is within reach. A higher target
// load then leaves more keys where they hash, and a lower one moves more of them out of the way.
func tryTargetLoads(limit, mean float64, makeTable func(targetLoad float64) table) table {
	targetLoads := []float64{firstTargetLoad(limit, mean), limit, busyTargetFactor * mean, LowestTargetFactor * mean}
	best := makeTable(targetLoads[0])
	for i, next := range targetLoads {
		if best.load <= limit*slack || best.floor > limit*slack {
			break
		}
		if i == 0 || slices.Contains(targetLoads[:i], next) {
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
