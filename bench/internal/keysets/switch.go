package keysets

import (
	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
)

// Today is the study of the setup from which changes of routing start. It is safe for concurrent use.
type Today struct {
	*Study
	change  keyload.Change
	backlog keyload.Cost // of a change that moves no key
}

// Today returns the study as the starting point for changes, with today's consumer group g. Of change, it uses only the
// transit time and the lag.
func (s *Study) Today(g keyload.Group, change keyload.Change) *Today {
	change.From.Group = g
	t := &Today{Study: s, change: change}
	t.backlog = t.meanCost(s, g, func(int) keyload.Moves { return keyload.Moves{Small: make([]float64, len(g.Owners))} })
	return t
}

// WithBacklog returns cost with the backlog that all changes from t start with, whichever key sets cost was calculated for.
// See [keyload.Cost.From].
func (t *Today) WithBacklog(cost keyload.Cost) keyload.Cost { return cost.From(t.backlog) }

// Switch returns the cost of a change from t to another setup and consumer group, summarised over the key sets as by
// [MeanCost].
func (t *Today) Switch(to *Study, g keyload.Group) keyload.Cost {
	if t.setup.Varies || to.setup.Varies {
		return t.WithBacklog(t.meanCost(to, g, func(keySet int) keyload.Moves {
			first, count := fewProbes(keySet, len(g.Owners))
			return t.probeMoves(to, keySet, first, count)
		}))
	}
	// The small keys keep their names if a setup has a bias. And if they outnumber the probes, those names show more exactly
	// how many keys move.
	small := t.probeMoves(to, 0, 0, manyProbes)
	biased := t.setup.biased || to.setup.biased
	moreExact := t.keySets.Keys > manyProbes && small.SmallKeys > 0
	var generated keyload.Moves
	keyed := !t.routings[0].Keyless && !to.routings[0].Keyless
	if keyed && (biased || moreExact) {
		generated = t.generatedMoves(to)
	}
	if keyed && biased {
		small = generated
	}
	cost := t.meanCost(to, g, func(int) keyload.Moves { return small })
	if keyed && moreExact {
		cost.KeysMoved = t.keySets.Moved(generated).KeyShare()
	}
	return t.WithBacklog(cost)
}

// meanCost returns the cost over the key sets that both studies have. The function gives the moves of the small keys.
func (t *Today) meanCost(to *Study, g keyload.Group, small func(keySet int) keyload.Moves) keyload.Cost {
	costs := make([]keyload.Cost, min(len(t.routings), len(to.routings)))
	c, large := t.change, make([]bool, len(t.keySets.Large))
	var today, later []int
	for i := range costs {
		c.From.Routing, c.To = t.routings[i].Routing, keyload.Setup{Routing: to.routings[i].Routing, Group: g}
		before, after := c.From.Parts, c.To.Parts
		for position := range large {
			today, before = takeSlots(today[:0], before, position)
			later, after = takeSlots(later[:0], after, position)
			// Without keys today, no key has a partition to leave.
			large[position] = !c.From.Keyless && (c.To.Keyless || keyload.Differs(today, later, to.setup.Partitions))
		}
		c.Moves = small(i)
		c.Moves.Large = large
		costs[i] = t.keySets.Switch(c)
	}
	return MeanCost(costs)
}

// takeSlots appends the slots of the first parts, as far as they have a position, and returns the other parts.
func takeSlots(slots []int, parts []keyload.Part, position int) ([]int, []keyload.Part) {
	for ; len(parts) > 0 && parts[0].Position == position; parts = parts[1:] {
		slots = append(slots, parts[0].Slot)
	}
	return slots, parts
}

// probeMoves returns the moves of the small keys that some probes show under a key set.
func (t *Today) probeMoves(to *Study, keySet, first, count int) keyload.Moves {
	before, after := t.routings[keySet], to.routings[keySet]
	m := keyload.Moves{Small: make([]float64, len(before.Unkeyed))}
	if before.Keyless || t.keySets.Mean.Small == 0 {
		return m
	}
	probes := make([]float64, len(m.Small))
	for i := first; i < first+count; i++ {
		slot := before.Probe(i)
		probes[slot]++
		if after.Keyless || keyload.Differs([]int{slot}, []int{after.Probe(i)}, to.setup.Partitions) {
			m.Small[slot]++
		}
	}
	m.SmallKeys = floats.Sum(m.Small) / float64(count)
	m.SmallRecords = m.SmallKeys
	for slot, moved := range m.Small {
		m.Small[slot] = m.SmallKeys // A slot without a probe is taken to be like the others.
		if probes[slot] > 0 {
			m.Small[slot] = moved / probes[slot]
		}
	}
	return m
}

// generatedMoves returns the moves under the generated names, in one pass over the keys.
func (t *Today) generatedMoves(to *Study) keyload.Moves {
	slot := make([]int, 1)
	today := func(key int) []int {
		slot[0] = t.setup.Generated(key)
		return slot
	}
	return t.keySets.Moves(today, len(t.change.From.Owners), func(key int) bool {
		return keyload.Differs(today(key), []int{to.setup.Generated(key)}, to.setup.Partitions)
	})
}
