package keysets

import (
	"cmp"
	"math"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A Set identifies one key set.
type Set struct {
	Index int // below [Most]
	// AsGenerated means that the small keys keep their generated names, as a simulation needs. Otherwise their loads are drawn
	// at random.
	AsGenerated bool
}

// A Setup is a way to route keys without state. Start from [Sets.Hashed], [Sets.Probed] or [Keyless].
type Setup struct {
	Partitions int // of the main topic; further slots belong to other topics
	// Route returns the routing under a key set. If the routing lists keys, Route makes that list afresh.
	Route func(Set) (Routing, error)
	// Generated returns the slot of a small key under its generated name.
	Generated func(key int) int

	Fitted bool // the list is made for the loads under each key set, and so evens out most differences between them
	Varies bool // the names of the large keys change the slots of the small ones, as those of isolated keys do
	biased bool // the small keys do not spread as under a uniform hash, and so keep their names
}

// A Routing says where the keys go under one key set.
type Routing struct {
	*keyload.Routing
	Probe   func(i int) (slot int) // of the key [Sets.Probe] with that index
	HotKeys int                    // the number of keys that are split or isolated, if that differs among the key sets
}

// Keyless returns the setup of producers that send no key.
func Keyless(slots int) Setup {
	r := Routing{Routing: keyload.Keyless(slots)}
	return Setup{Partitions: slots, Route: func(Set) (Routing, error) { return r, nil }}
}

// Hashed returns the setup of a client's own partitioner, given the digests of the generated names. Hashed and the functions
// of the setup panic as [partition.Client.Place] does.
func (n *Sets) Hashed(generated *keytable.Digests, partitions int) Setup {
	client, small := generated.Client(), n.smallKeysOn(generated, partitions)
	unkeyed, all := n.Unhashed(client, partitions), keyload.EachAlone(partitions).Owners
	probe := func(i int) int { return int(client.Place(n.Probe(i), partitions)) }
	return Setup{Partitions: partitions, Generated: small.slotOf, biased: small.biased, Route: func(m Set) (Routing, error) {
		r := &keyload.Routing{Parts: make([]keyload.Part, len(n.Large)), Small: small.under(m, all), Unkeyed: unkeyed}
		for position, home := range n.Homes(m.Index, client, partitions) {
			r.Parts[position] = keyload.Part{Position: position, Slot: int(home), Share: 1}
		}
		return Routing{Routing: r, Probe: probe}, nil
	}}
}

// PeaksUnder returns the largest keys under a key set, by which a strategy makes its list.
func (n *Sets) PeaksUnder(m Set) *traffic.Peaks {
	largest := *n.Traffic
	largest.Top = n.Top[:min(len(n.Top), keyload.LargeKeys)]
	names := n.Table(m.Index)
	p := largest.Peaks(func(key int) []byte { return names.Key(n.Positions[key]) }, func(partitions int) *keyload.Routing {
		r, _ := n.Hashed(n.Digests, partitions).Route(m) // Plain hashing returns no error.
		return r.Routing
	})
	p.Worst = nil // The small keys have no names by which their records could be placed.
	return p
}

// A Study holds the routings of a setup under the first key sets. It is safe for concurrent use.
type Study struct {
	keySets  *Sets
	setup    Setup
	routings []Routing // by key set

	assignments keyload.Assignments // nil unless the study is crossed
}

// Study routes the keys under as many key sets as a setup needs, up to a limit. Its errors and panics are those of
// Setup.Route; see [IgnoreRefusal].
func (n *Sets) Study(setup Setup, most int) (*Study, error) {
	s := &Study{keySets: n, setup: setup}
	for i := 0; i < most; i++ {
		r, err := setup.Route(Set{Index: i})
		if err != nil {
			return nil, err
		}
		if i == 0 {
			most = min(most, n.count(setup, r))
		}
		s.routings = append(s.routings, r)
	}
	return s, nil
}

// StudyHashed returns the study of [Sets.Hashed], and panics as that does.
func (n *Sets) StudyHashed(generated *keytable.Digests, partitions, most int) *Study {
	s, _ := n.Study(n.Hashed(generated, partitions), most) // Plain hashing returns no error.
	return s
}

// Accepted reports whether the client can place other names, for a caller that must know before any study.
func (n *Sets) Accepted(partitions int) bool {
	defer IgnoreRefusal()
	return !n.Digests.Client().IsFunc() || n.Homes(0, n.Digests.Client(), partitions) != nil
}

// count returns the number of key sets for a setup, given one of its routings. The number is odd.
func (n *Sets) count(s Setup, r Routing) int {
	// This many additions allow all key sets for up to about 1,500 partitions of many keys.
	const budget = 2_000_000
	slots := len(r.Unkeyed)
	work := len(r.Parts) + slots + len(n.luckOn(slots).lumps)
	if s.Varies { // Each key set needs probes, and a router takes a few additions to place one.
		const placing = 4
		work += placing * probesPerSlot * slots
	}
	// deviation is the standard deviation of a slot's load between key sets, as a share of its mean load. With
	// (deviation/tolerated)² key sets, the median has a standard error of about a quarter of a percent.
	const tolerated = 0.003
	deviation := math.Hypot(n.deviations(slots))
	count := min(budget/work, int(min(math.Pow(deviation/tolerated, 2), Most)))
	if s.Fitted || count < fewest {
		count = fewest
	}
	return min(count, cmp.Or(n.Limit, Most)) | 1
}

// Routing returns the routing under one of the key sets.
func (s *Study) Routing(keySet int) *keyload.Routing { return s.routings[keySet].Routing }

// Balances returns the balance of a group under each key set.
func (s *Study) Balances(g keyload.Group) []keyload.Balance {
	balances := make([]keyload.Balance, len(s.routings))
	for i, r := range s.routings {
		balances[i] = s.keySets.Balance(r.Routing, s.GroupIn(i, g))
		balances[i].HotKeys = r.HotKeys
	}
	return balances
}

// Utilisations is like [Study.Balances] for that one figure.
func (s *Study) Utilisations(g keyload.Group) []float64 {
	utilisations := make([]float64, len(s.routings))
	for i, r := range s.routings {
		utilisations[i] = s.keySets.InWindows(r.Routing, s.GroupIn(i, g))
	}
	return utilisations
}

// Delay returns the medians of the delayed keys and of their utilisation, among the keys in others. It counts
// no tenants, because those need a name for every key.
func (s *Study) Delay(others keyload.Others, g keyload.Group) metrics.Delay {
	var shares, utilisations []float64
	for i, r := range s.routings {
		d := others.Delay(keyload.Setup{Routing: r.Routing, Group: s.GroupIn(i, g)})
		if d.DelayedKeyShare == nil { // No key set has any other keys.
			return metrics.Delay{}
		}
		shares = append(shares, *d.DelayedKeyShare)
		utilisations = append(utilisations, *d.OtherUtilisation)
		if r.Keyless { // All key sets are alike, and each takes a pass over the keys.
			break
		}
	}
	return metrics.Delay{DelayedKeyShare: new(RangeOf(shares).Median), OtherUtilisation: new(RangeOf(utilisations).Median)}
}

// TypicalHashing returns the routing of the client's own partitioner under the names that its simulation has, with a slot for
// every key. It panics as [partition.Client.Place] does.
func (n *Sets) TypicalHashing(g keyload.Group) *keyload.Routing {
	client, partitions := n.Digests.Client(), len(g.Owners)
	if large, _ := n.Matter(partitions); !large || !n.Accepted(partitions) {
		return n.Hashing(partitions)
	}
	summary := Summarise(n.StudyHashed(n.Digests, partitions, Most).Balances(g))
	typical, _ := n.Typical(n.Hashed(n.Digests, partitions), g, summary) // Plain hashing returns no error.
	homes := n.Homes(typical.Index, client, partitions)
	return n.HashingBy(client, partitions, func(key int) partition.Placement {
		if position, large := n.Positions[key]; large {
			return homes[position]
		}
		return n.Digests.PlaceKey(key, partitions)
	})
}

// Sample selects up to most key sets for a router with state, whose loads can be found only by routing all records of each key
// set. It returns an odd number of them. s must be a study of plain hashing.
//
// Most routers start from the client's partitioner, so a key set that is bad for hashing tends to be bad for them too. The
// sample is therefore stratified: it takes key sets at equal steps of their ranking in s. Its median is far nearer to the true
// one than that of randomly chosen key sets.
func (s *Study) Sample(g keyload.Group, most int) []Set {
	const step = 11 // the fewest key sets for which one stands; it matters only under Sets.Limit
	utilisations := s.Utilisations(g)
	ranking := make([]int, len(utilisations))
	floats.ArgsortStable(utilisations, ranking)
	_, smallMatter := s.keySets.Matter(len(g.Owners))
	sample := make([]Set, min(most, (len(ranking)+step-1)/step)|1)
	for i := range sample {
		sample[i] = Set{Index: ranking[(2*i+1)*len(ranking)/(2*len(sample))], AsGenerated: s.setup.biased || !smallMatter}
	}
	return sample
}

// Typical returns a key set for a simulation, given the summary of a setup with a group. With the small keys as generated,
// that key set comes nearest to the median utilisation. The errors are those of [Sets.Study].
func (n *Sets) Typical(setup Setup, g keyload.Group, s Summary) (best Set, err error) {
	// near is about the noise of a simulation, so a nearer key set would not change its figures.
	const near = 0.005
	// This many tries reach about 2.5 standard deviations of the variation that the names of the large keys cause, to make up
	// for the fixed names of the small ones. A fitted list evens that variation out, so further tries would take long and gain
	// little.
	tries := 200
	if setup.Fitted {
		tries = 40
	}
	median, err := setup.Route(Set{Index: s.Nearest[0]})
	if err != nil {
		return best, err
	}
	nearest := math.Inf(1)
	for _, index := range s.Nearest[:min(tries, len(s.Nearest))] {
		m := Set{Index: index, AsGenerated: true}
		r, err := setup.Route(m)
		if err != nil {
			return m, err
		}
		distance := s.distance(n.InWindows(r.Routing, g))
		// A plan lists the keys of the median key set, so a key set that treats more or fewer counts as this much further
		// away. With a higher value, the simulated latency could belong to another utilisation than the median.
		const otherKeys = 0.03
		if r.HotKeys != median.HotKeys {
			distance += otherKeys
		}
		if distance < nearest {
			best, nearest = m, distance
		}
		if nearest <= near {
			break
		}
	}
	return best, nil
}

// TypicalFor returns the key set that gives a group its median utilisation under other rates of the same keys, such as those of
// [keyload.Traffic.WithKeyTimes].
func (s *Study) TypicalFor(t *keyload.Traffic, g keyload.Group) Set {
	utilisations, ranking := make([]float64, len(s.routings)), make([]int, len(s.routings))
	for i, r := range s.routings {
		setup := keyload.Setup{Routing: r.Routing, Group: g}
		for _, w := range t.Windows {
			utilisations[i] = max(utilisations[i], setup.UtilisationIn(w))
		}
	}
	floats.ArgsortStable(utilisations, ranking)
	return Set{Index: ranking[len(ranking)/2]}
}
