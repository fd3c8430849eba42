package reports

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// A mark after the name of a row says what the row takes beyond the setup, so that none looks good unnoticed by having more.

const partitionerMark = "‡" // The tables of benchmarks use * and † for other things.

func consumersMark(n int) string { return fmt.Sprintf("(+%d)", n) }

// marks follows the name of a row in a setup. It is empty if the row needs nothing more.
func (c *Comparison) marks(r *Row, setup []*Row) (marks string) {
	if n := moreConsumers(r, setup); n > 0 {
		marks += " " + consumersMark(n)
	}
	if c.needsPartitioner(r) {
		marks += " " + partitionerMark
	}
	return marks
}

func moreConsumers(r *Row, setup []*Row) int {
	return r.ExtraConsumers + max(0, r.Consumers-smallestGroup(setup).Consumers)
}

// needsPartitioner is like the function of that name, but also knows whether the keys can take a salt as a suffix.
func (c *Comparison) needsPartitioner(r *Row) bool {
	_, salts := r.Strategy.(*strategy.Salted)
	return needsPartitioner(r) || salts && c.NoSuffixes
}

// nameTerms explains the marks and the unusual words in the names of the rows.
func (c *Comparison) nameTerms() (terms []document.Term) {
	add := func(name, meaning string) { terms = append(terms, document.Term{Name: name, Meaning: meaning}) }
	if c.has(choosesPartitions) {
		add("quiet partitions", "the least loaded ones; other salts land wherever they hash")
	}
	if c.has(c.needsPartitioner) {
		add(partitionerMark, "needs keyspread's own partitioner in the producers")
	}
	var extra []int
	for _, setup := range c.Setups() {
		for _, r := range setup {
			if n := moreConsumers(r, setup); n > 0 && !slices.Contains(extra, n) {
				extra = append(extra, n)
			}
		}
	}
	if len(extra) == 1 {
		add(consumersMark(extra[0]), "needs "+units.Plural(extra[0], "more consumer"))
	} else if len(extra) > 1 {
		add("(+n)", "needs that many more consumers")
	}
	return terms
}

// choosesPartitions reports whether the row salts onto quiet partitions.
func choosesPartitions(r *Row) bool {
	s, salts := r.Strategy.(*strategy.Salted)
	return salts && (s.Chosen || s.Table != nil)
}

// lossTerms explains the words that stand in place of a plain ordering loss, where the line of that column does not cover them.
func (c *Comparison) lossTerms() (terms []document.Term) {
	entity := Entity(c.OrderedBy)
	if c.OrderedBy == "" && c.MovesKeys() && c.has(func(r *Row) bool { return r.splitsAnyKey() && r.OwnWindow }) {
		terms = append(terms, document.Term{Name: "any " + entity, Meaning: "no key keeps a guarantee; the churn of such a row is that of the peak"})
	}
	if c.has(func(r *Row) bool { return r.SplitObserved }) {
		terms = append(terms, document.Term{Name: "seen", Meaning: fmt.Sprintf("only observed: the traffic of each %s that went to several partitions", entity)})
	}
	return terms
}
