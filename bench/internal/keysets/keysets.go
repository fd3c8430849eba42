// Package keysets makes results for generated keys independent of what those keys happen to be called.
//
// The keys user-0, user-1 and so on represent real keys whose names are unknown. But the hash of a name decides its partition,
// so a result for these very names is one arbitrary outcome. For example, 4 salts can then give a lower utilisation than 12.
// So every figure for generated keys is calculated for many key sets, and the median is reported. A key set is one random
// renaming of the generated keys, in which user-7 becomes, say, user-402917383. The key sets are the same in every run, so the
// figures are repeatable.
//
// Call [New], and describe a way to route keys as a [Setup]. [Sets.Study] then routes the keys of each key set, [Summarise]
// gives the medians, and [Today.Switch] gives the cost of changing from one setup to another.
//
// # Large keys, small keys and probes
//
// Package keyload divides the keys into about 128 large ones and all the small ones. In each key set, the large keys get
// actual names, which any partitioner or router can place. The small keys are too many for that. Instead, their load on each
// partition is drawn from the distribution that hashing would give it.
//
// That needs to know which partitions the small keys can reach: they avoid the partition of an isolated key, for example. To
// find out, the router is given a sample of small keys with new names and no records. Those test keys are called probes. They
// also show which share of the small keys moves between two routings.
//
// A simulation does need a name for every key. There, the small keys usually keep their generated names, and [Sets.Typical]
// picks the key set for the large keys that brings the utilisation closest to the median.
//
// A slot is a partition, numbered consecutively across all topics; see [routers.Layout].
package keysets

