// Package naming takes the luck out of invented keys.
//
// The keys user-0, user-1 and so on stand for real keys whose names are unknown, and a name decides a partition. With
// those very names, 4 salts can give a lower utilisation than 12. So every figure for invented keys is taken over many
// namings, in each of which the keys have other numbers. The namings are fixed, so the figures are exact and repeatable.
//
// The large keys of a [keyload.Traffic] get real names, which any partitioner or router can place. The small keys are
// too many for that, so [Namings.Small] draws what hashing would make of them. [Summarise] gives the medians. A simulation
// needs a name for every key, so its small keys keep theirs, and [Summary.Typical] finds large ones that suit those.
package naming

import (
	"bytes"
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/partition"
)

// Most is the usual number of namings. With 100, the median is off by 3 points in a fifth of the cases with a hot key.
// The number is odd, so that one naming has the median.
const Most = 1001

// Fewest is the number of namings for a routing that differs little from naming to naming. That is one for many small
// keys, one with thousands of partitions, or one that is fitted to the keys.
const Fewest = 101

// Namings are the sets of names for some traffic. They are safe for concurrent use.
type Namings struct {
	*keyload.Traffic
	// Limit lowers the number of namings, for a test or a first look. 0 means none. Set it before the first use.
	Limit int

	table     *partition.KeyTable
	encoding  partition.KeyEncoding
	invented  func(key int) bool
	namesakes []int // see firstWithName

	large  [Most]func() *partition.KeyTable // see Table
	hashes sync.Map                         // by client, a *[Most]func() *partition.Digests
	sizes  func() *sizes                    // of the small keys
	luck   sync.Map                         // by number of slots, a *luck
}

// New returns the namings for the keys of a table, which are serialised in an encoding. Keys for which invented returns
// false keep their names.
func New(t *keyload.Traffic, table *partition.KeyTable, encoding partition.KeyEncoding, invented func(key int) bool) *Namings {
	n := &Namings{Traffic: t, table: table, encoding: encoding, invented: invented}
	// The keys for assumed even load stay raw, because the topic's encoding may accept only numbers.
	if encoding != partition.Raw && table.Len() > 0 {
		first := table.Key(0)
		if again, err := encoding.AppendKey(nil, encoding.Text(first)); err != nil || !bytes.Equal(again, first) {
			n.encoding = partition.Raw
		}
	}
	n.namesakes = n.firstWithName()
	n.sizes = sync.OnceValue(n.newSizes)
	for i := range n.large {
		n.large[i] = sync.OnceValue(func() *partition.KeyTable {
			return tableOf(len(n.Large), func(dst []byte, position int) []byte { return n.appendLarge(dst, position, i) })
		})
	}
	return n
}

// number returns the number that a naming gives the name with an index. Within a naming, the numbers all differ.
//
// They have nine digits, and so fit an int32. Each step maps the 29-bit numbers to themselves. The numbers must look
// random, or a partitioner that takes their remainder would deal the largest keys out in turn.
func number(naming, index int) int64 {
	const (
		mask   = 1<<29 - 1
		lowest = 100_000_000
		stream = 400 // Any number will do that no other use of partition.Draw has.
	)
	x := (partition.Draw(0, stream, 0, naming) + uint64(index)) & mask
	x = x * 0x1ce4e5b9 & mask
	x ^= x >> 15
	x = x * 0x133111eb & mask
	x ^= x >> 14
	return lowest + int64(x)
}

