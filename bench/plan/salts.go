package plan

import (
	"cmp"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/traffic"
)

// This file lists the candidates for chosen salts and isolation. Package sizing has the rule, which a simulation calls
// with one aim: nine tenths of the limit. The planner calls it with several aims, and lets the cost select one. Those
// are multiples of the mean load, so that the candidates do not depend on the rate.

// A Fit says how a table of chosen salts was made. For invented keys, a table is only an example, and stands for the one
// that the real keys would get in the same way.
type Fit struct {
	Keys      int     `json:"keys"`      // the number of the largest keys that are split
	Aim       float64 `json:"aim"`       // the load above which a key moves, as a multiple of the mean
	Consumers int     `json:"consumers"` // the group whose load is balanced
	Threads   int     `json:"threads"`   // of each of those; a part of a key must fit into one
}

// A fitting makes the table of an allocation afresh under each naming.
type fitting struct {
	Fit             // with 0 keys, the aim selects their number in each naming
	owners   owners // of the group
	isolates bool
}

// fitting returns how to make a table afresh on so many partitions, or nil for a nil Fit.
func (f *Fit) fitting(d *Demand, partitions int) *fitting {
	if f == nil {
		return nil
	}
	return &fitting{Fit: *f, owners: d.Assignor.Owners(partitions, max(1, min(f.Consumers, partitions)))}
}

// fitted returns the routes of a fitting. Those of isolated keys have no partitions yet.
func (t *estimate) fitted(f *fitting, fit *sizing.Fit) (routes []route) {
	aim := f.Aim * fit.Mean()
	if f.isolates {
		for _, k := range t.Top[:fit.Isolate(aim)] {
			routes = append(routes, route{key: k.Key})
		}
		return routes
	}
	keys := f.Keys
	if keys <= 0 { // A plan file can have any number.
		keys, _ = fit.Salted(aim)
	}
	return routesOf(fit.SaltLargest(keys, aim), t.Top)
}

func routesOf(table []sizing.Route, keys []keyload.TopKey) (routes []route) {
	for _, r := range table {
		routes = append(routes, route{keys[r.Rank].Key, r.Partitions})
	}
	return routes
}

// fitFor returns the sizing for the keys under the names that they have.
func (t *estimate) fitFor(o owners, threads int) *sizing.Fit {
	hashed := keyHash(len(o))
	return sizing.NewFit(t.largest, func(rank int) int { return hashed.home(t.Digests, t.Top[rank].Key)[0] }, o, threads)
}

// fitUnder is like fitFor under the naming of an allocation that hashes its keys.
func (t *estimate) fitUnder(hashed allocation, o owners, threads int) *sizing.Fit {
	names := t.namings().Table(hashed.named.index)
	peaks := *t.largest
	peaks.Keys = slices.Clone(peaks.Keys[:min(len(peaks.Keys), keyload.LargeKeys)])
	homes := make([]int, len(peaks.Keys))
	for rank := range peaks.Keys {
		position := hashed.named.positions[t.Top[rank].Key]
		peaks.Keys[rank].Key = names.Key(position)
		homes[rank] = hashed.named.partitions[position][0]
	}
	peaks.Hashed = func(int) [][]float64 { return t.partitionRates(hashed) }
	return sizing.NewFit(&peaks, func(rank int) int { return homes[rank] }, o, threads)
}

// fitForRealKeys is like fitFor for the real keys among invented ones, which it also returns. The partitions of the
// invented keys are unknown, so their load counts as even.
func (t *estimate) fitForRealKeys(o owners) (*sizing.Fit, []keyload.TopKey) {
	var keys []keyload.TopKey
	var homes []int
	peaks := traffic.Peaks{Total: t.largest.Total}
	hashed := keyHash(len(o))
	for rank, k := range t.Top[:min(len(t.Top), keyload.LargeKeys)] {
		if !t.isInvented(k.Key) {
			keys = append(keys, k)
			homes = append(homes, hashed.home(t.Digests, k.Key)[0])
			peaks.Keys = append(peaks.Keys, t.largest.Keys[rank])
		}
	}
	peaks.Hashed = func(n int) (byWindow [][]float64) {
		for w, total := range t.largest.Totals {
			rates := make([]float64, n)
			for i, k := range keys {
				rates[homes[i]] += k.Rates[w]
			}
			floats.AddConst((total-floats.Sum(rates))/float64(n), rates)
			byWindow = append(byWindow, rates)
		}
		return byWindow
	}
	return sizing.NewFit(&peaks, func(rank int) int { return homes[rank] }, o, 1), keys
}

// asSimulated returns chosen salts or isolation for an allocation that hashes its keys, with the aim of a simulation.
func (r ranker) asSimulated(choice Choice, a allocation) allocation {
	f := &fitting{owners: r.owners(a), isolates: choice == Isolated}
	fit := r.fitFor(f.owners, a.threads)
	f.Fit = Fit{Aim: sizing.Aim(r.demand.consumerLimit(), fit.Mean()) / fit.Mean(), Consumers: a.consumers, Threads: a.threads}
	if r.dependsOnLuck(a) {
		a.fitting = f
		return r.typical(a)
	}
	if routes := r.fitted(f, fit); !f.isolates {
		a.table = routes
	} else if routes != nil {
		a = r.isolate(a, len(routes))
	}
	return a
}

