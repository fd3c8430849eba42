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

// Salted spreads each hot key over several keys, such as user-8831#0 to user-8831#7. Order is
// preserved only among records with the same salt.
//
// Its router is made for a simulation, and draws a random salt from the index of a record. So whoever calls its RouteKey
// must advance [routers.Batch.First], or a hot key always gets the same salt. A producer should call deploy.NewClient with
// a saved plan instead. To find hot keys by itself, it can call [hotkeys.Detector.Hot] and [Codec.Append], as in the
// example of [Codec.Append].
type Salted struct {
	// Hot provides the keys to salt. Set either Hot or Detect.
	Hot hotkeys.Source
	// Detect makes each producer detect hot keys. A detected key that cannot be salted is left
	// unchanged.
	Detect hotkeys.Online
	// Salts is the number of salts per key, from 1 to 65,536. 1 disables salting.
	Salts int
	// Choose selects each record's salt.
	Choose Choice
	// Place maps salts to partitions.
	Place Place
	// Codec appends the salts. Other keys are routed unchanged, without the escaping of
	// [Codec.AppendPlain].
	Codec Codec
	// Encoding is the key serialisation. Salts are appended to the key's text before it is
	// encoded.
	Encoding partition.KeyEncoding
	// Seed is the seed for ByRandom.
	Seed uint64
}

// maxSalts is the largest number of salts per key.
const maxSalts = 1 << 16

// A Choice is a method of selecting a record's salt.
type Choice uint8

const (
	// ByRandom picks a random salt.
	ByRandom Choice = iota
	// ByRoundRobin cycles through the salts from 0, separately for each producer and key.
	ByRoundRobin
	// ByRecord hashes the record's identity, so that a resent record reaches the same consumer. It
	// ignores Seed.
	ByRecord
)

// A Place is a method of mapping salts to partitions.
type Place uint8

const (
	// Hashed hashes the salted key like any other key. Salts may collide, so more salts do not
	// always help.
	Hashed Place = iota
	// Chosen sends the salts to partitions at equal distances, starting from the key's own. [ChooseSalts] finds suffixes
	// that land there, and the key can also stay unchanged. If the loads are known, a [Table] does better. Chosen uses
	// the whole topic, and must not wrap a router that reserves partitions, such as [Isolated].
	Chosen
)

// Stream numbers for [routers.Draw].
const (
	saltStream   = 110
	recordStream = 111
)

// Builder returns the Builder for the "salted" strategy. wrapped routes all keys, including salted
// ones. Building fails on invalid parameters and, with Hashed, on keys that cannot take a suffix,
// such as int64 keys.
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

// extend returns a copy of the key table with every salted variant of each hot key appended.
func (s Salted) extend(keys *keytable.Table, hot []int32) (*keytable.Table, error) {
	if len(hot)*s.Salts > keytable.MaxKeys-keys.Len() {
		return nil, fmt.Errorf("%d salts for each of %d hot keys exceed the key table limit", s.Salts, len(hot))
	}
	// A simulation builds this table a thousand times for invented keys, so its columns get their size at once.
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

// A saltChoice holds the salt chosen for a record, and its key's position among the hot keys.
type saltChoice struct{ rank, salt int32 }

// A saltedRouter implements [Salted] for known hot keys.
type saltedRouter struct {
	Salted
	wrapped    routers.Router
	layout     routers.Layout
	classifier hotKeyClassifier
	everHot    rankedSet // keys that are hot at some time
	hot        int       // size of everHot
	always     []int32   // those of them that are hot throughout
	first      int32     // index of the first salted key in the wrapped router's table

	nextSalt []uint16 // round-robin position by producer and hot key

	salted  routers.Batch // reused between batches
	keys    []int32       // reused between batches
	choices []saltChoice  // reused between batches
}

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
	r.salted.Entity = b.Entities()
	r.wrapped.Route(&r.salted, slots)
}

// choose selects a salt for each record index in list.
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

// saltDraws generates the ByRandom or ByRecord salts for one time slice of the stream.
type saltDraws struct{ base, salts uint64 }

func (s *Salted) draws(b *routers.Batch) saltDraws {
	if s.Choose == ByRecord {
		return saltDraws{routers.DrawBase(0, recordStream, b.Slice), uint64(s.Salts)}
	}
	return saltDraws{routers.DrawBase(s.Seed, saltStream, b.Slice), uint64(s.Salts)}
}

func (d saltDraws) salt(index int) int32 {
	hi, _ := bits.Mul64(routers.DrawAt(d.base, index), d.salts)
	return int32(hi)
}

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

// RouteKey implements [routers.KeyRouter]. Keys outside the table are never hot.
func (r *saltedRouter) RouteKey(key []byte, b *routers.Batch) int32 {
	return r.wrapped.(routers.KeyRouter).RouteKey(key, b)
}

func (r *saltedRouter) Splits(key int) bool {
	return r.everHot.set.has(int32(key)) != 0 || routers.SplitsKey(r.wrapped, key)
}

func (r *saltedRouter) Fixed(key int) (slot int32, ok bool) {
	if r.everHot.set.has(int32(key)) != 0 {
		return 0, false
	}
	return routers.FixedSlot(r.wrapped, key)
}

func (r *saltedRouter) Layout() routers.Layout { return r.layout }

// spaced returns the partition of a salt among n. The range assignor gives a consumer neighbouring partitions, so
// consecutive ones would often leave a whole salted key with one consumer.
func spaced(first, salt, salts, n int) int {
	return int((int64(first) + int64(salt)*int64(n)/int64(min(salts, n))) % int64(n))
}

// chosenSlot returns the slot of a chosen salt, within the topic of the key's own slot.
func (s *Salted) chosenSlot(l routers.Layout, slot, salt int32) int32 {
	topic := 0
	start := int32(0)
	for slot-start >= int32(l[topic].Partitions) {
		start += int32(l[topic].Partitions)
		topic++
	}
	return start + int32(spaced(int(slot-start), int(salt), s.Salts, l[topic].Partitions))
}
