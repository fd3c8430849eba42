package redrive

import "slices"

// order watches in which order the messages of each key are handled.
type order struct {
	handled    [][]int32 // sequence numbers of each key, sorted
	inversions int64     // pairs in the wrong order
	reordered  int64     // messages for which a later one came before (RFC 4737)
}

// add notes that a message of a key was handled.
func (o *order) add(key, sequence int32) {
	list := o.handled[key]
	at, _ := slices.BinarySearch(list, sequence+1)
	if later := len(list) - at; later > 0 {
		o.inversions += int64(later)
		o.reordered++
	}
	o.handled[key] = slices.Insert(list, at, sequence)
}

// passed tells whether a later message of the key was handled.
func (o *order) passed(key, sequence int32) bool {
	list := o.handled[key]
	return len(list) > 0 && list[len(list)-1] > sequence
}
