package redrive

// ages tracks the age of the oldest waiting record.
type ages struct {
	counts []int // waiting records by start tick
	oldest int   // lower bound on the oldest start tick
}

func (a *ages) add(tick int) {
	a.counts[tick]++
	a.oldest = min(a.oldest, tick)
}

func (a *ages) remove(tick int) { a.counts[tick]-- }

// at returns the age of the oldest record, or 0 if none is waiting.
func (a *ages) at(now int) int {
	for a.oldest < now && a.counts[a.oldest] == 0 {
		a.oldest++
	}
	return now - a.oldest
}
