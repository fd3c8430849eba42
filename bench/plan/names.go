package plan

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/deploy"
)

// This file gives invented keys the names of package keysets. The keys user-0 to user-49 can load the busiest consumer to
// 60%, where half of all other names give over 97%. The real keys have other names, so a plan must state that median.
// An allocation therefore takes the key set that has the median, and all its figures and charts are for that key set.

// A named holds where an allocation has the keys under one key set.
type named struct {
	keysets.Set
	positions  map[int]int // of the large keys, by key
	partitions [][]int     // of the large keys, by position
	small      []float64   // by partition, its share of the small keys' load

	// byPartition returns the allocation under the key set in which the busiest partition, and not the busiest consumer,
	// has its median. It may be nil.
	byPartition func() allocation
}

// keySetCache holds what the search would otherwise calculate again for each group of a layout.
type keySetCache struct {
	*keysets.Sets
	layout  layoutID               // the latest
	studies map[int]*keysets.Study // of that layout, by their limit
	medians map[medianID]keysets.Summary
}

// A layoutID identifies the routing of an allocation, apart from the names of the keys and from its group.
type layoutID struct {
	partitions        int
	isolates, keyless bool
	routes            string // as far as they do not depend on the key set
	deployed          *deploy.Plan
	fit               Fit
	fitted            Choice
}

type medianID struct {
	layoutID
	owners, threads int // the size of the group
}

func (a allocation) layoutID() layoutID {
	if a.fitting != nil {
		return layoutID{partitions: a.partitions, fit: a.fitting.Fit, fitted: a.fitting.choice}
	}
	return layoutID{
		partitions: a.partitions, isolates: a.isolation != nil, keyless: a.keyless, routes: fmt.Sprint(a.table), deployed: a.deployed,
	}
}

func (t *estimate) newKeySetCache() *keySetCache {
	c := &keySetCache{Sets: keysets.New(t.Traffic, t.Table, t.Encoding, t.isInvented), medians: map[medianID]keysets.Summary{}}
	c.Limit = t.maxKeySets
	return c
}

// dependsOnLuck reports whether invented names decide the loads of an allocation. Pools of tenants are sized for the
// generated names and keep those, so only their risk covers other names.
func (t *estimate) dependsOnLuck(a allocation) bool {
	return t.Origin.InventsKeys() && a.partitions > 0 && !a.keyless && !a.hasPools() && len(t.Top) > 0 &&
		t.keySets().Accepted(a.partitions)
}

// typical returns an allocation under the key set in which its utilisation has its median. The result does not depend on the
// key set that the allocation has had.
func (r ranker) typical(a allocation) allocation {
	if !r.dependsOnLuck(a) {
		a.named = nil
		return a
	}
	return r.typicalFor(a, r.rankedBy(a))
}

// rankedBy returns the group by which the key sets of an allocation are ranked. Unless keys are split, the largest key gives its
// thread the same load under every key set, so one median serves all numbers of threads.
func (r ranker) rankedBy(a allocation) keyload.Group {
	g := r.owners(a).group()
	if a.fitting != nil && a.fitting.choice == Salted {
		g.Threads = a.threads
	}
	return g
}

// group returns a group whose utilisation is the rate of the busiest owner.
func (o owners) group() keyload.Group { return keyload.Group{Owners: o, Threads: 1, Rate: 1} }

// typicalFor is like typical for the given group. The allocation must depend on luck.
func (t *estimate) typicalFor(a allocation, g keyload.Group) allocation {
	median := func(g keyload.Group) allocation { return t.under(a, keysets.Set{Index: t.medians(a, g).Nearest[0]}) }
	typical := median(g)
	typical.named.byPartition = sync.OnceValue(func() allocation { return median(keyload.EachAlone(a.partitions)) })
	return typical
}

// forPartitions returns the allocation under the key set that is typical of its busiest partition.
func (a allocation) forPartitions() allocation {
	if a.named == nil || a.named.byPartition == nil {
		return a
	}
	b := a.named.byPartition()
	a.named, a.table, a.isolation, a.hashed = b.named, b.table, b.isolation, b.hashed
	return a
}

// medians returns the balance of an allocation with a group.
func (t *estimate) medians(a allocation, g keyload.Group) keysets.Summary {
	c, id := t.keySets(), medianID{a.layoutID(), slices.Max(g.Owners), g.Threads}
	if _, known := c.medians[id]; !known {
		c.medians[id] = keysets.Summarise(t.study(a, keysets.Most).Balances(g))
	}
	return c.medians[id]
}

