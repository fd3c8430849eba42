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

// This file keeps a plan for generated keys from depending on where those keys happen to hash. For example, the keys user-0 to
// user-49 can load the busiest consumer to 60%, although half of all other sets of 50 keys load it to over 97%. The real keys
// are unknown, so a plan must state the median.
//
// The planner therefore repeats the placement for many key sets. A key set is one random renaming of the generated keys, and
// comes from package keysets. An allocation then keeps the key set that gives the median utilisation, so that all of its
// figures and charts describe one and the same placement.

// A keySetPlacement says where an allocation sends the keys after they have been renamed as in one key set. Only the large keys
// are placed one by one.
type keySetPlacement struct {
	keysets.Set
	positions  map[int]int // of the large keys, by key
	partitions [][]int     // of the large keys, by position
	small      []float64   // by partition, its share of the small keys' load

	// byPartition returns the same allocation under another key set: the one that gives the median load of the busiest
	// partition, and not that of the busiest consumer. It may be nil.
	byPartition func() allocation
}

// A keySetCache holds the key sets of an estimate, and the results for them. The search tries many consumer groups on the same
// routing, and would otherwise place all key sets again for each group.
type keySetCache struct {
	*keysets.Sets
	layout  layoutID               // the one that was studied last
	studies map[int]*keysets.Study // of that layout, by their largest number of key sets
	medians map[medianID]keysets.Summary
}

// A layoutID identifies how an allocation routes keys to partitions, whatever its key set and its consumer group.
type layoutID struct {
	partitions        int
	isolates, keyless bool
	routes            string // the table, if that is the same for all key sets
	deployed          *deploy.Plan
	fit               Fit
	fitted            Choice
}

// A medianID identifies a routing together with a consumer group, which is all that a median over key sets depends on.
type medianID struct {
	layoutID
	owners  string
	threads int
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
	c := &keySetCache{Sets: keysets.New(t.traffic, t.traffic.Table, t.traffic.Encoding, t.isGenerated),
		medians: map[medianID]keysets.Summary{}}
	c.Limit = t.maxKeySets
	return c
}

// dependsOnKeySet reports whether the loads of an allocation depend on where generated keys happen to hash, and so need a
// median over key sets. Pools of tenants are an exception. They are sized for the keys under their original names, so only
// their chance of overload covers other hashes.
func (t *estimate) dependsOnKeySet(a allocation) bool {
	return t.traffic.Origin.HasGeneratedKeys() && a.partitions > 0 && !a.keyless && !a.hasPools() && len(t.traffic.Top) > 0 &&
		t.keySets().Accepted(a.partitions)
}

// typical returns the allocation under the key set that gives its median utilisation. Any key set that the allocation already
// has is ignored. If its loads do not depend on the key set, the result has none.
func (m model) typical(a allocation) allocation {
	if !m.dependsOnKeySet(a) {
		a.keySet = nil
		return a
	}
	return m.typicalFor(a, m.rankedBy(a))
}

// rankedBy returns the consumer group whose utilisation decides which key set is the median for an allocation. That group has
// threads only if keys are salted. Otherwise the largest key gives its thread the same load in every key set, so the same key
// set is the median for any number of threads.
func (m model) rankedBy(a allocation) keyload.Group {
	g := m.owners(a).group()
	if a.fitting != nil && a.fitting.choice == Salted {
		g.Threads = a.threads
	}
	return g
}

// group returns a group whose utilisation is the rate of the busiest owner.
func (o owners) group() keyload.Group { return keyload.Group{Owners: o, Threads: 1, Rate: 1} }

// typicalFor is like typical, but takes the median for the given group. The loads of the allocation must depend on the key set.
func (t *estimate) typicalFor(a allocation, g keyload.Group) allocation {
	median := func(g keyload.Group) allocation {
		return t.underKeySet(a, keysets.Set{Index: t.medians(a, g).Nearest[0]})
	}
	typical := median(g)
	typical.keySet.byPartition = sync.OnceValue(func() allocation { return median(keyload.EachAlone(a.partitions)) })
	return typical
}

// forPartitions returns the allocation under the key set that gives the median load of its busiest partition. An allocation
// without a key set stays as it is.
func (a allocation) forPartitions() allocation {
	if a.keySet == nil || a.keySet.byPartition == nil {
		return a
	}
	b := a.keySet.byPartition()
	a.keySet, a.table, a.isolation, a.hashed = b.keySet, b.table, b.isolation, b.hashed
	return a
}

// medians returns the balance of an allocation with a group, summarised over all key sets. It caches the result.
func (t *estimate) medians(a allocation, g keyload.Group) keysets.Summary {
	c, id := t.keySets(), medianID{a.layoutID(), owners(g.Owners).id(), g.Threads}
	if _, known := c.medians[id]; !known {
		c.medians[id] = keysets.Summarise(t.study(a, keysets.Most).Balances(g))
	}
	return c.medians[id]
}

// study returns the routing of an allocation for each key set, up to the given number of key sets. It caches the results for
// the latest layout only.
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

