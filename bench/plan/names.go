package plan

import (
	"fmt"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/naming"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

// This file gives invented keys the names of package naming. The keys user-0 to user-49 can load the busiest consumer to
// 60%, where half of all other names give over 97%. The real keys have other names, so a plan must state that median.
// An allocation therefore takes the naming that has the median, and all its figures and charts are for that naming.

// A named holds where an allocation has the keys under one naming.
type named struct {
	index      int
	positions  map[int]int // of the large keys, by key
	partitions [][]int     // of the large keys, by position
	small      []float64   // by partition, its share of the small keys' load

	// byPartition returns the allocation under the naming in which the busiest partition, and not the busiest consumer,
	// has its median. It may be nil.
	byPartition func() allocation
}

// namingCache holds what the search would otherwise calculate again for each group of a layout.
type namingCache struct {
	*naming.Namings
	positions map[int]int

	accepts map[int]bool             // by partition count, whether the client can place the new names
	spreads map[int]naming.SmallKeys // by partition count
	layout  layoutID                 // of loads
	loads   []keyload.Loads          // under the first namings
	medians map[medianID]int         // the namings
}

// A layoutID identifies the routing of an allocation, apart from the names of the keys and from its group.
type layoutID struct {
	partitions, suffixes int
	isolates             bool
	routes               string // as far as they do not depend on the naming
	deployed             *deploy.Plan
	fit                  Fit
	fitted               Choice
}

type medianID struct {
	layoutID
	owners int // the size of the group
}

func (a allocation) layoutID() layoutID {
	switch {
	case a.fitting != nil:
		return layoutID{partitions: a.partitions, fit: a.fitting.Fit, fitted: a.fitting.choice}
	case a.suffixes > 0:
		return layoutID{partitions: a.partitions, suffixes: a.suffixes, routes: fmt.Sprint(len(a.table))}
	}
	return layoutID{partitions: a.partitions, isolates: a.isolation != nil, routes: fmt.Sprint(a.table), deployed: a.deployed}
}

func (t *estimate) newNamingCache() *namingCache {
	c := &namingCache{
		Namings:   naming.New(t.Traffic, t.Table, t.Encoding, t.isInvented),
		positions: map[int]int{}, accepts: map[int]bool{}, spreads: map[int]naming.SmallKeys{}, medians: map[medianID]int{},
	}
	c.Limit = t.maxNamings
	for position, key := range c.Large {
		c.positions[key] = position
	}
	return c
}

// dependsOnLuck reports whether invented names decide the loads of an allocation. Pools of tenants are sized for the
// generated names and keep those, so only their risk covers other names.
func (t *estimate) dependsOnLuck(a allocation) bool {
	return t.Origin.InventsKeys() && a.partitions > 0 && !a.keyless && !a.hasPools() && len(t.Top) > 0 && t.acceptsNames(a.partitions)
}

// acceptsNames reports whether the client can place other names. A function may accept only the numbers that the
// description has, which is no fault, because no producer sends others.
func (t *estimate) acceptsNames(partitions int) bool {
	if !t.Digests.Client().IsFunc() {
		return true
	}
	c := t.namings()
	if _, known := c.accepts[partitions]; !known {
		c.accepts[partitions] = func() (err error) {
			defer partition.Recover(&err)
			c.Homes(0, t.Digests.Client(), partitions)
			return nil
		}() == nil
	}
	return c.accepts[partitions]
}

// typical returns an allocation under the naming in which the busiest consumer has its median. The result depends neither on
// the threads nor on the naming that the allocation has had.
func (r ranker) typical(a allocation) allocation {
	if !r.dependsOnLuck(a) {
		a.named = nil
		return a
	}
	return r.typicalFor(a, r.owners(a))
}

// typicalFor is like typical for the given consumers. The allocation must depend on luck.
func (t *estimate) typicalFor(a allocation, consumers owners) allocation {
	typical := t.under(a, t.medianNaming(a, consumers))
	typical.named.byPartition = sync.OnceValue(func() allocation {
		return t.under(a, t.medianNaming(a, a.eachPartition()))
	})
	return typical
}

// forPartitions returns the allocation under the naming that is typical of its busiest partition.
func (a allocation) forPartitions() allocation {
	if a.named == nil || a.named.byPartition == nil {
		return a
	}
	b := a.named.byPartition()
	a.named, a.table, a.isolation, a.hashed = b.named, b.table, b.isolation, b.hashed
	return a
}

// medianNaming returns the naming in which the busiest owner has its median. The overflow router leaves a topic
// as it is or levels it, so it has its median where plain hashing does.
func (t *estimate) medianNaming(a allocation, o owners) int {
	c := t.namings()
	id := medianID{layoutID: a.layoutID(), owners: slices.Max(o)}
	count := c.Count(t.smallKeys(a), len(c.Large)+a.saltedParts())
	if a.fitting != nil {
		count = min(count, naming.Fewest)
	}
	if _, known := c.medians[id]; !known {
		var balances []keyload.Balance
		for _, rate := range t.ratesByNaming(a, o, count) {
			balances = append(balances, keyload.Balance{Utilisation: rate})
		}
		c.medians[id] = naming.Summarise(balances).Nearest[0]
	}
	return c.medians[id]
}

// saltedParts returns the number of partitions that the listed keys have beyond one each.
func (a allocation) saltedParts() (parts int) {
	for _, r := range a.table {
		parts += max(1, len(r.partitions)) - 1
	}
	return parts
}

// ratesByNaming returns the highest rate of any owner under each of the first namings, before any overflow.
func (t *estimate) ratesByNaming(a allocation, o owners, count int) []float64 {
	c := t.namings()
	if id := a.layoutID(); id != c.layout {
		c.layout, c.loads = id, nil
	}
	a.overflow = nil
	for name := len(c.loads); name < count; name++ {
		c.loads = append(c.loads, c.Loads(t.namedRouting(t.under(a, name))))
	}
	rates, sums := make([]float64, count), make([]float64, slices.Max(o)+1)
	for name := range rates {
		for _, w := range c.loads[name].Windows {
			rates[name] = max(rates[name], floats.Max(o.sumRates(sums, w.Slots)))
		}
	}
	return rates
}

// namedRouting returns the routing of an allocation that has a naming.
func (t *estimate) namedRouting(a allocation) *keyload.Routing {
	r := &keyload.Routing{Parts: make([]keyload.Part, 0, len(a.named.partitions)), Small: a.named.small, Unkeyed: t.unkeyed(a)}
	for position, partitions := range a.named.partitions {
		r.Add(position, partitions...)
	}
	return r
}

// unkeyed returns keyload.Routing.Unkeyed for an allocation.
func (t *estimate) unkeyed(a allocation) []float64 {
	if t.Null >= 0 {
		return keyload.Even(a.partitions, a.home(t.Digests, t.Null))
	}
	return keyload.Even(a.partitions, a.hashed)
}

// smallKeys returns how an allocation places the small keys.
func (t *estimate) smallKeys(a allocation) naming.SmallKeys {
	c := t.namings()
	s, known := c.spreads[a.partitions]
	if !known {
		s = c.SmallKeysOn(t.Digests, a.partitions)
		c.spreads[a.partitions] = s
	}
	s.Open = a.hashed
	if s.Shares != nil && a.isolation != nil {
		return s.AsGenerated(s.Shares)
	}
	return s
}

// under returns an allocation under one naming. A fitted table is made afresh, as it would be for real keys with those names.
func (t *estimate) under(a allocation, name int) allocation { return t.underWith(a, name, nil) }

// underWith is like under, but the small keys have the given loads under plain hashing, unless those are nil.
func (t *estimate) underWith(a allocation, name int, smallLoads []float64) allocation {
	c := t.namings()
	names, homes := c.Table(name), c.Homes(name, t.Digests.Client(), a.partitions)
	routes := slices.Clone(a.table)
	switch {
	case a.fitting != nil:
		hashed := t.underWith(keyHash(a.partitions), name, smallLoads)
		routes = t.routes(*a.fitting, t.peaksUnder(hashed), t.Top, hashed)
		a.isolation, a.hashed = nil, hashed.hashed
		if a.fitting.choice == Isolated && routes != nil {
			var own []int
			for _, r := range routes {
				own = append(own, r.partitions...)
			}
			a.reserve(t.Table, own)
		}
	case a.suffixes > 0:
		for i, r := range routes {
			routes[i].partitions = t.suffixed(names.Key(c.positions[r.key]), a)
		}
	}
	if a.deployed == nil {
		a.table = routes
	}

	small := t.smallKeys(a)
	if smallLoads != nil {
		small = small.AsGenerated(smallLoads)
	}
	a.named = &named{index: name, positions: c.positions, partitions: make([][]int, len(homes)), small: c.Small(name, small)}
	lists := t.lists(a)
	for position, key := range c.Large {
		p := a.isolation.avoidName(names.Key(position), int(homes[position]))
		a.named.partitions[position] = partitionNumbers[p : p+1]
		if a.fixed != nil && a.fitting == nil && (!t.isInvented(key) || lists(key)) {
			a.named.partitions[position] = a.fixed[key]
		}
	}
	for _, r := range routes {
		a.named.partitions[c.positions[r.key]] = r.partitions
	}
	return a
}

// peaksUnder returns the large keys under the naming of an allocation that hashes its keys.
func (t *estimate) peaksUnder(hashed allocation) *traffic.Peaks {
	names := t.namings().Table(hashed.named.index)
	peaks := &traffic.Peaks{Total: t.largest.Total, Hashed: func(int) [][]float64 { return t.partitionRates(hashed) }}
	peaks.Keys = slices.Clone(t.largest.Keys[:min(len(t.Top), keyload.LargeKeys)])
	for rank := range peaks.Keys {
		peaks.Keys[rank].Key = names.Key(hashed.named.positions[t.Top[rank].Key])
	}
	return peaks
}

// suffixed returns the partitions of a serialised key with the salts #0, #1 and so on.
func (t *estimate) suffixed(key []byte, a allocation) (partitions []int) {
	text := []byte(t.Encoding.Text(key))
	for salt := range a.suffixes {
		// The same key has taken these salts under its generated name.
		salted, _ := t.Encoding.AppendKey(nil, string(salting.Codec{}.Append(nil, text, salt)))
		partitions = append(partitions, int(t.Digests.Client().Place(salted, a.partitions)))
	}
	return partitions
}

// lists returns a function that reports whether the routing of an allocation names a key.
func (t *estimate) lists(a allocation) func(key int) bool {
	listed := map[string]bool{}
	for _, r := range a.table {
		listed[string(t.Table.Key(r.key))] = true
	}
	if a.deployed != nil {
		for _, r := range slices.Concat(a.deployed.Table, salting.Table(a.deployed.Isolated)) {
			key, _ := r.Bytes() // deploy.Plan.Check has read it.
			listed[string(key)] = true
		}
	}
	return func(key int) bool { return listed[string(t.Table.Key(key))] }
}

// forSimulation returns an allocation under a naming that gives the same utilisation with the small keys as generated. A
// simulation has those, whereas the medians have drawn their loads.
func (r ranker) forSimulation(a allocation) allocation {
	if a.named == nil {
		return a
	}
	if a.fitting != nil { // Any deployed partitions suit only one naming.
		a.deployed, a.fixed = nil, nil
	}
	c, hashed := r.namings(), a
	hashed.overflow = nil
	loads := c.SmallLoads(a.partitions, func(key int) int { return int(r.Digests.PlaceKey(key, a.partitions)) })
	utilisation := func(b allocation) float64 { return c.Loads(r.namedRouting(b)).Utilisation(r.group(a)) }
	median := naming.Summary{Utilisation: naming.Range{Median: utilisation(hashed)}, Nearest: []int{a.named.index}}
	for name := range naming.Most {
		median.Nearest = append(median.Nearest, name)
	}
	name := median.Typical(func(name int) keyload.Balance {
		return keyload.Balance{Utilisation: utilisation(r.underWith(hashed, name, loads))}
	})
	return r.underWith(a, name, loads)
}

// withNames returns traffic whose large keys have the names of an allocation's naming. The keys that its routing lists keep
// their names, by which the routing finds them.
func (p *planner) withNames(t *traffic.Traffic, a allocation) *traffic.Traffic {
	if a.named == nil || t.Keys == nil {
		return t
	}
	names, lists := p.namings().Table(a.named.index), p.lists(a)
	large := p.namings().Large
	renamed := *t
	position := 0
	renamed.Keys = t.Keys.Renamed(func(dst []byte, key int) []byte {
		if position == len(large) || large[position] != key {
			return append(dst, t.Keys.Key(key)...)
		}
		position++
		if lists(key) {
			return append(dst, t.Keys.Key(key)...)
		}
		return append(dst, names.Key(position-1)...)
	})
	return &renamed
}
