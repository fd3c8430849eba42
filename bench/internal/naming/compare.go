package naming

import (
	"cmp"
	"errors"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition"
)

// A Setup is a way to route keys without state, with its consumers.
type Setup struct {
	keyload.Group     // has an owner for each slot
	Partitions    int // of the main topic; further slots belong to other topics

	// Route places the keys of a table from [Namings.WithProbes]. If the routing lists keys, Route makes that list afresh.
	Route func(naming int, keys *partition.KeyTable, probes []int) (Placer, error)
	// Generated returns the slot of a small key under its generated name.
	Generated func(key int) int
	// Unbiased saves a pass over the small keys, if they are known to spread as under a uniform hash.
	Unbiased bool
	// Keyless means that producers send no key. Route and Generated are then not called.
	Keyless bool
}

// A Placer places the keys of one table.
type Placer struct {
	// Slots returns the slots among which key i is divided equally, or none if only its records can show them. The result
	// is valid until the next call.
	Slots   func(i int) []int
	Unkeyed []float64 // as in keyload.Routing
	HotKeys int       // the number of keys that the routing splits or isolates
}

// ErrNeedsRecords means that the loads under a routing do not follow from the rates of the large keys.
var ErrNeedsRecords = errors.New("the routing can be judged only by its records")

// Hashed returns the setup of a client's own partitioner, given the digests of the generated names. Its functions panic
// as [partition.Client.Place] does.
func (n *Namings) Hashed(generated *partition.Digests, g keyload.Group) Setup {
	client, partitions := generated.Client(), len(g.Owners)
	unkeyed := n.Unhashed(client, partitions)
	return Setup{
		Group: g, Partitions: partitions, Unbiased: isUnbiased(client, partitions),
		Generated: func(key int) int { return int(generated.PlaceKey(key, partitions)) },
		Route: func(naming int, keys *partition.KeyTable, _ []int) (Placer, error) {
			slot, homes := make([]int, 1), n.Homes(naming, client, partitions)
			return Placer{Unkeyed: unkeyed, Slots: func(i int) []int {
				if i < len(homes) {
					slot[0] = int(homes[i])
				} else {
					slot[0] = int(client.Place(keys.Key(i), partitions))
				}
				return slot
			}}, nil
		},
	}
}

// The probes are small keys with new names, which show what a routing does with all small keys.
const (
	// With this many for each slot, an open slot gets none once in 160,000 cases. Its small keys then count elsewhere,
	// in that one naming.
	probesPerSlot = 12
	// manyProbes give the share of the small keys that move to within 0.3 points. They are routed only once.
	manyProbes = 1 << 15
	// probedNamings are compared to see whether the small keys' slots depend on the names of the large ones. Even on two
	// partitions, an isolated key has the same one in all of them only once in 30,000 cases.
	probedNamings = 16
)

// A Comparison is the result of [Namings.Compare].
type Comparison struct {
	Summary              // of the new setup
	Cost    keyload.Cost // see [MeanCost]

	comparer *comparer
	probes   []int     // those that each naming needs; nil if the small keys' slots are the same in all
	small    SmallKeys // under the new setup, in the first naming
	hotKeys  []int     // of the new setup, by naming
}

