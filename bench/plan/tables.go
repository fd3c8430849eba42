package plan

import (
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/traffic"
)

// This file asks package sizing for the pins, the isolated keys or the chosen salts of a count and a group, as a
// simulation does. So the search selects only the sizes, and the table follows from those.

// A Fit records the group and the load for which a list of pinned, isolated or salted keys was made. A list of generated keys
// is only an example, and stands for the list that the real keys would get. From a Fit, the planner makes the corresponding
// list for any key set, also when it checks a saved plan. The list stays the same when the traffic or the group grows.
type Fit struct {
	// LimitShare is the highest rate that one thread should get, as a share of the topic's peak rate.
	LimitShare float64 `json:"limitShare"`

	// Consumers is the size of the group whose load the list balances.
	Consumers int `json:"consumers"`

	// Threads is the number of threads in each consumer. What a key sends to one partition must fit into one thread.
	Threads int `json:"threads"`

	// AtLeast is the number of keys that are salted or isolated even if fewer would stay within LimitShare.
	AtLeast int `json:"atLeast,omitempty"`
}

// A fitting says how to make a table.
type fitting struct {
	Fit
	choice    Choice
	owners    owners // of the group
	atMost    int    // see sizing.Fit
	onlyReal  bool   // the table ignores where generated keys are, and lists none
	forWrites bool   // the table balances the partitions, because they reach their write limit before a consumer is full

	capacityShare float64 // like LimitShare for a thread at 100%; 0 if no overload matters
}

// fitting returns how to make the table of a remedy on so many partitions, or nil for a nil Fit.
func (f *Fit) fitting(choice Choice, d *Demand, partitions int) *fitting {
	if f == nil {
		return nil
	}
	consumers := max(1, min(f.Consumers, partitions)) // A plan file can have any numbers.
	capacity := f.LimitShare * d.ConsumerRate / d.consumerLimit()
	return &fitting{Fit: *f, choice: choice, owners: d.rule().Owners(partitions, consumers), capacityShare: capacity}
}

// fittingFor returns the fitting of a simulation with the group of an allocation. A latency target can lower the limit.
func (s space) fittingFor(choice Choice, a allocation) fitting {
	limit := min(s.demand.consumerLimit(), s.ceiling*s.demand.ConsumerRate)
	fit := Fit{LimitShare: limit / s.traffic.PeakRate(), Consumers: a.consumers, Threads: a.threads, AtLeast: s.fewestTreated}
	f := fitting{Fit: fit, choice: choice, capacityShare: s.demand.ConsumerRate / s.traffic.PeakRate()}
	if !s.demand.leavesOpen(a) {
		f.owners = s.owners(a)
		return f
	}
	// Any partitions can come to share a consumer, so the table must keep each within its part of one.
	each := a.partitionsPerConsumer()
	part := min(1, float64(a.threads)/float64(each))
	f.Consumers, f.owners, f.Threads = a.partitions, a.eachPartition(), max(1, a.threads/each)
	f.LimitShare *= part
	f.capacityShare *= part
	return f
}

// fittings returns the result of fittingFor, and one more for each need of a plan that a simulation does not have.
func (s space) fittings(choice Choice, a allocation) []fitting {
	f := s.fittingFor(choice, a)
	list := []fitting{f}
	// If the table leaves a partition above its write limit, the partitions take the place of the consumers.
	written := s.demand.writeLimit() / s.traffic.PeakRate()
	if written < f.LimitShare*float64(f.Threads) && s.written(s.draft(a, f)) > s.demand.writeLimit() {
		f.Consumers, f.owners, f.forWrites = a.partitions, a.eachPartition(), true
		f.Threads = ceil(written / f.LimitShare)
		f.LimitShare = written / float64(f.Threads)
		list = append(list, f)
	}
	// A scenario can name its hot keys. Unlike a table that is fitted to generated keys, one for those alone can be
	// deployed, so it comes first at the same cost.
	if s.dependsOnKeySet(a) && !s.isGenerated(s.traffic.Top[0].Key) {
		f.onlyReal = true
		list = slices.Insert(list, 0, f)
	}
	return list
}

// withTable gives an allocation that hashes its keys a table. That takes passes over the records of a trace, or a table for
// each of many key sets.
func (s space) withTable(a allocation, f fitting) allocation {
	return s.typical(s.fitTo(*s.largest, a, f))
}

// draft is like withTable, but quick enough for every candidate. The table is only for the windows of the estimate, and
// for generated keys under their original names. It evens out most of what another key set would change.
func (s space) draft(a allocation, f fitting) allocation {
	peaks := *s.largest
	peaks.Worst = nil
	return s.fitTo(peaks, a, f)
}

func (s space) fitTo(peaks traffic.Peaks, a allocation, f fitting) allocation {
	keys := s.traffic.Top
	if f.onlyReal {
		peaks, keys = s.realPeaks()
	} else if s.dependsOnKeySet(a) {
		a.fitting = &f
	}
	routes := s.routes(f, &peaks, keys, a)
	if f.choice == Isolated && routes != nil {
		return s.isolate(a, keys[:len(routes)])
	}
	a.table = routes
	return a
}

// routes returns the table for the keys of some peaks, which an allocation hashes.
func (t *estimate) routes(f fitting, peaks *traffic.Peaks, keys []keyload.TopKey, hashed allocation) (routes []route) {
	home := func(rank int) int { return hashed.home(t.traffic.Digests, keys[rank].Key)[0] }
	fit := sizing.NewFit(peaks, home, f.owners, f.Threads)
	fit.AtLeast, fit.AtMost = max(0, f.AtLeast), f.atMost
	fit.Capacity = f.capacityShare * peaks.Total
	rule := fit.Salt
	switch f.choice {
	case Pinned:
		rule = fit.Pin
	case Isolated:
		rule = fit.Isolate
	}
	for _, r := range rule(f.LimitShare * peaks.Total) {
		routes = append(routes, route{keys[r.Rank].Key, r.Partitions})
	}
	return routes
}

// realPeaks returns the real keys among generated ones. The partitions of the generated keys are unknown, so their load
// counts as even.
func (t *estimate) realPeaks() (peaks traffic.Peaks, keys []keyload.TopKey) {
	peaks.Total = t.largest.Total
	for rank, k := range t.traffic.Top[:min(len(t.traffic.Top), keyload.LargeKeys)] {
		if !t.isGenerated(k.Key) {
			keys = append(keys, k)
			peaks.Keys = append(peaks.Keys, t.largest.Keys[rank])
		}
	}
	peaks.Hashed = func(n int) (byWindow [][]float64) {
		for w, total := range t.largest.Totals {
			rates := make([]float64, n)
			for _, k := range keys {
				rates[t.traffic.Digests.PlaceKey(k.Key, n)] += k.Rates[w]
			}
			floats.AddConst((total-floats.Sum(rates))/float64(n), rates)
			byWindow = append(byWindow, rates)
		}
		return byWindow
	}
	return peaks, keys
}

// isIdle reports whether a candidate for salts splits no key, or one for isolation isolates none. It is then pins or plain
// hashing under another name. The candidate may be nil.
func (c *candidate) isIdle() bool {
	return c != nil && (c.choice == Salted && !c.salts() || c.choice == Isolated && !c.isolates())
}
