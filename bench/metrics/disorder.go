package metrics

import "iter"

// reorderStats holds the reordering metrics of one entity.
type reorderStats struct {
	reordered     uint32 // number of reordered records
	buffer        uint32 // peak number of records waiting for an earlier one
	extent        uint32 // largest reordering extent
	lastReordered uint32 // position of the last reordered record
}

// A reorderTable holds reorderStats by entity. Pages are allocated on demand, because most
// entities are never reordered.
type reorderTable []*[reorderPageSize]reorderStats

const reorderPageSize = 64

func newReorderTable(entities int) reorderTable {
	return make(reorderTable, (entities+reorderPageSize-1)/reorderPageSize)
}

func (d reorderTable) at(entity int32) *reorderStats {
	page := &d[entity/reorderPageSize]
	if *page == nil {
		*page = new([reorderPageSize]reorderStats)
	}
	return &(*page)[entity%reorderPageSize]
}

// all yields the entities that have reordered records.
func (d reorderTable) all() iter.Seq2[int, *reorderStats] {
	return func(yield func(int, *reorderStats) bool) {
		for i, page := range d {
			if page == nil {
				continue
			}
			for j := range page {
				if v := &page[j]; v.reordered > 0 && !yield(i*reorderPageSize+j, v) {
					return
				}
			}
		}
	}
}
