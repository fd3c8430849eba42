package salting

import (
	"errors"
	"fmt"
	"math/bits"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Salted spreads each hot key over several partitions, by giving each of its records a small number, called a salt. With eight
// salts, the key user-8831 becomes user-8831#0 to user-8831#7, which are hashed like any other keys. The price is ordering:
// the records of a salted key stay in order only if they have the same salt. Keys that are not hot do not change.
//
// Set Salts, and either Hot or Detect. Then call [Salted.Builder].
//
// The router is made for simulations. It derives a random salt from the position of a record in the stream, so a caller of its
// RouteKey method must advance [routers.Batch.First], or a hot key always gets the same salt. A real producer should instead
// call deploy.NewClient with a saved plan. To find hot keys by itself, it can call [hotkeys.Detector.Hot] and [Codec.Append],
// as the example of [Codec.Append] shows.
type Salted struct {
	// Hot says which keys to salt and when, if that is known in advance. Exactly one of Hot and Detect must be set.
	Hot hotkeys.Source
	// Detect makes each producer find the hot keys among the records that it sends. If a detected key cannot take a salt, it
	// is sent unchanged.
	Detect hotkeys.Online
	// Salts is the number of salts for each hot key, from 1 to 65,536. A value of 1 turns salting off.
	Salts int
	// Choose decides which salt a record gets. The default is [ByRandom].
	Choose Choice
	// Place decides which partition a salt leads to. The default is [Hashed].
	Place Place
	// Codec appends the salt to a key, by default after a '#'. Keys that are not hot are routed as they are, without the
	// escaping that [Codec.AppendPlain] would add.
	Codec Codec
	// Encoding is how the producer serialises keys. A salt is appended to the text of a key, and the result is serialised
	// again. The default takes the bytes of a key as they are.
	Encoding partition.KeyEncoding
	// Seed is the random seed for [ByRandom].
	Seed uint64
}

// maxSalts is the largest number of salts for one key. Each salt then fits into the uint16 that ByRoundRobin keeps for every
// producer and hot key.
const maxSalts = 1 << 16

// A Choice is a way to decide which salt a record of a hot key gets.
type Choice uint8

const (
	// ByRandom gives each record a random salt. All salts are equally likely.
	ByRandom Choice = iota
	// ByRoundRobin uses the salts in turn, starting with 0. Each producer counts separately for each key.
	ByRoundRobin
	// ByRecord derives the salt from the identity of the record, so that a record that is sent again gets the same salt, and
	// reaches the same consumer. In a simulation, that identity is the record's position in the stream. It ignores Seed.
	ByRecord
)

// A Place is a way to decide which partition each salt of a key leads to.
type Place uint8

const (
	// Hashed hashes the salted key like any other key. Several salts can land on the same partition, so more salts do not
	// always spread a key further.
	Hashed Place = iota
	// Chosen sends the salts to evenly spaced partitions, starting with the key's own. For example, four salts of a key on
	// partition 1 of 12 go to the partitions 1, 4, 7 and 10. A producer can do that with suffixes that hash to those
	// partitions, which [ChooseSalts] finds, or by setting the partition and leaving the key unchanged.
	//
	// Chosen ignores the load that those partitions already have, so if the loads are known, a [Table] does better. It uses
	// all partitions of the topic, and so must not wrap a router that reserves some of them, such as [Isolated].
	Chosen
)

// These numbers give ByRandom and ByRecord their own sequences of random numbers from [routers.Draw]. They must differ from
// those of all other callers of Draw, and changing them changes the salts for a given seed.
const (
	saltStream   = 110
	recordStream = 111
)

// Builder returns a function that builds the salting router for a table of keys and a partition count. wrapped builds the
// router that then chooses the partition of every key, salted or not. Usually that is the client's own partitioner, from
// [routers.NewMapping].
//
// Building fails if a field of s is invalid. With Hot and [Hashed], it also fails if a hot key cannot take a suffix, as an
// int64 key cannot.
func (s Salted) Builder(wrapped routers.Builder) routers.Builder {
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		if err := s.check(); err != nil {
			return nil, err
		}
		if s.Salts == 1 {
			return wrapped(keys, partitions)
		}
		if s.Detect != nil {
			return s.online(wrapped, keys, partitions)
		}
		hot, always, err := knownHotKeys(s.Hot, keys.Len())
		if err != nil {
			return nil, err
		}
		r := &saltedRouter{
			Salted:     s,
			classifier: newScheduledClassifier(s.Hot, keys.Len()),
			everHot:    newRankedSet(newKeySet(keys.Len(), hot...)),
			hot:        len(hot),
			always:     always,
			first:      int32(keys.Len()),
		}
		table := keys
		if s.Place == Hashed {
			if table, err = s.extend(keys, hot); err != nil {
				return nil, err
			}
		}
		if r.wrapped, err = wrapped(table, partitions); err != nil {
			return nil, err
		}
		r.layout = routers.LayoutOf(r.wrapped, partitions)
		return r, nil
	}
}

