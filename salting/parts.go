package salting

import (
	"slices"

	"github.com/keyspread/keyspread/partition/routers"
)

// A partsRouter is a router that supports [Parts].
type partsRouter interface {
	parts(key int) (slots []int32, available int)
}

// Parts returns the slots over which r splits a key, one per salt or candidate partition, so
// duplicates are possible. available is the number of slots that r could have chosen from. The
// list is empty if r does not split the key or its slots vary.
func Parts(r routers.Router, key int) (slots []int32, available int) {
	if p, ok := r.(partsRouter); ok {
		return p.parts(key)
	}
	return nil, 0
}

// An equalRouter is a router that supports [EqualParts].
type equalRouter interface {
	// dividesEqually reports whether each of the key's parts gets the same share of its records at all times.
	dividesEqually(key int) bool
}

// EqualParts is like [Parts] for a key whose slots each get the same share of its records, whatever the time and the
// load. The load of such a key can be calculated without routing its records. The list is empty for any other key.
func EqualParts(r routers.Router, key int) (slots []int32) {
	if e, ok := r.(equalRouter); ok && e.dividesEqually(key) {
		slots, _ = Parts(r, key)
	}
	return slots
}

func (r *saltedRouter) dividesEqually(key int) bool { return slices.Contains(r.always, int32(key)) }

func (r *tableRouter) dividesEqually(int) bool { return true }

func (r *separateRouter) dividesEqually(key int) bool {
	return r.alwaysHot.has(int32(key)) != 0 && EqualParts(r.hot.router, key) != nil
}

func (r *saltedRouter) parts(key int) (slots []int32, available int) {
	if r.everHot.set.has(int32(key)) == 0 {
		return nil, 0
	}
	first := r.first + r.everHot.rank(int32(key))*int32(r.Salts)
	for salt := range int32(r.Salts) {
		index := first + salt
		if r.Place == Chosen {
			index = int32(key)
		}
		slot, ok := routers.FixedSlot(r.wrapped, int(index))
		if !ok {
			return nil, 0
		}
		if r.Place == Chosen {
			slot = r.chosenSlot(r.layout, slot, salt)
		}
		slots = append(slots, slot)
	}
	return slots, r.layout[0].Partitions
}

// parts returns the slot of each salt if the key has ever been detected as hot.
func (r *onlineRouter) parts(key int) (slots []int32, available int) {
	if !r.fixed || r.everHot.has(int32(key)) == 0 {
		return nil, 0
	}
	home, _ := routers.FixedSlot(r.wrapped, key)
	one := routers.Batch{Time: make([]int64, 1), Key: []int32{int32(key)}}
	for salt := range int32(r.Salts) {
		slot := r.chosenSlot(r.layout, home, salt)
		if r.Place == Hashed {
			slot = r.place(r.keys.Key(key), salt, &one)
		}
		slots = append(slots, slot)
	}
	return slots, r.layout[0].Partitions
}

func (r *twoChoicesRouter[P]) parts(key int) (slots []int32, available int) {
	c := r.choices[key+1]
	if c.first < 0 {
		return nil, 0
	}
	return []int32{int32(c.first), int32(c.second)}, r.n
}

// parts uses the hot router for keys that are ever hot, and the cold router otherwise.
func (r *separateRouter) parts(key int) (slots []int32, available int) {
	s := &r.cold
	if slots, _ := Parts(r.hot.router, key); r.everHot.set.has(int32(key)) != 0 || r.online && len(slots) > 0 {
		s = &r.hot
	}
	slots, available = Parts(s.router, key)
	for i, slot := range slots {
		slots[i] = s.slot(slot)
	}
	return slots, available
}

func (r *tableRouter) parts(key int) (slots []int32, available int) {
	if route := r.routeOf(key); len(route) > 1 {
		return append(slots, route...), r.layout[0].Partitions
	}
	return nil, 0
}
