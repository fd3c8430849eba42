package keysets

import (
	"math/rand/v2"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// A Growth selects the partition counts to which a topic could grow.
type Growth struct {
	From, Last int // today's count, and the highest one
	Planned    int // a count whose figure must be exact, like those of the first multiples of From; may be 0

	// Sets returns those of the traffic, or nil if the keys keep their names on a count.
	Sets func(partitions int) *Sets
}

const (
	// Multiples is the factor up to which the multiples of today's count are exact. With hash modulo count, doubling moves half
	// of the keys, and most other counts move far more. Three multiples are enough to show that pattern.
	Multiples = 4

	resizeWork       = 4_000_000 // keys that are placed for all counts together, which takes about 50 ms
	fewestResizeKeys = 2000      // A share then has a standard error of at most 1.1 points, which a chart hardly shows.
	resizeSeed       = 1         // Any number will do.
)

// Resizes returns the share of the keys that move for each count above g.From, or nil if the client hashes no key. For a large
// table, the shares that need not be exact come from a sample of the keys. It panics as [partition.Client.Place] does.
func Resizes(t *keyload.Traffic, g Growth) (resizes []metrics.Resize) {
	var sample, all []int
	random := rand.New(rand.NewPCG(resizeSeed, 0))
	// Every n-th key would not do: consecutive numbers and a weak hash would put the whole sample on few partitions.
	chance := float64(max(fewestResizeKeys, resizeWork/max(1, g.Last-g.From))) / float64(t.Keys)
	before := make([]partition.Placement, t.Table.Len())
	t.Digests.Place(before, g.From)
	for key := range before {
		if !t.Hashed(key) {
			continue
		}
		all = append(all, key)
		if random.Float64() < chance {
			sample = append(sample, key)
		}
	}
	moved := func(keys []int, to int) float64 {
		var m keyload.Moved
		for _, key := range keys {
			m.Add(float64(t.Table.Represents(key)), 0, keyload.Chance(t.Digests.PlaceKey(key, to) != before[key]))
		}
		return m.KeyShare()
	}
	for to := g.From + 1; to <= g.Last && sample != nil; to++ {
		r := metrics.Resize{Partitions: to}
		// A chart labels the exact counts with a number, which must agree with other commands.
		switch exact := to == g.Planned || to%g.From == 0 && to <= Multiples*g.From; {
		case !exact:
			r.KeysMovedShare = moved(sample, to)
		case g.Sets(g.From) != nil && g.Sets(to) != nil:
			r.KeysMovedShare = g.Sets(to).keysMoved(g.From, to)
		default:
			r.KeysMovedShare = moved(all, to)
		}
		resizes = append(resizes, r)
	}
	return resizes
}

// keysMoved returns the share of the keys that move between two counts, over their names.
func (n *Sets) keysMoved(from, to int) float64 {
	today := n.StudyHashed(n.Digests, from, Most).Today(keyload.EachAlone(from), keyload.Change{})
	return today.Switch(n.StudyHashed(n.Digests, to, Most), keyload.EachAlone(to)).KeysMoved
}
