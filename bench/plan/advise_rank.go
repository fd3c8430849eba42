package plan

import (
	"cmp"
	"slices"
)

// compare ranks proposals: feasible ones first; then those that keep the order of all
// keys; then those that give all members of a group as many partitions; then those with
// the fewest partitions, see [adviser.worth].
func (a *planner) compare(x, y *Proposal) int {
	rank := func(p *Proposal) []float64 {
		return []float64{indicator(!p.Feasible), indicator(a.losesOrder(p.Strategy)), indicator(!a.demand.dividesEvenly(p.Partitions)), a.score(p)}
	}
	return cmp.Or(slices.Compare(rank(x), rank(y)), cmp.Compare(x.Partitions, y.Partitions))
}

// score returns what the partitions of a plan count: a quarter more if they do not
// divide well, so that 12 are better than 11, but 7 than 12; up to twice as many if they
// suit these keys by chance; and twice as many if every producer needs a partitioner of
// one's own.
func (a *planner) score(p *Proposal) float64 {
	score := float64(p.Partitions) * (2 - p.SimilarKeys)
	if !a.demand.isDivisible(p.Partitions) {
		score *= 1.25
	}
	if p.Strategy != keyHash {
		score *= 2
	}
	return score
}

func indicator(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
