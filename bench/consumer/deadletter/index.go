package deadletter

import (
	"cmp"
	"slices"
	"sort"

	"github.com/tidwall/btree"
)

// An index sorts the records that await approval. Policies and expiry select a contiguous span of
// it, so they never visit the other records.
type index struct {
	tree    *btree.BTreeG[*Record]
	compare func(a, b *Record) int
}

func newIndex(compare func(a, b *Record) int) index {
	less := func(a, b *Record) bool { return cmp.Or(compare(a, b), cmp.Compare(a.arrival, b.arrival)) < 0 }
	return index{btree.NewBTreeGOptions(less, btree.Options{NoLocks: true}), compare}
}

func compareAge(a, b *Record) int { return cmp.Compare(a.Quarantined, b.Quarantined) }

func compareCause(a, b *Record) int {
	return cmp.Or(cmp.Compare(a.Replays, b.Replays), cmp.Compare(a.Failure.Service, b.Failure.Service),
		cmp.Compare(a.Failure.Class, b.Failure.Class), compareAge(a, b))
}

// A span is the positions [from, to) of an index. It is valid while the queue is locked.
type span struct {
	index
	from, to int
}

// between returns the records that sort from first to last, inclusive.
func (x index) between(first, last *Record) span {
	at := func(i int) *Record {
		r, _ := x.tree.GetAt(i)
		return r
	}
	return span{x,
		sort.Search(x.tree.Len(), func(i int) bool { return x.compare(at(i), first) >= 0 }),
		sort.Search(x.tree.Len(), func(i int) bool { return x.compare(at(i), last) > 0 })}
}

func (s span) len() int { return max(0, s.to-s.from) }

// records returns the records in arrival order. They must not be modified.
func (s span) records() []*Record {
	list := make([]*Record, s.len())
	for i := range list {
		list[i], _ = s.tree.GetAt(s.from + i)
	}
	slices.SortFunc(list, func(a, b *Record) int { return cmp.Compare(a.arrival, b.arrival) })
	return list
}