// byAim orders candidates by their aims, which are multiples of the mean: first those up to the usual aim, from the highest
// down, and then the others. That order decides only between candidates of the same cost.
func (r ranker) byAim(consumers int) func(a, b float64) int {
	mean := r.PeakRate() / float64(consumers)
	usual := sizing.Aim(r.demand.consumerLimit(), mean) / mean * (1 + roundingSlack)
	return func(a, b float64) int {
		if max(a, b) <= usual {
			return cmp.Compare(b, a)
		}
		return cmp.Compare(a, b)
	}
}

// isolations give each of the largest keys a partition to itself.
func (r ranker) isolations(n int) (list []allocation) {
	if n == 1 || len(r.Top) == 0 {
		return nil
	}
	a := keyHash(n)
	fits := []*sizing.Fit{r.fitFor(a.eachPartition(), 1)}
	// The number of keys to isolate depends on which keys share a partition, and so on their names. Among five sets of names,
	// one needs at least the median number in 97% of the cases. The generated names are the first set.
	const namings = 4
	for name := 0; name < namings && r.dependsOnLuck(a); name++ {
		fits = append(fits, r.fitUnder(r.under(a, nil, name), a.eachPartition(), 1))
	}
	var sizes []int
	for _, aim := range slices.SortedFunc(slices.Values(weights.aims), r.byAim(n)) {
		for _, fit := range fits {
			// A remedy that lists no key would be plain hashing under another name.
			if keys := max(1, fit.Isolate(aim*fit.Mean())); !slices.Contains(sizes, keys) {
				sizes = append(sizes, keys)
				list = append(list, r.isolate(a, keys))
			}
		}
	}
	return list
}

// A saltTable is a table of chosen salts, which splits at least one key.
type saltTable struct {
	Fit
	routes []route
	afresh bool // the table is made again under each naming
}

// saltings give an allocation that hashes its keys each table of chosen salts for its group.
func (r ranker) saltings(a allocation) (list []allocation) {
	if a.partitions == 1 || len(r.Top) == 0 {
		return nil
	}
	// To aim above the limit would give up order and still leave the topic at risk, only to split one key less. A higher rate
	// leaves out more aims, and so cannot bring a cheaper table.
	tables, byAim := slices.Clone(r.saltTablesFor(a)), r.byAim(a.consumers)
	limit := r.demand.consumerLimit() * float64(r.demand.mostThreads())
	highest := max(tables[0].Aim, sizing.EvenAim, limit/r.evenRate(a)*(1+roundingSlack))
	tables = slices.DeleteFunc(tables, func(t saltTable) bool { return t.Threads == 1 && t.Aim > highest })
	slices.SortStableFunc(tables, func(a, b saltTable) int { return byAim(a.Aim, b.Aim) })
	for _, afresh := range []bool{false, true} { // At the same cost, a table that can be deployed comes first.
		for _, table := range tables {
			b := a
			b.table = table.routes
			if afresh {
				b.fitting = &fitting{Fit: table.Fit, owners: r.owners(a)}
			}
			if table.afresh == afresh {
				list = append(list, b)
			}
		}
	}
	return list
}

// saltTablesFor returns the distinct tables for the group of an allocation, starting with the lowest aim.
// The caller must not change them.
func (r ranker) saltTablesFor(a allocation) (tables []saltTable) {
	id := [3]int{a.partitions, a.consumers, r.demand.mostThreads()}
	if tables, known := r.saltTables[id]; known {
		return tables
	}
	add := func(fit *sizing.Fit, keys []keyload.TopKey, afresh bool) {
		for _, size := range saltSizes(fit, r.demand.mostThreads()) {
			threaded := fit.WithThreads(size.Threads)
			size.Consumers = a.consumers
			table := saltTable{size, routesOf(threaded.SaltLargest(size.Keys, size.Aim*threaded.Mean()), keys), afresh}
			isKnown := slices.ContainsFunc(tables, func(other saltTable) bool {
				return other.afresh == afresh && slices.EqualFunc(other.routes, table.routes, route.equal)
			})
			if !isKnown {
				tables = append(tables, table)
			}
		}
	}
	// A scenario can name its hot keys. Unlike a table that is fitted to invented keys, one for those alone can be deployed.
	if r.dependsOnLuck(a) && !r.isInvented(r.Top[0].Key) {
		fit, keys := r.fitForRealKeys(r.owners(a))
		add(fit, keys, false)
	}
	add(r.fitFor(r.owners(a), 1), r.Top, r.dependsOnLuck(a))
	r.saltTables[id] = tables
	return tables
}

// saltSizes lists the number of split keys for each aim, from the lowest aim up, and then for consumers with threads.
func saltSizes(fit *sizing.Fit, mostThreads int) (sizes []Fit) {
	for _, aim := range slices.Backward(weights.aims) {
		keys, reached := fit.Salted(aim * fit.Mean())
		sizes = slices.Insert(sizes, 0, Fit{Keys: max(1, keys), Aim: aim, Threads: 1})
		if !reached { // A lower aim would split the same keys, and only move more.
			break
		}
	}
	// With threads, a far smaller key can be too large for its one thread. The search sets the number of threads later,
	// so there is a candidate for 2, 3, 4, 6, 9 threads and so on, if that splits more keys than the one before. Finer steps
	// would rarely give another list.
	longest := 1
	for threads := 2; threads < 2*mostThreads; threads += threads / 2 {
		threaded := fit.WithThreads(threads)
		if keys, _ := threaded.Salted(weights.aimWithThreads * threaded.Mean()); keys > longest {
			longest = keys
			sizes = append(sizes, Fit{Keys: keys, Aim: weights.aimWithThreads, Threads: threads})
		}
	}
	return sizes
}
