package keysets

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/partition/keytable"
)

// smallKeys says how a routing places the small keys.
type smallKeys struct {
	*Sets
	slots  int
	slotOf func(key int) int // under the generated names
	// generated returns each slot's share of their load, and its number of keys. The first call takes a pass over the keys.
	generated func() (shares []float64, keys []int64)
	// biased means that they do not spread as under a uniform hash, as with a hash of the last digit. They then keep their names.
	biased bool
}

func (n *Sets) newSmallKeys(slots int, slotOf func(key int) int) *smallKeys {
	return &smallKeys{Sets: n, slots: slots, slotOf: slotOf, generated: sync.OnceValues(func() ([]float64, []int64) {
		shares, keys := make([]float64, slots), make([]int64, slots)
		for key := range n.Traffic.Small() {
			slot := slotOf(key)
			keys[slot]++
			shares[slot] += n.Rate(key) / cmp.Or(n.Mean.Small, 1)
		}
		return shares, keys
	})}
}

// smallKeysOn returns what a client's own partitioner does with the small keys.
func (n *Sets) smallKeysOn(generated *keytable.Digests, partitions int) *smallKeys {
	client := generated.Client()
	id := [2]any{client, partitions}
	if known, found := n.small.Load(id); found {
		return known.(*smallKeys)
	}
	s := n.newSmallKeys(partitions, func(key int) int { return int(generated.PlaceKey(key, partitions)) })
	if client.IsFunc() || client.KnownImbalance(partitions) != 0 { // A hash without a known weakness needs no test.
		s.biased = !s.looksRandom(keyload.EachAlone(partitions).Owners)
	}
	n.small.Store(id, s)
	return s
}

// Small returns keyload.Routing.Small under a key set, if a client hashes the small keys and they avoid the partitions that
// are not open. It panics as [partition.Client.Place] does.
func (n *Sets) Small(m Set, generated *keytable.Digests, partitions int, open []int) []float64 {
	return n.smallKeysOn(generated, partitions).under(m, open)
}

// reached returns the slots that any generated name has.
func (s *smallKeys) reached() []int {
	_, keys := s.generated()
	return slices.DeleteFunc(keyload.EachAlone(s.slots).Owners, func(slot int) bool { return keys[slot] == 0 })
}

// looksRandom reports whether the generated names have landed as under a uniform hash among the open slots, which ascend.
func (s *smallKeys) looksRandom(open []int) bool {
	_, keys := s.generated()
	var counts []int64
	for slot, count := range keys {
		if _, isOpen := slices.BinarySearch(open, slot); isOpen {
			counts = append(counts, count)
		} else if count > 0 {
			return false
		}
	}
	return stats.LooksRandom(counts)
}

// under returns the share of their load that each slot has under a key set. The load of a slot that is not open goes to all
// others, as the neighbours of an isolated key do.
func (s *smallKeys) under(m Set, open []int) []float64 {
	if !m.AsGenerated && !s.biased || s.Mean.Small == 0 {
		return s.draw(m.Index, s.slots, open)
	}
	generated, _ := s.generated()
	shares, total := make([]float64, s.slots), floats.Sum(generated)
	for _, slot := range open {
		shares[slot] = generated[slot] / total
	}
	keyload.Divide(shares, open, 1-floats.Sum(shares))
	return shares
}

// luck describes how hashing spreads the small keys over some slots. Its loads are shares of that of all small keys.
type luck struct {
	lumps           []float64 // the keys that are too large for a normal distribution
	mean, deviation float64   // of what the other keys add to one slot
	skew            float64   // the factor on z² − 1 that gives this load its skewness
}

// lumpsPerSlot sets the size from which a small key is placed by itself, as a part of a slot's load. With fewer equal
// keys on a slot, the busiest one has a whole number of them, which a normal distribution misses by over 1%.
const lumpsPerSlot = 32

// sizes holds the small keys' shares of their own load, so that no further pass over them is needed for a number of slots.
type sizes struct {
	largest        []float64 // those that can be lumps, in descending order
	squares, cubes float64   // the sums for all keys
	probes         []int     // about manyProbes keys, at equal steps of the load
}

func (n *Sets) newSizes() *sizes {
	const mostSlots = 10_000 // On more, the normal distribution also has some keys that are too large for it.
	s, passed := new(sizes), 0.0
	for key := range n.Traffic.Small() {
		share := n.Rate(key) / cmp.Or(n.Mean.Small, 1)
		own := share / float64(n.Traffic.Table.Represents(key)) // A merged key is several keys, which are hashed one by one.
		if own == share && share*lumpsPerSlot*mostSlots > 1 {
			s.largest = append(s.largest, share)
		}
		s.squares += share * own
		s.cubes += share * own * own
		for passed += share; float64(len(s.probes))+0.5 < passed*manyProbes; {
			s.probes = append(s.probes, key)
		}
	}
	slices.SortFunc(s.largest, func(a, b float64) int { return cmp.Compare(b, a) })
	return s
}

func (n *Sets) luckOn(slots int) *luck {
	if known, found := n.luck.Load(slots); found {
		return known.(*luck)
	}
	s, l := n.sizes(), new(luck)
	rest, squares, cubes := 1.0, s.squares, s.cubes
	for i, share := range s.largest {
		if share*lumpsPerSlot*float64(slots) <= 1 {
			break
		}
		l.lumps = s.largest[:i+1]
		rest -= share
		squares -= share * share
		cubes -= share * share * share
	}
	const rounding = 1e-9
	if rest < rounding { // All keys are lumps, and what remains of the sums is rounding error.
		rest, squares = 0, 0
	}
	l.mean = rest / float64(slots)
	// A key with the share s reaches a slot with the probability 1/slots, and adds about s²/slots to its variance.
	l.deviation = math.Sqrt(max(0, squares) / float64(slots))
	if squares > 0 { // This is the first term of the Cornish–Fisher expansion. High loads are likelier than low ones.
		l.skew = cubes / squares / 6
	}
	n.luck.Store(slots, l)
	return l
}

// draw returns the share of the small keys' load that each slot has under a key set, if they are hashed to the open slots.
func (n *Sets) draw(keySet, slots int, open []int) []float64 {
	shares := make([]float64, slots)
	if n.Mean.Small == 0 {
		return shares
	}
	l := n.luckOn(len(open))
	random := rand.New(rand.NewPCG(uint64(number(keySet, 0)), 0))
	noise := make([]float64, len(open))
	for i := range noise {
		z := random.NormFloat64()
		noise[i] = l.deviation*z + l.skew*(z*z-1)
	}
	excess := floats.Sum(noise) / float64(len(noise)) // What one slot gains, the others lose.
	for i, slot := range open {
		shares[slot] = max(0, l.mean+noise[i]-excess)
	}
	for _, share := range l.lumps {
		shares[open[random.IntN(len(open))]] += share
	}
	return shares
}
