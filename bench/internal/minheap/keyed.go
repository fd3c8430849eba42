package minheap

// A Keyed heap orders its values by an integer, such as a time. It needs no call for a comparison, which makes it about twice
// as fast as a [Heap]. The order of equal keys is arbitrary. The zero value is empty.
type Keyed[V any] struct{ items []item[V] }

type item[V any] struct {
	value V // first, because an empty last field would take space
	key   int64
}

// Len returns the number of values.
func (h *Keyed[V]) Len() int { return len(h.items) }

// Min returns the lowest key. It panics if the heap is empty.
func (h *Keyed[V]) Min() int64 { return h.items[0].key }

// Push adds a value.
func (h *Keyed[V]) Push(key int64, value V) {
	h.items = append(h.items, item[V]{})
	h.rise(len(h.items)-1, item[V]{value, key})
}

// rise puts x at the free place i, or above it.
func (h *Keyed[V]) rise(i int, x item[V]) {
	s := h.items
	for ; i > 0 && x.key < s[(i-1)/2].key; i = (i - 1) / 2 {
		s[i] = s[(i-1)/2]
	}
	s[i] = x
}

// Pop removes and returns the value with the lowest key. It panics if the heap is empty.
//
// The free place sinks to a leaf before the last item fills it (Wegener's bottom-up heapsort). That item nearly always belongs
// there, and the way down then has no branch that the processor could mispredict.
func (h *Keyed[V]) Pop() V {
	s, i := h.items, 0
	top, last := s[0].value, len(s)-1
	for child := 1; child < last; child = 2*i + 1 {
		var right int
		if s[child+1].key < s[child].key {
			right = 1
		}
		s[i], i = s[child+right], child+right
	}
	if i < last {
		h.rise(i, s[last])
	}
	h.items = s[:last]
	return top
}