// Compare returns the balance of a setup over at most so many namings, and the cost of switching to it from another. It fills in the
// setups and the moves of the change. Its errors are [ErrNeedsRecords] and those of Route.
func (n *Namings) Compare(from, to Setup, change keyload.Change, most int) (*Comparison, error) {
	c := &comparer{Namings: n, setups: [2]Setup{from, to}}
	slots := max(len(from.Owners), len(to.Owners))
	few := n.probes(probesPerSlot * slots)
	varies, err := c.varies(few)
	if err != nil {
		return nil, err
	}
	// Usually one look at the small keys is enough. But an isolated key drives them from its partition in each naming.
	usual, err := c.place(0, n.probes(max(manyProbes, probesPerSlot*slots)))
	if err != nil {
		return nil, err
	}
	if err := c.useGenerated(usual, varies); err != nil {
		return nil, err
	}
	if !varies {
		few = nil
	}

	var balances []keyload.Balance
	var costs []keyload.Cost
	var hotKeys []int
	for naming := range min(most, n.Count(usual.small[1], usual.parts)) {
		p, err := c.place(naming, few)
		if err != nil {
			return nil, err
		}
		if !varies {
			p.small = usual.small
			p.moves.Small, p.moves.SmallKeys, p.moves.SmallRecords = usual.moves.Small, usual.moves.SmallKeys, usual.moves.SmallRecords
		}
		for i, r := range p.routings {
			if !r.Keyless {
				r.Small = n.Small(naming, p.small[i])
			}
		}
		change.From = keyload.Setup{Routing: p.routings[0], Group: from.Group}
		change.To = keyload.Setup{Routing: p.routings[1], Group: to.Group}
		change.Moves = p.moves
		balances = append(balances, n.Loads(p.routings[1]).Balance(to.Group))
		hotKeys = append(hotKeys, p.hotKeys)
		costs = append(costs, n.Switch(change))
	}
	cost := MeanCost(costs)
	cost.KeysMoved = cmp.Or(usual.keysMoved, cost.KeysMoved)
	return &Comparison{Summary: Summarise(balances), Cost: cost, comparer: c, probes: few, small: usual.small[1], hotKeys: hotKeys}, nil
}

// Typical is like [Summary.Typical] for the new setup, which must have keys. Its Route should now fit any list of keys to
// the small keys as generated. The errors are those of [Namings.Compare].
func (c *Comparison) Typical() (naming int, err error) {
	to := c.comparer.setups[1]
	loads := c.comparer.SmallLoads(len(to.Owners), to.Generated)
	if c.probes != nil { // The slots that the generated names isolate are open under most others.
		mean := floats.Sum(loads) / float64(max(1, len(c.small.Open)))
		for slot := range to.Partitions {
			loads[slot] = cmp.Or(loads[slot], mean)
		}
	}
	naming = c.Summary.Typical(func(naming int) keyload.Balance {
		p, failure := c.comparer.place(naming, c.probes)
		if failure != nil {
			err = failure
			return keyload.Balance{}
		}
		if c.probes == nil {
			p.small[1] = c.small
		}
		p.routings[1].Small = p.small[1].AsGenerated(loads).Shares
		b := c.comparer.Loads(p.routings[1]).Balance(to.Group)
		// A plan lists the keys of the median naming, so a naming that treats more or fewer counts as this much further
		// away. With a higher value, the simulated latency could belong to another utilisation than the median.
		const otherKeys = 0.03
		if p.hotKeys != c.hotKeys[c.Nearest[0]] {
			b.Utilisation = c.Utilisation.Median * (1 + c.Distance(b) + otherKeys)
		}
		return b
	})
	return naming, err
}

// A comparer places keys under today's setup and the new one, in that order.
type comparer struct {
	*Namings
	setups [2]Setup
	latest [2]keyload.Routing // of place, which reuses their memory
}

// A placement is what both setups do with the keys of one naming. The routings lack the loads of the small keys.
type placement struct {
	routings [2]*keyload.Routing
	small    [2]SmallKeys
	moves    keyload.Moves
	parts    int // the slots of all large keys under the new setup
	hotKeys  int // of the new setup

	keysMoved float64 // the share under the generated names, if that is more exact than the probes; otherwise 0
}

// varies reports whether the names of the large keys change the slots of the small ones.
func (c *comparer) varies(probes []int) (bool, error) {
	for _, s := range c.setups {
		var first []int
		for naming := 0; naming < probedNamings && !s.Keyless; naming++ {
			keys := c.WithProbes(naming, 0, probes)
			placer, err := s.Route(naming, keys, probes)
			if err != nil {
				return false, err
			}
			var slots []int
			for i := len(c.Large); i < keys.Len(); i++ {
				slots = append(slots, placer.Slots(i)...)
			}
			if naming > 0 && !slices.Equal(slots, first) {
				return true, nil
			}
			first = slots
		}
	}
	return false, nil
}

