// Package minheap provides a generic binary heap. Unlike container/heap, it does not allocate for each element.
package minheap

// A Heap is a priority queue. Set Less before use.
type Heap[T any] struct {
	Less  func(a, b *T) bool
	Items []T // Items[0] is the minimum
}

// Len returns the number of elements.
func (h *Heap[T]) Len() int { return len(h.Items) }

// Push adds x.
func (h *Heap[T]) Push(x T) {
	h.Items = append(h.Items, x)
	for s, i := h.Items, len(h.Items)-1; i > 0; {
		parent := (i - 1) / 2
		if !h.Less(&s[i], &s[parent]) {
			return
		}
		s[i], s[parent] = s[parent], s[i]
		i = parent
	}
}

// Pop removes and returns the minimum. It panics if the heap is empty.
func (h *Heap[T]) Pop() T {
	top, last := h.Items[0], len(h.Items)-1
	h.Items[0] = h.Items[last]
	clear(h.Items[last:])
	h.Items = h.Items[:last]
	h.FixTop()
	return top
}

// FixTop restores the heap order after Items[0] has changed.
func (h *Heap[T]) FixTop() {
	for s, i := h.Items, 0; 2*i+1 < len(s); {
		child := 2*i + 1
		if child+1 < len(s) && h.Less(&s[child+1], &s[child]) {
			child++
		}
		if !h.Less(&s[child], &s[i]) {
			return
		}
		s[i], s[child] = s[child], s[i]
		i = child
	}
}
