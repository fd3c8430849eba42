package salting

import (
	"errors"
	"fmt"
	"math/bits"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Salted splits hot keys into several, such as user-8831#0 to user-8831#7, and
// sends each record of a hot key with one of them. The order of its records then
// holds only among those with the same salt.
type Salted struct {
	// Hot says which keys are split, and when.
	Hot hotkeys.Source
	// Detect says how producers find that out instead, each by itself. A key into which
	// a salt cannot be written stays as it is then.
	Detect hotkeys.Online
	// Salts is into how many parts, 1 to 65536. 1 leaves every key as it is.
	Salts int
	// Choose says which salt a record gets.
	Choose Choice
	// Place says where a salt leads.
	Place Place
	// Codec writes the salts into keys. Keys that are not hot are not changed:
	// those few that [Codec.AppendPlain] would change are placed as they are.
	Codec Codec
	// Encoding turns the text of a key, into which salts are written, into its
	// bytes.
	Encoding partition.KeyEncoding
	// Seed determines what is random.
	Seed uint64
}

// MaxSalts is the largest number of parts of a key.
const MaxSalts = 1 << 16

// A Choice says which salt a record of a hot key gets.
type Choice uint8

const (
	// ByRandom: a random one.
	ByRandom Choice = iota
	// ByRoundRobin: each producer takes the salts of a key in turn, from 0 on.
	ByRoundRobin
	// ByRecord: a hash of what identifies the record. A record that is sent twice
	// gets the same salt, whatever the seed is, so that the same consumer sees it.
	ByRecord
)

// A Place says which partition a salt of a key leads to.
type Place uint8

const (
	// Hashed: that of the salted key, as for any other key. Two salts may meet on
	// one partition, and more salts do not always help.
	Hashed Place = iota
	// Placed: salt i leads to the partition i after that of the key itself, around
	// the topic: a key gets as many partitions as it has salts, up to all. The
	// producer must choose the partition; the key stays as it is. All partitions
	// of the topic of the wrapped router are used, so a router with partitions for
	// some keys only, such as that of Isolated, cannot be wrapped.
	Placed
)

// Streams of random draws, see [partition.Draw].
const (
	saltStream   = 110
	recordStream = 111
)

// Builder returns the Builder of the strategy "salted" around another one, whose
// router places all records, those of hot keys with their salts in the key. The
// Builder refuses parameters out of range, and keys that a salt cannot be written
// into, such as whole numbers of 8 bytes.
func (s Salted) Builder(wrapped partition.Builder) partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		if err := s.check(); err != nil {
			return nil, err
		}
		if s.Salts == 1 {
			return wrapped(keys, partitions)
		}
		if s.Detect != nil {
			return s.online(wrapped, keys, partitions)
		}
		hot, _, err := ever(s.Hot, keys.Len())
		if err != nil {
			return nil, err
		}
		r := &saltedRouter{
			Salted: s,
			now:    newHotSet(s.Hot, keys.Len()),
			ever:   newNumbering(newKeySet(keys.Len(), hot...)),
			hot:    len(hot),
			first:  int32(keys.Len()),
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
		r.layout = partition.LayoutOf(r.wrapped, partitions)
		return r, nil
	}
}

func (s Salted) temperature() temperature { return temperature{s.Hot, s.Detect} }

func (s Salted) check() error {
	if err := s.temperature().check(); err != nil {
		return fmt.Errorf("salted: %w", err)
	}
	switch {
	case s.Salts < 1 || s.Salts > MaxSalts:
		return fmt.Errorf("salted: %d salts: must be from 1 to %d", s.Salts, MaxSalts)
	case s.Choose > ByRecord:
		return fmt.Errorf("salted: unknown salt choice %d", s.Choose)
	case s.Place > Placed:
		return fmt.Errorf("salted: unknown salt placement %d", s.Place)
	}
	return nil
}

// extend returns a copy of the table with all salts of each hot key behind it.
func (s Salted) extend(keys *partition.KeyTable, hot []int32) (*partition.KeyTable, error) {
	if keys.Redacted() != nil {
		return nil, errHidden
	}
	if len(hot)*s.Salts > partition.MaxKeys-keys.Len() {
		return nil, fmt.Errorf("%d salts for each of %d hot keys exceed the key table limit", s.Salts, len(hot))
	}
	table := new(partition.KeyTable)
	for i := range keys.Len() {
		if _, err := table.Add(keys.Key(i), 0, 0, 0); err != nil {
			return nil, err
		}
	}
	for _, k := range hot {
		for salt := range s.Salts {
			salted, err := s.salted(keys.Key(int(k)), salt)
			if err != nil {
				return nil, err
			}
			if _, err := table.Add(salted, 0, 0, 0); err != nil {
				return nil, err
			}
		}
	}
	return table, nil
}

var errHidden = errors.New("salted: cannot append a salt to redacted keys; use placed salts or a file made without --redact")

