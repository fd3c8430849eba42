// Package keysets takes the luck out of invented keys.
//
// The keys user-0, user-1 and so on stand for real keys whose names are unknown, and a name decides a partition. With
// those very names, 4 salts can give a lower utilisation than 12. So every figure for invented keys is taken over many
// key sets, in each of which the keys have other numbers. The key sets are fixed, so the figures are exact and repeatable.
//
// The large keys of a [keyload.Traffic] get real names, which any partitioner or router can place. The small keys are
// too many for that, so their loads are drawn as hashing would make them.
//
// A caller gives only a [Setup], which is its routing under any one key set. [Sets.Study] goes through the key sets,
// [Summarise] gives the medians, and [Today.Switch] the cost of a change. A simulation needs a name for every key, so its
// small keys keep theirs, and [Sets.Typical] finds large ones that suit those.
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

// Most is the usual number of key sets. With 100, the median is off by 3 points in a fifth of the cases with a hot key.
// The number is odd, so that one key set has the median.
const Most = 1001

// fewest is the number of key sets for a routing that differs little from key set to key set. That is one for many small
// keys, one with thousands of partitions, or one that is fitted to the keys.
const fewest = 101

// Sets are the sets of names for some traffic. They are safe for concurrent use.
type Sets struct {
	*keyload.Traffic
	// Limit lowers the number of key sets, for a test or a first look. 0 means none. Set it before the first use.
	Limit int
	// Positions has the index of each large key in Large.
	Positions map[int]int

	table     *keytable.Table
	encoding  partition.KeyEncoding
	invented  func(key int) bool
	namesakes []int // see firstWithName

	large  [Most]func() *keytable.Table // see Table
	hashes sync.Map                     // by client, a *[Most]func() *keytable.Digests
	sizes  func() *sizes                // of the small keys
	probes func() *keytable.Table       // the first manyProbes
	small  sync.Map                     // by client and partition count, a *smallKeys
	luck   sync.Map                     // by number of slots, a *luck
}

// New returns the key sets for the keys of a table, which are serialised in an encoding. Keys for which invented returns
// false keep their names.
func New(t *keyload.Traffic, table *keytable.Table, encoding partition.KeyEncoding, invented func(key int) bool) *Sets {
	n := &Sets{Traffic: t, table: table, encoding: encoding, invented: invented, Positions: map[int]int{}}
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

// number returns the number that a key set gives the name with an index. Within a key set, the numbers all differ.
//
// They have nine digits, and so fit an int32. Each step maps the 29-bit numbers to themselves. The numbers must look
// random, or a partitioner that takes their remainder would deal the largest keys out in turn.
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

// Rename appends a text with another number in its invented name, which is that of an index. So user-7 becomes
// user-402917383, and user-7:3 becomes user-402917383:3.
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

// firstWithName returns, for each large key, the position of the first one with the same invented name. The keys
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
	if !n.invented(key) {
		return append(dst, n.table.Key(key)...)
	}
	return n.appendName(dst, key, keySet, n.namesakes[position])
}

// Table returns the large keys under a key set, by position.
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

// Matter reports whether the names of the large keys, and those of the small ones, can sway the loads of so many slots.
// Neither do for a million equal keys on 24 partitions, so no pass over those keys is needed to rename them.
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

// Renamed returns a table of all keys under a key set, or the same table if that key set cannot sway so many slots. The large
// keys for which keeps returns true keep their names. That function may be nil.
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
		} else if !m.AsGenerated && n.invented(key) {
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
