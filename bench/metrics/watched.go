package metrics

import "math/bits"

// A denseIndex assigns consecutive indexes to a subset of the entities, using a bitset with prefix
// counts.
type denseIndex struct {
	all   bool
	words []indexWord
	n     int // size of the subset
}

type indexWord struct {
	set    uint64
	before int32 // number of bits set in earlier words
}

// newDenseIndex indexes the wanted entities in [0, n). It includes all of them if wanted is nil or
// selects nearly all.
func newDenseIndex(n int, wanted func(int) bool) denseIndex {
	if wanted == nil {
		return denseIndex{all: true, n: n}
	}
	w := denseIndex{words: make([]indexWord, (n+63)/64)}
	for i := range n {
		word := &w.words[i/64]
		if i%64 == 0 {
			word.before = int32(w.n)
		}
		if wanted(i) {
			word.set |= 1 << (i % 64)
			w.n++
		}
	}
	if w.n >= n-n/8 { // The memory saved would not justify the lookups.
		return denseIndex{all: true, n: n}
	}
	return w
}

// index returns the index of entity i, or -1 if it is not in the subset.
func (w *denseIndex) index(i int32) int {
	if w.all {
		return int(i)
	}
	word := &w.words[i>>6]
	if word.set>>(uint(i)&63)&1 == 0 {
		return -1
	}
	return int(word.before) + bits.OnesCount64(word.set&(1<<(uint(i)&63)-1))
}

func (w *denseIndex) each(f func(entity, index int)) {
	if w.all {
		for i := range w.n {
			f(i, i)
		}
		return
	}
	index := 0
	for i, word := range w.words {
		for set := word.set; set != 0; set &= set - 1 {
			f(i*64+bits.TrailingZeros64(set), index)
			index++
		}
	}
}