// Rename appends a text with another number in its invented name, which is that of an index. So user-7 becomes
// user-402917383, and user-7:3 becomes user-402917383:3.
func Rename(dst, text []byte, naming, index int) []byte {
	start, end := findNumber(text)
	dst = strconv.AppendInt(append(dst, text[:start]...), number(naming, index), 10)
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
func (n *Namings) firstWithName() (first []int) {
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
func (n *Namings) appendName(dst []byte, key, naming, index int) []byte {
	if n.encoding == partition.Raw {
		return Rename(dst, n.table.Key(key), naming, index)
	}
	text := Rename(nil, []byte(n.encoding.Text(n.table.Key(key))), naming, index)
	dst, _ = n.encoding.AppendKey(dst, string(text)) // The encoding has accepted the same text with other digits.
	return dst
}

// appendLarge appends the name of a large key. Its number follows from its position, so that two tables of the same
// description get the same names, even if one has merged its smallest keys.
func (n *Namings) appendLarge(dst []byte, position, naming int) []byte {
	key := n.Large[position]
	if !n.invented(key) {
		return append(dst, n.table.Key(key)...)
	}
	return n.appendName(dst, key, naming, n.namesakes[position])
}

// Table returns the large keys under a naming, by position.
func (n *Namings) Table(naming int) *partition.KeyTable { return n.large[naming]() }

// WithProbes is like [Namings.Table], followed by a new name for each of some small keys, which may repeat. Those names
// are from the naming ofProbes. A router's slots for them show what it does with small keys.
func (n *Namings) WithProbes(naming, ofProbes int, probes []int) *partition.KeyTable {
	large := n.Table(naming)
	return tableOf(large.Len()+len(probes), func(dst []byte, i int) []byte {
		if i < large.Len() {
			return append(dst, large.Key(i)...)
		}
		return n.appendName(dst, probes[i-large.Len()], ofProbes, i)
	})
}

// tableOf returns a table of so many keys without records.
func tableOf(size int, appendKey func(dst []byte, i int) []byte) *partition.KeyTable {
	const usualLength = len("user-123456789")
	columns := partition.KeyColumns{
		Arena: make([]byte, 0, usualLength*size), Ends: make([]int, size), Records: make([]int64, size), Null: -1,
	}
	for i := range size {
		columns.Arena = appendKey(columns.Arena, i)
		columns.Ends[i] = len(columns.Arena)
	}
	table, _ := partition.NewKeyTable(columns) // The columns are consistent.
	return table
}

// probes returns so many small keys, each about as often as its share of their load. It returns none without small keys.
func (n *Namings) probes(count int) (keys []int) {
	many := n.sizes().probes
	for i := 0; i < count && many != nil; i++ {
		keys = append(keys, many[(2*i+1)*len(many)/(2*count)])
	}
	return keys
}

// All returns the whole table under a naming. Its small keys keep their names unless small is set.
func (n *Namings) All(naming int, small bool) *partition.KeyTable {
	position := 0
	return n.table.Renamed(func(dst []byte, key int) []byte {
		switch {
		case position < len(n.Large) && n.Large[position] == key:
			position++
			return n.appendLarge(dst, position-1, naming)
		case small && n.invented(key):
			return n.appendName(dst, key, naming, len(n.Large)+key)
		}
		return append(dst, n.table.Key(key)...)
	})
}

// Homes returns the partition to which a client hashes each large key under a naming, by position. It panics as
// [partition.Client.Place] does.
func (n *Namings) Homes(naming int, client *partition.Client, partitions int) []partition.Placement {
	known, found := n.hashes.Load(client)
	if !found {
		digests := new([Most]func() *partition.Digests)
		for i := range digests {
			digests[i] = sync.OnceValue(func() *partition.Digests { return partition.NewDigests(n.Table(i), client) })
		}
		known, _ = n.hashes.LoadOrStore(client, digests)
	}
	homes := make([]partition.Placement, len(n.Large))
	known.(*[Most]func() *partition.Digests)[naming]().Place(homes, partitions)
	return homes
}

// SmallKeys says how a routing places the small keys.
type SmallKeys struct {
	Slots int
	// Open lists the slots that a small key reaches, each with the same chance.
	Open []int
	// Shares replaces that if the routing has a bias, as a hash of the last digit has. The small keys then keep their
	// names, and give each slot this share of their load.
	Shares []float64
}

// AsGenerated returns the small keys under their generated names, given the loads that those put on the slots. The load of
// a slot that is not open goes to all others, as the neighbours of an isolated key do.
func (s SmallKeys) AsGenerated(loads []float64) SmallKeys {
	s.Shares = make([]float64, s.Slots)
	total := floats.Sum(loads)
	if total <= 0 {
		return s
	}
	for _, slot := range s.Open {
		s.Shares[slot] = loads[slot] / total
	}
	floats.AddScaled(s.Shares, 1-floats.Sum(s.Shares), keyload.Even(s.Slots, s.Open))
	return s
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
	// concentration is the sum of the squared shares of all keys, also the large ones, in the window where it is highest.
	concentration float64
}

func (n *Namings) newSizes() *sizes {
	const mostSlots = 10_000 // On more, the normal distribution also has some keys that are too large for it.
	s, passed := new(sizes), 0.0
	for key := range n.Traffic.Small() {
		share := n.Rate(key) / cmp.Or(n.Mean.Small, 1)
		own := share / float64(n.Represents(key)) // A stand-in is several keys, which are hashed one by one.
		if own == share && share*lumpsPerSlot*mostSlots > 1 {
			s.largest = append(s.largest, share)
		}
		s.squares += share * own
		s.cubes += share * own * own
		for passed += share; float64(len(s.probes))+0.5 < passed*manyProbes; {
			s.probes = append(s.probes, key)
		}
	}
	for _, w := range n.Windows {
		if total := w.Total(); total > 0 {
			s.concentration = max(s.concentration, (floats.Dot(w.Large, w.Large)+s.squares*w.Small*w.Small)/total/total)
		}
	}
	slices.SortFunc(s.largest, func(a, b float64) int { return cmp.Compare(b, a) })
	return s
}

func (n *Namings) luckOn(slots int) *luck {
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

// Small returns the share of the small keys' load that each slot has under a naming. The caller must not change it.
func (n *Namings) Small(naming int, s SmallKeys) []float64 {
	if s.Shares != nil {
		return s.Shares
	}
	shares := make([]float64, s.Slots)
	if n.Mean.Small == 0 {
		return shares
	}
	l := n.luckOn(len(s.Open))
	random := rand.New(rand.NewPCG(uint64(number(naming, 0)), 0))
	noise := make([]float64, len(s.Open))
	for i := range noise {
		z := random.NormFloat64()
		noise[i] = l.deviation*z + l.skew*(z*z-1)
	}
	excess := floats.Sum(noise) / float64(len(noise)) // What one slot gains, the others lose.
	for i, slot := range s.Open {
		shares[slot] = max(0, l.mean+noise[i]-excess)
	}
	for _, share := range l.lumps {
		shares[s.Open[random.IntN(len(s.Open))]] += share
	}
	return shares
}

// Count returns the number of namings for a routing, whose large keys have so many slots in all. The number is odd.
func (n *Namings) Count(s SmallKeys, parts int) int {
	// This many additions allow all namings for up to about 1,500 partitions of many keys.
	const budget = 2_000_000
	work := parts + s.Slots
	if len(s.Open) < s.Slots { // Isolation needs probes in each naming, and a router takes a few additions to place one.
		const placing = 4
		work += placing * probesPerSlot * s.Slots
	}
	if s.Shares == nil && len(s.Open) > 0 && n.Mean.Small > 0 {
		work += len(n.luckOn(len(s.Open)).lumps)
	}
	// The luck of a slot is about deviation, as a share of its mean load. The median of so many namings then has a
	// standard error of about a quarter of a percent.
	const tolerated = 0.003
	deviation := math.Sqrt(n.sizes().concentration * float64(s.Slots))
	enough := int(min(math.Pow(deviation/tolerated, 2), Most))
	return min(max(min(budget/work, enough), Fewest), cmp.Or(n.Limit, Most)) | 1
}

// Hashing returns the routing of a client's own partitioner under a naming. unkeyed becomes Routing.Unkeyed. It panics
// as [partition.Client.Place] does.
func (n *Namings) Hashing(naming int, client *partition.Client, s SmallKeys, unkeyed []float64) *keyload.Routing {
	r := &keyload.Routing{Parts: make([]keyload.Part, len(n.Large)), Small: n.Small(naming, s), Unkeyed: unkeyed}
	for position, home := range n.Homes(naming, client, s.Slots) {
		r.Parts[position] = keyload.Part{Position: position, Slot: int(home), Share: 1}
	}
	return r
}

// SmallKeysOf returns how a routing places the small keys, given the slot of each under its generated name. If those
// slots do not look like the luck of a uniform hash among the open ones, the routing has a bias. By default, the open
// slots are those that any key has.
func (n *Namings) SmallKeysOf(slots int, open []int, slotOf func(key int) int) SmallKeys {
	counts, shares := make([]int64, slots), make([]float64, slots)
	var keys int64
	for key := range n.Traffic.Small() {
		slot := slotOf(key)
		keys++
		counts[slot]++
		shares[slot] += n.Rate(key) / max(n.Mean.Small, math.SmallestNonzeroFloat64)
	}
	if open == nil {
		for slot, count := range counts {
			if count > 0 {
				open = append(open, slot)
			}
		}
	}
	var reached []int64
	for _, slot := range open {
		reached = append(reached, counts[slot])
		keys -= counts[slot]
	}
	if keys > 0 || !stats.LooksRandom(reached) {
		return SmallKeys{Slots: slots, Open: open, Shares: shares}
	}
	return SmallKeys{Slots: slots, Open: open}
}

// SmallKeysOn is like [Namings.SmallKeysOf] for a client's own partitioner. It panics as [partition.Client.Place] does.
func (n *Namings) SmallKeysOn(generated *partition.Digests, partitions int) SmallKeys {
	all := make([]int, partitions)
	for p := range all {
		all[p] = p
	}
	if isUnbiased(generated.Client(), partitions) {
		return SmallKeys{Slots: partitions, Open: all}
	}
	return n.SmallKeysOf(partitions, all, func(key int) int { return int(generated.PlaceKey(key, partitions)) })
}

// isUnbiased reports whether a client has a hash without a known weakness. A test would take a pass over the keys.
func isUnbiased(client *partition.Client, partitions int) bool {
	return !client.IsFunc() && client.KnownImbalance(partitions) == 0
}

// SmallLoads returns the rate of the small keys on each of so many slots, given the slot of each under its generated name.
func (n *Namings) SmallLoads(slots int, slotOf func(key int) int) []float64 {
	loads := make([]float64, slots)
	for key := range n.Traffic.Small() {
		loads[slotOf(key)] += n.Rate(key)
	}
	return loads
}