import (
	"bytes"
	"math"
	"strconv"
	"sync"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// Most is the highest number of key sets. With only 100, the median utilisation was off by 3 percentage points in a fifth of
// the cases with a hot key. The number is odd, so that one key set has exactly the median.
const Most = 1001

// fewest is the number of key sets for a routing whose loads differ little between them. That is so for traffic of many small
// keys, for thousands of partitions, and for a routing table that is fitted to each key set.
const fewest = 101

// Sets provides the key sets for some traffic, which are numbered from 0 to [Most]-1. It is safe for concurrent use.
type Sets struct {
	*keyload.Traffic
	// Limit lowers the number of key sets, for a test or a quick first look. 0 means no limit. Set it before the first use.
	Limit int
	// Positions maps the index of each large key to its position in Large.
	Positions map[int]int

	table       *keytable.Table
	encoding    partition.KeyEncoding
	isGenerated func(key int) bool
	namesakes   []int // see firstWithName

	large  [Most]func() *keytable.Table // see Table
	hashes sync.Map                     // by client, a *[Most]func() *keytable.Digests
	sizes  func() *sizes                // of the small keys
	probes func() *keytable.Table       // the first manyProbes
	small  sync.Map                     // by client and partition count, a *smallKeys
	luck   sync.Map                     // by number of slots, a *luck
}

// New returns the key sets for the traffic t, whose keys are in table, serialised in the given encoding. Keys for which
// isGenerated returns false keep their names in every key set.
func New(t *keyload.Traffic, table *keytable.Table, encoding partition.KeyEncoding, isGenerated func(key int) bool) *Sets {
	n := &Sets{Traffic: t, table: table, encoding: encoding, isGenerated: isGenerated, Positions: map[int]int{}}
	for position, key := range n.Large {
		n.Positions[key] = position
	}
	// The keys for assumed even load stay raw, because the topic's encoding may accept only numbers.
	if encoding != partition.Raw && table.Len() > 0 {
		first := table.Key(0)
		if again, err := encoding.AppendKey(nil, encoding.Text(first)); err != nil || !bytes.Equal(again, first) {
			n.encoding = partition.Raw
		}
	}
	n.namesakes = n.firstWithName()
	n.sizes = sync.OnceValue(n.newSizes)
	n.probes = sync.OnceValue(func() *keytable.Table { return tableOf(manyProbes, n.appendProbe) })
	for i := range n.large {
		n.large[i] = sync.OnceValue(func() *keytable.Table {
			return tableOf(len(n.Large), func(dst []byte, position int) []byte { return n.appendLarge(dst, position, i) })
		})
	}
	return n
}

// number returns the number that a key set puts into the name with the given index. Within a key set, all numbers differ.
//
// They have nine digits, and so fit into an int32. Each step of the calculation is a permutation of the 29-bit numbers, which
// keeps them distinct. They must also look random, or a partitioner that takes their remainder would spread the largest keys
// perfectly evenly.
func number(keySet, index int) int64 {
	const (
		mask   = 1<<29 - 1
		lowest = 100_000_000
		stream = 400 // Any number will do that no other use of routers.Draw has.
	)
	x := (routers.Draw(0, stream, 0, keySet) + uint64(index)) & mask
	x = x * 0x1ce4e5b9 & mask
	x ^= x >> 15
	x = x * 0x133111eb & mask
	x ^= x >> 14
	return lowest + int64(x)
}

// Rename appends text to dst, with the number in its generated name replaced. For example, user-7 becomes user-402917383, and
// user-7:3 becomes user-402917383:3. The new number depends only on the key set and on index, which identifies the name.
func Rename(dst, text []byte, keySet, index int) []byte {
	start, end := findNumber(text)
	dst = strconv.AppendInt(append(dst, text[:start]...), number(keySet, index), 10)
	return append(dst, text[end:]...)
}

// findNumber returns the bounds of the first number after a hyphen, or else of the digits at the end.
func findNumber(text []byte) (start, end int) {
	isDigit := func(i int) bool { return 0 <= i && i < len(text) && '0' <= text[i] && text[i] <= '9' }
	for start < len(text) && !(start > 0 && text[start-1] == '-' && isDigit(start)) {
		start++
	}
	for end = start; isDigit(end); {
		end++
	}
	for isDigit(start - 1) {
		start--
	}
	return start, end
}

// firstWithName returns, for each large key, the position of the first one with the same generated name. The keys
// tenant-0:0 to tenant-0:7 must keep one name, because CRC32 and FNV-1a place such neighbours unlike unrelated keys.
func (n *Sets) firstWithName() (first []int) {
	positions := map[string]int{}
	for position, key := range n.Large {
		text := []byte(n.encoding.Text(n.table.Key(key)))
		_, end := findNumber(text)
		if _, known := positions[string(text[:end])]; !known {
			positions[string(text[:end])] = position
		}
		first = append(first, positions[string(text[:end])])
	}
	return first
}

// appendName appends a serialised key under its new name.
func (n *Sets) appendName(dst []byte, key, keySet, index int) []byte {
	if n.encoding == partition.Raw {
		return Rename(dst, n.table.Key(key), keySet, index)
	}
	text := Rename(nil, []byte(n.encoding.Text(n.table.Key(key))), keySet, index)
	dst, _ = n.encoding.AppendKey(dst, string(text)) // The encoding has accepted the same text with other digits.
	return dst
}

// appendLarge appends the name of a large key. Its number follows from its position, so that two tables of the same
// description get the same names, even if one has merged its smallest keys.
func (n *Sets) appendLarge(dst []byte, position, keySet int) []byte {
	key := n.Large[position]
	if !n.isGenerated(key) {
		return append(dst, n.table.Key(key)...)
	}
	return n.appendName(dst, key, keySet, n.namesakes[position])
}

// Table returns the large keys with the names that they have in a key set, in the order of Large.
func (n *Sets) Table(keySet int) *keytable.Table { return n.large[keySet]() }

// tableOf returns a table of so many keys without records.
func tableOf(size int, appendKey func(dst []byte, i int) []byte) *keytable.Table {
	const usualLength = len("user-123456789")
	columns := keytable.Columns{
		Arena: make([]byte, 0, usualLength*size), Ends: make([]int, size), Records: make([]int64, size), Null: -1,
	}
	for i := range size {
		columns.Arena = appendKey(columns.Arena, i)
		columns.Ends[i] = len(columns.Arena)
	}
	table, _ := keytable.New(columns) // The columns are consistent.
	return table
}

// Matter reports whether renaming the large keys, and whether renaming the small keys, can noticeably change the loads of the
// given number of slots. For a million equal keys on 24 partitions neither can, which saves a pass to rename them.
func (n *Sets) Matter(slots int) (large, small bool) {
	// The busiest slot then varies by half a percent, which is the noise of a simulation.
	const negligible = 0.01
	ofLarge, ofSmall := n.deviations(slots)
	return ofLarge > negligible, ofSmall > negligible
}

// deviations returns the standard deviations that hashing gives the load of a slot, as shares of its mean. Each is for
// the window in which it is highest.
func (n *Sets) deviations(slots int) (large, small float64) {
	for _, w := range n.Windows {
		if total := w.Total(); total > 0 {
			large = max(large, floats.Norm(w.Large, 2)/total)
			small = max(small, math.Sqrt(n.sizes().squares)*w.Small/total)
		}
	}
	root := math.Sqrt(float64(slots))
	return large * root, small * root
}

// Renamed returns a table of all keys with their names in the key set m. The small keys keep their names if m.AsGenerated is
// set. If, in addition, the names of the large keys cannot noticeably change the loads of the given number of slots, it
// returns table itself. The large keys for which keeps returns true are not renamed. keeps may be nil.
func (n *Sets) Renamed(table *keytable.Table, m Set, slots int, keeps func(key int) bool) *keytable.Table {
	if large, _ := n.Matter(slots); !large && m.AsGenerated {
		return table
	}
	position := 0
	return table.Renamed(func(dst []byte, key int) []byte {
		if position < len(n.Large) && n.Large[position] == key {
			position++
			if keeps == nil || !keeps(key) {
				return n.appendLarge(dst, position-1, m.Index)
			}
		} else if !m.AsGenerated && n.isGenerated(key) {
			return n.appendName(dst, key, m.Index, len(n.Large)+key)
		}
		return append(dst, table.Key(key)...)
	})
}

// Homes returns the partition to which a client hashes each large key under a key set, by position. It panics as
// [partition.Client.Place] does.
func (n *Sets) Homes(keySet int, client *partition.Client, partitions int) []partition.Placement {
	known, found := n.hashes.Load(client)
	if !found {
		digests := new([Most]func() *keytable.Digests)
		for i := range digests {
			digests[i] = sync.OnceValue(func() *keytable.Digests { return keytable.NewDigests(n.Table(i), client) })
		}
		known, _ = n.hashes.LoadOrStore(client, digests)
	}
	homes := make([]partition.Placement, len(n.Large))
	known.(*[Most]func() *keytable.Digests)[keySet]().Place(homes, partitions)
	return homes
}