// salted returns the bytes of a key with a salt.
func (s Salted) salted(key []byte, salt int) ([]byte, error) {
	if key == nil {
		return nil, errors.New("salted: cannot append a salt to the null key")
	}
	text := s.Encoding.Text(key)
	salted, err := s.Encoding.AppendKey(nil, string(s.Codec.Append(nil, []byte(text), salt)))
	if err != nil {
		return nil, fmt.Errorf("salted: cannot append a salt to key %q in encoding %s: %w; use placed salts", text, s.Encoding, err)
	}
	return salted, nil
}

// A choice is the number of a record's key among those that are ever hot, and its
// salt.
type choice struct{ number, salt int32 }

// A saltedRouter gives each record of a hot key a salt.
type saltedRouter struct {
	Salted
	wrapped partition.Router
	layout  partition.Layout
	now     heat
	ever    numbering // of keys that are hot at some time
	hot     int       // how many they are
	first   int32     // first salt of the first of them in the wrapped router's table

	turns []uint16 // salt whose turn it is, of each producer and hot key

	salted  partition.Batch // scratch
	keys    []int32         // scratch
	choices []choice        // scratch: of hot records
}

func (r *saltedRouter) Route(b *partition.Batch, slots []int32) {
	list := r.now.mark(b)
	if len(list) == 0 {
		r.wrapped.Route(b, slots)
		return
	}
	choices := r.choose(b, list)
	if r.Place == Placed {
		r.wrapped.Route(b, slots)
		for j, i := range list {
			slots[i] = after(r.layout, slots[i], choices[j].salt)
		}
		return
	}
	r.keys = append(r.keys[:0], b.Key...)
	for j, i := range list {
		c := choices[j]
		r.keys[i] = r.first + c.number*int32(r.Salts) + c.salt
	}
	r.salted = *b
	r.salted.Key, r.salted.Entity = r.keys, b.Entities()
	r.wrapped.Route(&r.salted, slots)
}

// choose chooses the salts of the records in the list.
func (r *saltedRouter) choose(b *partition.Batch, list []int32) []choice {
	if len(r.choices) < len(list) {
		r.choices = make([]choice, b.Len())
	}
	choices := r.choices[:len(list)]
	if r.Choose == ByRoundRobin {
		r.take(b, list, choices)
		return choices
	}
	d := r.draws(b)
	for j, i := range list {
		choices[j] = choice{r.ever.of(b.Key[i]), d.salt(b.First + int(i))}
	}
	return choices
}

// saltDraws draws the salts of the records of a slice that are not taken in turn.
type saltDraws struct{ base, salts uint64 }

func (s *Salted) draws(b *partition.Batch) saltDraws {
	if s.Choose == ByRecord {
		return saltDraws{partition.DrawBase(0, recordStream, b.Slice), uint64(s.Salts)}
	}
	return saltDraws{partition.DrawBase(s.Seed, saltStream, b.Slice), uint64(s.Salts)}
}

// salt returns that of a record by its index in the slice.
func (d saltDraws) salt(index int) int32 {
	hi, _ := bits.Mul64(partition.DrawAt(d.base, index), d.salts)
	return int32(hi)
}

// take takes the salts whose turn it is.
func (r *saltedRouter) take(b *partition.Batch, list []int32, choices []choice) {
	last := lastSource(b)
	for len(r.turns) < (last+1)*r.hot {
		r.turns = append(r.turns, make([]uint16, r.hot)...)
	}
	turns, salts := r.turns, r.Salts
	for j, i := range list {
		number := r.ever.of(b.Key[i])
		at := int(number)
		if b.Source != nil {
			at += int(b.Source[i]) * r.hot
		}
		salt := turns[at]
		choices[j] = choice{number, int32(salt)}
		if salt++; int(salt) == salts {
			salt = 0
		}
		turns[at] = salt
	}
}

// RouteKey implements [partition.Open]: an unknown key is not hot.
func (r *saltedRouter) RouteKey(key []byte, b *partition.Batch) int32 {
	return r.wrapped.(partition.KeyRouter).RouteKey(key, b)
}

// Splits implements [partition.Splitter]: keys that are hot at some time may be
// split.
func (r *saltedRouter) Splits(key int) bool {
	return r.ever.set.has(int32(key)) != 0 || partition.SplitsKey(r.wrapped, key)
}

// Fixed implements [partition.Fixer]: a key that is never hot is as in the wrapped
// router.
func (r *saltedRouter) Fixed(key int) (slot int32, ok bool) {
	if r.ever.set.has(int32(key)) != 0 {
		return 0, false
	}
	return partition.FixedSlot(r.wrapped, key)
}

// Layout implements [partition.LaidOut].
func (r *saltedRouter) Layout() partition.Layout { return r.layout }

// after returns the slot so many after another one, around its topic.
func after(l partition.Layout, slot, salt int32) int32 {
	topic := 0
	start := int32(0)
	for slot-start >= int32(l[topic].Partitions) {
		start += int32(l[topic].Partitions)
		topic++
	}
	at, size := uint32(slot-start)+uint32(salt), uint32(l[topic].Partitions)
	if at >= size {
		at %= size
	}
	return start + int32(at)
}