func (s Salted) hotKeyConfig() hotKeyConfig { return hotKeyConfig{s.Hot, s.Detect} }

// check returns an error for the first invalid field.
func (s Salted) check() error {
	if err := s.hotKeyConfig().check(); err != nil {
		return fmt.Errorf("salted: %w", err)
	}
	switch {
	case s.Salts < 1 || s.Salts > maxSalts:
		return fmt.Errorf("salted: %d salts: must be from 1 to %d", s.Salts, maxSalts)
	case s.Choose > ByRecord:
		return fmt.Errorf("salted: unknown salt choice %d", s.Choose)
	case s.Place > Chosen:
		return fmt.Errorf("salted: unknown salt placement %d", s.Place)
	}
	return nil
}

// extend returns a table with all keys of the given one, followed by the salted forms of the hot keys. Salt j of hot[i] has
// the index keys.Len() + i*s.Salts + j. Routers refer to keys by index, so the wrapped router needs this table to hash the
// salted keys.
func (s Salted) extend(keys *keytable.Table, hot []int32) (*keytable.Table, error) {
	if len(hot)*s.Salts > keytable.MaxKeys-keys.Len() {
		return nil, fmt.Errorf("%d salts for each of %d hot keys exceed the key table limit", s.Salts, len(hot))
	}
	// For generated keys, a simulation builds this table about a thousand times, once for each random renaming of the keys. So
	// the slices are allocated in advance, instead of growing step by step.
	size, length := keys.Len()+len(hot)*s.Salts, 0
	for i := range keys.Len() {
		length += len(keys.Key(i))
	}
	table := keytable.Columns{
		Arena: make([]byte, 0, length+length/4), Ends: make([]int, 0, size), Records: make([]int64, size), Null: keys.NullIndex(),
	}
	add := func(key []byte) {
		table.Arena = append(table.Arena, key...)
		table.Ends = append(table.Ends, len(table.Arena))
	}
	for i := range keys.Len() {
		add(keys.Key(i))
	}
	for _, k := range hot {
		for salt := range s.Salts {
			salted, err := s.salted(keys.Key(int(k)), salt)
			if err != nil {
				return nil, err
			}
			add(salted)
		}
	}
	return keytable.New(table)
}

// salted returns a serialised key with a salt appended. It fails for the null key, and if the encoding cannot serialise the
// result.
func (s Salted) salted(key []byte, salt int) ([]byte, error) {
	if key == nil {
		return nil, errors.New("salted: cannot append a salt to the null key")
	}
	text := s.Encoding.Text(key)
	salted, err := s.Encoding.AppendKey(nil, string(s.Codec.Append(nil, []byte(text), salt)))
	if err != nil {
		return nil, fmt.Errorf("salted: cannot append a salt to key %q in encoding %s: %w; use chosen salts", text,
			s.Encoding, err)
	}
	return salted, nil
}

// A saltChoice is the salt that one record gets. rank is the position of the record's key among the hot keys, in the order of
// the key table.
type saltChoice struct{ rank, salt int32 }

// A saltedRouter implements [Salted] for hot keys that are known in advance, from Salted.Hot.
type saltedRouter struct {
	Salted
	wrapped    routers.Router   // chooses the partitions, after the salts have been added
	layout     routers.Layout   // the topics of the wrapped router
	classifier hotKeyClassifier // finds the records whose key is hot at the time of the record
	everHot    rankedSet        // the keys that are hot at any time
	hot        int              // the number of keys in everHot
	always     []int32          // the keys that are hot during the whole run
	first      int32            // the index of the first salted key in the wrapped router's table; see extend

	nextSalt []uint16 // for ByRoundRobin, the next salt at the index producer*hot + rank

	// These buffers are reused for every batch.
	salted  routers.Batch
	keys    []int32
	choices []saltChoice
}

// Route implements [routers.Router]. With Hashed, it replaces each hot key by a salted one, and lets the wrapped router place
// the batch. With Chosen, the wrapped router places the original keys, and Route then moves the records of the hot ones.
func (r *saltedRouter) Route(b *routers.Batch, slots []int32) {
	list := r.classifier.hotRecords(b)
	if len(list) == 0 {
		r.wrapped.Route(b, slots)
		return
	}
	choices := r.choose(b, list)
	if r.Place == Chosen {
		r.wrapped.Route(b, slots)
		for j, i := range list {
			slots[i] = r.chosenSlot(r.layout, slots[i], choices[j].salt)
		}
		return
	}
	r.keys = append(r.keys[:0], b.Key...)
	for j, i := range list {
		c := choices[j]
		r.keys[i] = r.first + c.rank*int32(r.Salts) + c.salt
	}
	r.salted = *b
	r.salted.Key = r.keys
	// Order is still required for the original key, and not just for each salted one.
	r.salted.Entity = b.Entities()
	r.wrapped.Route(&r.salted, slots)
}

