package keysets

import (
	"cmp"
	"errors"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A probe is a test key: a small key with a new name and no records, which is routed only to see where the router sends it. A
// sample of probes shows what a router does with all small keys. A slot is called open if small keys can reach it, which they
// cannot if it is isolated for a hot key, for example.
const (
	// probesPerSlot is the number of probes for each slot. With this many, an open slot gets no probe once in 160,000 cases.
	// Its load from small keys then goes to the other slots, in that one key set.
	probesPerSlot = 12
	// manyProbes is the size of the sample that is routed only once. It gives the share of the small keys that move to within
	// 0.3 percentage points.
	manyProbes = 1 << 15
	// probedKeySets is the number of key sets that are compared, to see whether the slots of the small keys depend on the
	// names of the large ones. Even with two partitions, an isolated key has the same one in all of them only once in 30,000
	// cases.
	probedKeySets = 16
)

// probed returns the index of the small key that probe i is a renamed copy of. Each key is used about in proportion to its
// load.
func (n *Sets) probed(i int) int {
	const stride = 20_249 // A prime near the golden section of manyProbes spreads any few neighbours over all sizes.
	keys := n.sizes().probes
	return keys[i%len(keys)*stride%len(keys)]
}

func (n *Sets) appendProbe(dst []byte, i int) []byte {
	return n.appendName(dst, n.probed(i), 0, len(n.Large)+i)
}

// Probe returns the serialised key of probe i, which is the same in all key sets. The package comment explains probes.
func (n *Sets) Probe(i int) []byte {
	if i < manyProbes {
		return n.probes().Key(i)
	}
	return n.appendProbe(nil, i)
}

// fewProbes returns the range of probes to route for one key set, if [Setup.Varies] is set. Each key set uses other probes, so
// that their sampling errors average out.
func fewProbes(keySet, slots int) (first, count int) {
	count = probesPerSlot * slots
	return int(number(keySet, 0)) % max(1, manyProbes-count), count
}

// A Builder builds a router for the key set m. The table keys has the large keys of that key set, which may be followed by
// probes. keyOf converts an index in that table to the index of the original key.
type Builder func(m Set, keys *keytable.Table, keyOf func(i int) int) (Placer, error)

// A Placer places the keys of one table.
type Placer struct {
	// Slots returns the slots among which key i is divided equally, or none if only its records can show them. The result
	// is valid until the next call.
	Slots   func(i int) []int
	Unkeyed []float64 // as in keyload.Routing
	HotKeys int       // as in Routing
}

// ErrNeedsRecords means that the loads under a routing do not follow from the rates of the large keys.
var ErrNeedsRecords = errors.New("the routing can be judged only by its records")

// Probed completes the setup of any router without state, by routing probes to see where it sends the small keys. slots is the
// router's number of slots. Probed sets s.Route and s.Varies. Its errors, and those of Route, are [ErrNeedsRecords] and those
// of build.
func (n *Sets) Probed(s Setup, slots int, build Builder) (Setup, error) {
	_, usual, err := n.place(build, Set{}, 0, max(manyProbes, probesPerSlot*slots))
	// Usually one look at the small keys is enough. But an isolated key drives them from its partition in each key set.
	for i := 1; i < probedKeySets && err == nil && usual != nil && !s.Varies; i++ {
		var probes []int
		_, probes, err = n.place(build, Set{Index: i}, 0, probesPerSlot*slots)
		s.Varies = !slices.Equal(probes, usual[:len(probes)])
	}
	if err != nil {
		return s, err
	}
	small, open := n.newSmallKeys(slots, s.Generated), distinct(usual, slots)
	if s.Varies {
		open = small.reached() // The generated names have open slots of their own.
		shares, _ := small.generated()
		for slot := range s.Partitions { // The slots that those names isolate are open under most others.
			shares[slot] = cmp.Or(shares[slot], 1/float64(len(open)))
		}
	}
	small.biased = !small.looksRandom(open)
	s.biased = small.biased
	if s.biased && s.Varies {
		return s, ErrNeedsRecords
	} else if s.biased {
		open = small.reached()
	}
	s.Route = func(m Set) (Routing, error) {
		var first, count int
		if s.Varies {
			first, count = fewProbes(m.Index, slots)
		}
		r, probes, err := n.place(build, m, first, count)
		switch {
		case err != nil:
			return Routing{}, err
		case s.Varies:
			r.Small = small.under(m, distinct(probes, slots))
		default:
			r.Small, probes = small.under(m, open), usual
		}
		r.Probe = func(i int) int { return probes[i-first] }
		return r, nil
	}
	return s, nil
}

// place returns the routing of the large keys under a key set, and the slots of some probes. Those are nil without small keys.
func (n *Sets) place(build Builder, m Set, first, count int) (r Routing, probes []int, _ error) {
	keys, large := n.Table(m.Index), len(n.Large)
	if count > 0 && n.Mean.Small > 0 {
		keys = tableOf(large+count, func(dst []byte, i int) []byte {
			if i < large {
				return append(dst, n.Table(m.Index).Key(i)...)
			}
			return append(dst, n.Probe(first+i-large)...)
		})
	}
	placer, err := build(m, keys, func(i int) int {
		if i < large {
			return n.Large[i]
		}
		return n.probed(first + i - large)
	})
	if err != nil {
		return r, nil, err
	}
	r = Routing{Routing: &keyload.Routing{Parts: make([]keyload.Part, 0, large), Unkeyed: placer.Unkeyed}, HotKeys: placer.HotKeys}
	for i := range keys.Len() {
		switch slots := placer.Slots(i); {
		case len(slots) == 0, i >= large && len(slots) > 1:
			return r, nil, ErrNeedsRecords
		case i < large:
			r.Add(i, slots...)
		default:
			probes = append(probes, slots[0])
		}
	}
	return r, probes, nil
}

// distinct returns those of so many slots that a list has, in ascending order.
func distinct(list []int, slots int) []int {
	listed := make([]bool, slots)
	for _, slot := range list {
		listed[slot] = true
	}
	return slices.DeleteFunc(keyload.EachAlone(slots).Owners, func(slot int) bool { return !listed[slot] })
}
