package redrive

// ages counts waiting records by the tick since which they wait, to know the oldest.
type ages struct {
	counts []int // by tick
	oldest int   // no record is older
}

func (a *ages) add(tick int) {
	a.counts[tick]++
	a.oldest = min(a.oldest, tick)
}

func (a *ages) remove(tick int) { a.counts[tick]-- }

// at returns the age of the oldest, 0 if there is none.
func (a *ages) at(now int) int {
	for a.oldest < now && a.counts[a.oldest] == 0 {
		a.oldest++
	}
	return now - a.oldest
}