// choose returns a salt for each of the records of b whose indexes are in list. The result is valid until the next call.
func (r *saltedRouter) choose(b *routers.Batch, list []int32) []saltChoice {
	if len(r.choices) < len(list) {
		r.choices = make([]saltChoice, b.Len())
	}
	choices := r.choices[:len(list)]
	if r.Choose == ByRoundRobin {
		r.chooseRoundRobin(b, list, choices)
		return choices
	}
	d := r.draws(b)
	for j, i := range list {
		choices[j] = saltChoice{r.everHot.rank(b.Key[i]), d.salt(b.First + int(i))}
	}
	return choices
}

// saltDraws generates the salts for ByRandom or ByRecord during one time slice of the stream; see [routers.Batch]. base is the
// random seed of that slice, and salts is the number of salts.
type saltDraws struct{ base, salts uint64 }

func (s *Salted) draws(b *routers.Batch) saltDraws {
	if s.Choose == ByRecord {
		return saltDraws{routers.DrawBase(0, recordStream, b.Slice), uint64(s.Salts)}
	}
	return saltDraws{routers.DrawBase(s.Seed, saltStream, b.Slice), uint64(s.Salts)}
}

// salt returns the salt for the record with the given index in the time slice. The high word of the product of 64 random bits
// and d.salts is evenly distributed from 0 to d.salts-1, and needs no division.
func (d saltDraws) salt(index int) int32 {
	hi, _ := bits.Mul64(routers.DrawAt(d.base, index), d.salts)
	return int32(hi)
}

// chooseRoundRobin fills choices as choose does, for ByRoundRobin. It adds counters for producers that it has not seen before.
func (r *saltedRouter) chooseRoundRobin(b *routers.Batch, list []int32, choices []saltChoice) {
	last := lastSource(b)
	for len(r.nextSalt) < (last+1)*r.hot {
		r.nextSalt = append(r.nextSalt, make([]uint16, r.hot)...)
	}
	nextSalt, salts := r.nextSalt, r.Salts
	for j, i := range list {
		number := r.everHot.rank(b.Key[i])
		at := int(number)
		if b.Source != nil {
			at += int(b.Source[i]) * r.hot
		}
		salt := nextSalt[at]
		choices[j] = saltChoice{number, int32(salt)}
		salt++
		if int(salt) == salts {
			salt = 0
		}
		nextSalt[at] = salt
	}
}

// RouteKey implements [routers.KeyRouter], for a key that is not in the key table. Such a key is never hot, so it gets no
// salt.
func (r *saltedRouter) RouteKey(key []byte, b *routers.Batch) int32 {
	return r.wrapped.(routers.KeyRouter).RouteKey(key, b)
}

// Splits implements [routers.Splitter]. A key can reach several partitions if it is ever hot, or if the wrapped router spreads
// it.
func (r *saltedRouter) Splits(key int) bool {
	return r.everHot.set.has(int32(key)) != 0 || routers.SplitsKey(r.wrapped, key)
}

// Fixed returns the slot to which all records of a key go. ok is false if the key is ever hot, or if the wrapped router has no
// single slot for it. A slot is a partition, numbered across all topics; see [routers.Layout].
func (r *saltedRouter) Fixed(key int) (slot int32, ok bool) {
	if r.everHot.set.has(int32(key)) != 0 {
		return 0, false
	}
	return routers.FixedSlot(r.wrapped, key)
}

// Layout implements [routers.LayoutRouter]. Salting adds no topic.
func (r *saltedRouter) Layout() routers.Layout { return r.layout }

// spaced returns the partition of a chosen salt, for a key that has salts salts and whose own partition is first among n. The
// partitions are as far apart as possible. The range assignor gives each consumer neighbouring partitions, so consecutive ones
// would often leave all salts of a key with the same consumer.
func spaced(first, salt, salts, n int) int {
	return int((int64(first) + int64(salt)*int64(n)/int64(min(salts, n))) % int64(n))
}

// chosenSlot returns the slot for a chosen salt, given the slot of the key without a salt. If the layout has several topics,
// the result is in the same topic as that slot.
func (s *Salted) chosenSlot(l routers.Layout, slot, salt int32) int32 {
	topic := 0
	start := int32(0)
	for slot-start >= int32(l[topic].Partitions) {
		start += int32(l[topic].Partitions)
		topic++
	}
	return start + int32(spaced(int(slot-start), int(salt), s.Salts, l[topic].Partitions))
}
