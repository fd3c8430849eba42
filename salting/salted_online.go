package salting

import (
	"errors"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// An onlineRouter implements [Salted] for hot keys that are detected at run time. Their salted
// forms are not in the key table, so it routes them with RouteKey.
type onlineRouter struct {
	Salted
	keys       *keytable.Table
	wrapped    routers.KeyRouter
	layout     routers.Layout
	classifier hotKeyClassifier
	nextSalt   map[producerKey]int32 // round-robin positions
	everHot    keySet                // keys detected as hot so far

	// fixed means that hot records do not affect the wrapped router's state. It can then route a
	// whole batch, and the slots of hot records are overwritten afterwards.
	fixed bool

	runSplitter
	key []byte        // reused between records
	one routers.Batch // reused between records
}

type producerKey struct {
	key    uint64
	source int
}

func (s Salted) online(wrapped routers.Builder, keys *keytable.Table, partitions int) (routers.Router, error) {
	if s.Place == Hashed {
		for i := range keys.Len() { // Use the first non-null key to check that the encoding allows salts.
			if key := keys.Key(i); key != nil {
				if _, err := s.salted(key, s.Salts-1); err != nil {
					return nil, err
				}
				break
			}
		}
	}
	router, err := wrapped(keys, partitions)
	if err != nil {
		return nil, err
	}
	keyRouter, ok := router.(routers.KeyRouter)
	if !ok {
		return nil, errors.New("salted: hot key detection requires the wrapped router to be a routers.KeyRouter")
	}
	return &onlineRouter{
		Salted: s, keys: keys, wrapped: keyRouter, layout: routers.LayoutOf(router, partitions),
		classifier: s.hotKeyConfig().classifier(keys.Len()),
		nextSalt:   make(map[producerKey]int32), everHot: newKeySet(keys.Len()), fixed: allFixed(router, keys.Len()),
	}, nil
}

func (r *onlineRouter) Route(b *routers.Batch, slots []int32) {
	list, d := r.classifier.hotRecords(b), r.draws(b)
	if len(list) == 0 || r.fixed || r.Place == Chosen {
		r.wrapped.Route(b, slots)
	}
	if len(list) == 0 {
		return
	}
	for _, i := range list {
		r.everHot.add(b.Key[i])
	}
	if r.Place == Chosen {
		for _, i := range list {
			slots[i] = r.chosenSlot(r.layout, slots[i], r.salt(uint64(b.Key[i]), b, int(i), d))
		}
		return
	}
	r.each(b, list, func(part *routers.Batch, from, to int, hot bool) {
		switch {
		case hot:
			for i := from; i < to; i++ {
				k := b.Key[i]
				r.one = b.Part(i, i+1)
				slots[i] = r.place(r.keys.Key(int(k)), r.salt(uint64(k), b, i, d), &r.one)
			}
		case !r.fixed:
			r.wrapped.Route(part, slots[from:to])
		}
	})
}

func (r *onlineRouter) salt(key uint64, b *routers.Batch, i int, d saltDraws) int32 {
	if r.Choose != ByRoundRobin {
		return d.salt(b.First + i)
	}
	t := producerKey{key, sourceOf(b, i)}
	salt := r.nextSalt[t]
	r.nextSalt[t] = (salt + 1) % int32(r.Salts)
	return salt
}

// place routes the salted key. It falls back to the original key if salting or routing fails.
func (r *onlineRouter) place(key []byte, salt int32, one *routers.Batch) int32 {
	one.Entity = one.Entities()
	if salted, err := r.encode(key, salt); err == nil && key != nil {
		if slot := r.wrapped.RouteKey(salted, one); slot >= 0 {
			return slot
		}
	}
	return r.wrapped.RouteKey(key, one)
}

// encode returns the salted key. The next call may reuse the slice.
func (r *onlineRouter) encode(key []byte, salt int32) ([]byte, error) {
	if r.Encoding == partition.Raw {
		r.key = r.Codec.Append(r.key[:0], key, int(salt))
		return r.key, nil
	}
	return r.salted(key, int(salt))
}

// RouteKey implements [routers.KeyRouter].
func (r *onlineRouter) RouteKey(key []byte, b *routers.Batch) int32 {
	if key == nil || !r.classifier.isHot(key, b) {
		return r.wrapped.RouteKey(key, b)
	}
	salt := r.salt(idOf(key), b, 0, r.draws(b))
	if r.Place == Hashed {
		r.one = *b
		return r.place(key, salt, &r.one)
	}
	slot := r.wrapped.RouteKey(key, b)
	if slot < 0 {
		return slot
	}
	return r.chosenSlot(r.layout, slot, salt)
}

// Splits implements [routers.Splitter]. Any key may become hot.
func (r *onlineRouter) Splits(int) bool { return true }

// Adapts implements [routers.AdaptiveRouter].
func (r *onlineRouter) Adapts() bool { return true }

// Layout implements [routers.LayoutRouter].
func (r *onlineRouter) Layout() routers.Layout { return r.layout }

// Inherit implements [routers.StatefulRouter].
func (r *onlineRouter) Inherit(from routers.Router) {
	if before, ok := from.(*onlineRouter); ok {
		transferDetector(before.classifier, r.classifier)
		r.nextSalt, r.everHot = before.nextSalt, before.everHot
		routers.TransferState(before.wrapped, r.wrapped)
	}
}
