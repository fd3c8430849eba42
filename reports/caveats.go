package reports

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// A remark on the table has one of three places. What a row needs is a mark on that row (rowmarks.go). What could go wrong
// with a row is a warning, and is in this file. What only explains a figure is for verbose output (notes.go).

// caveats returns the warnings that follow from the rows.
func (c *Comparison) caveats() (list []document.Caveat) {
	add := func(harm document.Harm, text string) {
		if text != "" {
			list = append(list, document.Caveat{Harm: harm, Text: text})
		}
	}
	switch {
	case c.NewTopic:
	case c.Grows() && c.Worst("lostRecords").Highest("lostRecords") > 0: // The answer and the table have that loss.
		add(document.Loss, "Adding partitions to a topic cannot be undone.")
	case c.Grows() || c.has(func(r *Row) bool { return r.Partitions > c.PartitionsToday }):
		add(document.Loss, "Adding partitions to a topic cannot be undone, and consumers can skip records that reach a new partition too early.")
	}
	add(document.Disruption, c.stalling())
	add(document.Disruption, c.heldBack())
	add(document.Disruption, c.fullBuffer())
	if c.MovesKeys() && !c.changes() {
		add(document.Disruption, "During a rollout, the records of a key that moves can be processed out of order.")
	}
	add(document.Disruption, c.observedLoss())
	if !c.has(func(r *Row) bool { return finding.Has(r.Findings, finding.HotKeysChange) }) { // Otherwise that warning has it.
		add(document.Doubt, c.hindsight())
	}
	return list
}

// stalling names the rows that fall behind at a load below their capacity, unless a finding or a quota accounts for that.
func (c *Comparison) stalling() string {
	rows := where(c.Results, func(r *Row) bool {
		return r.stalls() && r.HoldsBack() == 0 && !finding.Has(r.Findings, finding.FallsBehind)
	})
	if len(rows) == 0 {
		return ""
	}
	return fmt.Sprintf("With %s, no consumer is overloaded, but a backlog never clears.", c.fullNames(rows))
}

// heldBack says who waits for a quota. Of several rows, it takes one in which a tenant never catches up.
func (c *Comparison) heldBack() string {
	quotas := where(c.Results, func(r *Row) bool { return r.Quotas != nil })
	held := where(quotas, func(r *Row) bool { return r.Quotas.HeldBack() != nil && *r.QuotaRejected == 0 }) // Rejected records leave no backlog.
	if len(held) == 0 {
		return ""
	}
	r := held[max(0, slices.IndexFunc(held, (*Row).starves))]
	switch {
	case r.Untimed && r.starves(): // The rates are arbitrary.
		return fmt.Sprintf("With %s, a tenant that always exceeds its quota never catches up.", c.Name(r))
	case r.Untimed:
		return ""
	case len(quotas) > 1:
		return fmt.Sprintf("With %s: %s", c.Name(r), HeldBack(r.Quotas))
	}
	return HeldBack(r.Quotas)
}

// fullBuffer says when a fair queue stops protecting the other tenants.
func (c *Comparison) fullBuffer() string {
	rows := where(c.Results, func(r *Row) bool { return r.BufferSeconds > 0 && c.Delayed(r) > 0 })
	if len(rows) == 0 {
		return ""
	}
	return fmt.Sprintf("With %s, the other tenants are protected only until its buffer is full, after about %s.", c.Name(rows[0]),
		units.FormatSeconds(units.Round(rows[0].BufferSeconds, 2)))
}

// observedLoss is for the routers that promise nothing.
func (c *Comparison) observedLoss() string {
	rows := where(c.Results, func(r *Row) bool { return r.SplitObserved })
	if len(rows) == 0 {
		return ""
	}
	format := "With %s, order is observed and not guaranteed, so other traffic can reorder any %s."
	if every(rows, func(r *Row) bool { return r.Producers == 1 && r.SplitShare < 1 }) {
		format = "With %s, order is observed and not guaranteed. This simulates one producer. If its state decides the partition, " +
			"then a second producer or a restart can reorder any %s. Set Traffic.Producers to simulate more."
	}
	return fmt.Sprintf(format, c.nouns(rows), Entity(c.OrderedBy))
}