// place places the large keys of a naming, and some probes. The routings are valid until the next call.
func (c *comparer) place(naming int, probes []int) (p *placement, err error) {
	keys := c.Table(naming)
	if probes != nil {
		keys = c.WithProbes(naming, naming, probes)
	}
	p = new(placement)
	var placers [2]Placer
	for i, s := range c.setups {
		slots := len(s.Owners)
		p.small[i].Slots = slots
		if s.Keyless {
			p.routings[i] = keyload.Keyless(slots)
		} else if placers[i], err = s.Route(naming, keys, probes); err != nil {
			return nil, err
		} else {
			p.hotKeys = placers[1].HotKeys
			c.latest[i] = keyload.Routing{Parts: c.latest[i].Parts[:0], Unkeyed: placers[i].Unkeyed}
			p.routings[i] = &c.latest[i]
		}
	}
	var reached [2][]float64 // the probes on each slot
	for i, s := range c.setups {
		reached[i] = make([]float64, len(s.Owners))
	}
	p.moves = keyload.Moves{Large: make([]bool, len(c.Large)), Small: make([]float64, len(reached[0]))}
	for key := range keys.Len() {
		large := key < len(c.Large)
		var slots [2][]int
		for i, s := range c.setups {
			if s.Keyless {
				continue
			}
			slots[i] = placers[i].Slots(key)
			switch {
			case len(slots[i]) == 0, !large && len(slots[i]) > 1:
				return nil, ErrNeedsRecords
			case large:
				p.routings[i].Add(key, slots[i]...)
			default:
				reached[i][slots[i][0]]++
			}
		}
		moves := c.moves(slots[0], slots[1])
		if large {
			p.moves.Large[key] = moves
			p.parts += len(slots[1])
		} else if moves {
			p.moves.Small[slots[0][0]]++
			p.moves.SmallKeys += 1 / float64(len(probes))
		}
	}
	p.moves.SmallRecords = p.moves.SmallKeys
	for slot, probes := range reached[0] {
		p.moves.Small[slot] /= max(1, probes)
	}
	for i := range reached {
		for slot, probes := range reached[i] {
			if probes > 0 {
				p.small[i].Open = append(p.small[i].Open, slot)
			}
		}
	}
	return p, nil
}

// moves reports whether a key has other slots than today.
func (c *comparer) moves(today, later []int) bool {
	if from, to := c.setups[0], c.setups[1]; from.Keyless || to.Keyless {
		return !from.Keyless // Without keys today, no key has a partition to leave.
	}
	return keyload.Differs(today, later, c.setups[1].Partitions)
}

// useGenerated corrects a placement by the generated names of the small keys. They keep those names if a setup does not
// spread them as a uniform hash does. And if they outnumber the probes, they show more exactly how many keys move.
func (c *comparer) useGenerated(p *placement, varies bool) error {
	if c.Mean.Small == 0 {
		return nil
	}
	for i, s := range c.setups {
		if s.Keyless || s.Unbiased {
			continue
		}
		open := p.small[i].Open
		if varies { // The generated names have open slots of their own.
			open = nil
		}
		p.small[i].Shares = c.SmallKeysOf(len(s.Owners), open, s.Generated).Shares
	}
	biased := p.small[0].Shares != nil || p.small[1].Shares != nil
	if biased && varies {
		return ErrNeedsRecords
	}
	from, to := c.setups[0], c.setups[1]
	moreExact := c.Keys > manyProbes && p.moves.SmallKeys > 0
	if from.Keyless || to.Keyless || varies || !biased && !moreExact {
		return nil
	}
	before, after := make([]int, 1), make([]int, 1)
	today := func(key int) []int {
		before[0] = from.Generated(key)
		return before
	}
	generated := c.Traffic.Moves(today, len(from.Owners), func(key int) bool {
		after[0] = to.Generated(key)
		return c.moves(today(key), after)
	})
	if moreExact {
		p.keysMoved = c.KeysMoved(generated)
	}
	if biased {
		p.moves = generated
	}
	return nil
}
