package metrics

import "iter"

// reorderStats holds the reordering metrics of one entity.
type disorder struct {
	reordered uint32 // number of reordered records
	buffer    uint32 // peak number of records waiting for an earlier one
	extent    uint32 // largest reordering extent
	freeFrom  uint32 // position of the last reordered record
}

// A reorderTable holds reorderStats by entity. Pages are allocated on demand, because most
// entities are never reordered.
type disorders []*[disorderPage]disorder

const disorderPage = 64

func newDisorders(entities int) disorders {
	return make(disorders, (entities+disorderPage-1)/disorderPage)
}

func (d disorders) of(entity int32) *disorder {
	page := &d[entity/disorderPage]
	if *page == nil {
		*page = new([disorderPage]disorder)
	}
	return &(*page)[entity%disorderPage]
}

// all yields the entities that have reordered records.
func (d disorders) all() iter.Seq2[int, *disorder] {
	return func(yield func(int, *disorder) bool) {
		for i, page := range d {
			if page == nil {
				continue
			}
			for j := range page {
				if v := &page[j]; v.reordered > 0 && !yield(i*disorderPage+j, v) {
					return
				}
			}
		}
	}
}