// study returns the routings of an allocation under at most so many key sets.
func (t *estimate) study(a allocation, most int) *keysets.Study {
	c, id := t.keySets(), a.layoutID()
	if id != c.layout {
		c.layout, c.studies = id, map[int]*keysets.Study{}
	}
	if c.studies[most] == nil {
		c.studies[most], _ = c.Study(t.setup(a), most) // That setup returns no error.
	}
	return c.studies[most]
}

// setup returns an allocation as package keysets takes it, before any overflow. That router leaves a topic as it is or levels
// it, so it has its median where plain hashing does.
func (t *estimate) setup(a allocation) keysets.Setup {
	if a.keyless {
		return keysets.Keyless(a.partitions)
	}
	c := t.keySets()
	s := c.Hashed(t.Digests, a.partitions)
	if a.table == nil && a.fixed == nil && a.fitting == nil && a.isolation == nil {
		return s
	}
	a.named = nil
	s.Fitted = a.fitting != nil
	s.Varies = s.Fitted && a.fitting.choice == Isolated
	s.Generated = func(key int) int { return a.home(t.Digests, key)[0] }
	s.Route = func(m keysets.Set) (keysets.Routing, error) {
		b := t.under(a, m)
		var isolated int // The largest key gives all such tables one utilisation, so their lengths select the typical one.
		if b.isolates() {
			isolated = len(b.table)
		}
		return keysets.Routing{Routing: t.namedRouting(b), HotKeys: isolated, Probe: func(i int) int {
			return b.isolation.avoidName(c.Probe(i), int(t.Digests.Client().Place(c.Probe(i), a.partitions)))
		}}, nil
	}
	return s
}

// namedRouting returns the routing of an allocation that has a key set.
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

// under returns an allocation under one key set. A fitted table is made afresh, as it would be for real keys with those names.
func (t *estimate) under(a allocation, m keysets.Set) allocation {
	c := t.keySets()
	names, homes := c.Table(m.Index), c.Homes(m.Index, t.Digests.Client(), a.partitions)
	routes := slices.Clone(a.table)
	if a.fitting != nil {
		hashed := t.under(keyHash(a.partitions), m)
		routes = t.routes(*a.fitting, c.PeaksUnder(m), t.Top, hashed)
		a.isolation, a.hashed = nil, hashed.hashed
		if a.fitting.choice == Isolated && routes != nil {
			var own []int
			for _, r := range routes {
				own = append(own, r.partitions...)
			}
			a.reserve(t.Table, own)
		}
	}
	if a.deployed == nil {
		a.table = routes
	}

	small := c.Small(m, t.Digests, a.partitions, a.hashed)
	a.named = &named{Set: m, positions: c.Positions, partitions: make([][]int, len(homes)), small: small}
	lists := t.lists(a)
	for position, key := range c.Large {
		p := a.isolation.avoidName(names.Key(position), int(homes[position]))
		a.named.partitions[position] = partitionNumbers[p : p+1]
		if a.fixed != nil && a.fitting == nil && (!t.isInvented(key) || lists(key)) {
			a.named.partitions[position] = a.fixed[key]
		}
	}
	for _, r := range routes {
		if position, large := c.Positions[r.key]; large { // The estimate may have left out a listed key.
			a.named.partitions[position] = r.partitions
		}
	}
	return a
}

// lists returns a function that reports whether the routing of an allocation names a key.
func (t *estimate) lists(a allocation) func(key int) bool {
	listed := routedKeys(cmp.Or(a.deployed, new(deploy.Plan)))
	for _, r := range a.table {
		listed[string(t.Table.Key(r.key))] = true
	}
	return func(key int) bool { return listed[string(t.Table.Key(key))] }
}

// forSimulation returns an allocation under a key set that gives the same utilisation with the small keys as generated. A
// simulation has those, whereas the medians have drawn their loads.
func (r ranker) forSimulation(a allocation) allocation {
	if a.named == nil {
		return a
	}
	if a.fitting != nil { // Any deployed partitions suit only one key set.
		a.deployed, a.fixed = nil, nil
	}
	g := r.rankedBy(a)
	m, _ := r.keySets().Typical(r.setup(a), g, r.medians(a, g)) // That setup returns no error.
	return r.under(a, m)
}

// withNames returns traffic whose large keys have the names of an allocation's key set. The keys that its routing lists keep
// their names, by which the routing finds them.
func (p *planner) withNames(t *traffic.Traffic, a allocation) *traffic.Traffic {
	if a.named == nil || t.Keys == nil {
		return t
	}
	renamed := *t
	renamed.Keys = p.keySets().Renamed(t.Keys, keysets.Set{Index: a.named.Index, AsGenerated: true}, a.partitions, p.lists(a))
	return &renamed
}
