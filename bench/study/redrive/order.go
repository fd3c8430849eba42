package redrive

import "slices"

// A reorderTracker measures per-key reordering.
type reorderTracker struct {
	handled    [][]int32 // sequence numbers of each key, sorted
	inversions int64     // pairs in the wrong order
	reordered  int64     // messages handled after a later message (RFC 4737)
}

func (o *reorderTracker) add(key, sequence int32) {
	list := o.handled[key]
	at, _ := slices.BinarySearch(list, sequence+1)
	if later := len(list) - at; later > 0 {
		o.inversions += int64(later)
		o.reordered++
	}
	o.handled[key] = slices.Insert(list, at, sequence)
}

// superseded reports whether a later message with this key has been handled.
func (o *reorderTracker) superseded(key, sequence int32) bool {
	list := o.handled[key]
	return len(list) > 0 && list[len(list)-1] > sequence
}