// setup describes an allocation to package keysets, without any overflow router. That router either leaves the loads as they
// are or levels them, so the key set that is the median for plain hashing is also the median for overflow.
func (t *estimate) setup(a allocation) keysets.Setup {
	if a.keyless {
		return keysets.Keyless(a.partitions)
	}
	c := t.keySets()
	s := c.Hashed(t.traffic.Digests, a.partitions)
	if a.table == nil && a.fixed == nil && a.fitting == nil && a.isolation == nil {
		return s
	}
	a.keySet = nil
	s.Fitted = a.fitting != nil
	s.Varies = s.Fitted && a.fitting.choice == Isolated
	s.Generated = func(key int) int { return a.home(t.traffic.Digests, key)[0] }
	s.Route = func(m keysets.Set) (keysets.Routing, error) {
		b := t.underKeySet(a, m)
		var isolated int // The largest key gives all such tables one utilisation, so their lengths select the typical one.
		if b.isolates() {
			isolated = len(b.table)
		}
		return keysets.Routing{Routing: t.keySetRouting(b), HotKeys: isolated, Probe: func(i int) int {
			return b.isolation.avoidName(c.Probe(i), int(t.traffic.Digests.Client().Place(c.Probe(i), a.partitions)))
		}}, nil
	}
	return s
}

// keySetRouting returns the routing of an allocation under its key set, which must not be nil.
func (t *estimate) keySetRouting(a allocation) *keyload.Routing {
	parts := 0
	for _, partitions := range a.keySet.partitions {
		parts += len(partitions)
	}
	r := &keyload.Routing{Parts: make([]keyload.Part, 0, parts), Small: a.keySet.small, Unkeyed: t.unkeyed(a)}
	for position, partitions := range a.keySet.partitions {
		r.Add(position, partitions...)
	}
	return r
}

// unkeyed returns keyload.Routing.Unkeyed for an allocation.
func (t *estimate) unkeyed(a allocation) []float64 {
	if t.traffic.Null >= 0 {
		return keyload.Even(a.partitions, a.home(t.traffic.Digests, t.traffic.Null))
	}
	return keyload.Even(a.partitions, a.hashed)
}

// underKeySet returns the allocation with its generated keys renamed as in one key set. A table that was fitted to the loads is
// made again, as it would be if real keys hashed like these.
func (t *estimate) underKeySet(a allocation, m keysets.Set) allocation {
	c := t.keySets()
	names, homes := c.Table(m.Index), c.Homes(m.Index, t.traffic.Digests.Client(), a.partitions)
	routes := slices.Clone(a.table)
	if a.fitting != nil {
		hashed := t.underKeySet(keyHash(a.partitions), m)
		routes = t.routes(*a.fitting, c.PeaksUnder(m), t.traffic.Top, hashed)
		a.isolation, a.hashed = nil, hashed.hashed
		if a.fitting.choice == Isolated && routes != nil {
			var own []int
			for _, r := range routes {
				own = append(own, r.partitions...)
			}
			a.reserve(t.traffic.Table, own)
		}
	}
	if a.deployed == nil {
		a.table = routes
	}

	small := c.Small(m, t.traffic.Digests, a.partitions, a.hashed)
	a.keySet = &keySetPlacement{Set: m, positions: c.Positions, partitions: make([][]int, len(homes)), small: small}
	lists := t.lists(a)
	for position, key := range c.Large {
		p := a.isolation.avoidName(names.Key(position), int(homes[position]))
		a.keySet.partitions[position] = partitionNumbers[p : p+1]
		if a.fixed != nil && a.fitting == nil && (!t.isGenerated(key) || lists(key)) {
			a.keySet.partitions[position] = a.fixed[key]
		}
	}
	for _, r := range routes {
		if position, large := c.Positions[r.key]; large { // The estimate may have left out a listed key.
			a.keySet.partitions[position] = r.partitions
		}
	}
	return a
}

// lists returns a function that reports whether the routing of an allocation names a key.
func (t *estimate) lists(a allocation) func(key int) bool {
	listed := routedKeys(cmp.Or(a.deployed, new(deploy.Plan)))
	for _, r := range a.table {
		listed[string(t.traffic.Table.Key(r.key))] = true
	}
	return func(key int) bool { return listed[string(t.traffic.Table.Key(key))] }
}

// forSimulation returns the allocation under a key set for which a simulation shows the median utilisation. That need not be
// the key set of typical. The medians draw the load of the small keys at random, whereas a simulation sends those keys under
// their original names, so the large keys need names that suit those.
func (m model) forSimulation(a allocation) allocation {
	if a.keySet == nil {
		return a
	}
	if a.fitting != nil { // The partitions of a deployed table suit only the key set for which it was made.
		a.deployed, a.fixed = nil, nil
	}
	g := m.rankedBy(a)
	set, _ := m.keySets().Typical(m.setup(a), g, m.medians(a, g)) // That setup returns no error.
	return m.underKeySet(a, set)
}

// withKeySet returns some traffic with its large keys renamed as in the key set of an allocation. The keys that the allocation's
// routing lists keep their names, because the routing finds them by name.
func (t *estimate) withKeySet(sent *traffic.Traffic, a allocation) *traffic.Traffic {
	if a.keySet == nil || sent.Keys == nil {
		return sent
	}
	renamed := *sent
	renamed.Keys = t.keySets().Renamed(sent.Keys, keysets.Set{Index: a.keySet.Index, AsGenerated: true}, a.partitions, t.lists(a))
	return &renamed
}
