package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
)

// This file has the constraint that follows from Demand.MeasuredRate. Suppose that a database slows down, and that each
// of 6 consumers processes 5 records per second instead of 100. Offsets show the same as for a group that is too small.
// But 120 partitions would only send more queries to that database, and could never be removed.

// LimitsCount reports whether MeasuredRate keeps the planner from adding partitions for the sake of the consumers. It does so
// unless the demand itself asks the planner for a count: that of a new topic, or that of the option [Partitions] without To.
func (d *Demand) LimitsCount() bool {
	return d.MeasuredRate && d.Partitions > 0 && (d.To > 0 || d.Choice != Partitions)
}

// justifiedCount returns the highest count that does not depend on the throughput of a consumer. That is today's, the
// proposed one, or the one that the write limit would call for even with the fastest consumers.
func (ch chooser) justifiedCount(ctx context.Context) int {
	count := max(ch.demand.Partitions, ch.demand.To)
	fast := with(ch, func(d *Demand) {
		d.ConsumerRate = UnlimitedRate
		d.To = 0
		d.Choice = ""
		d.Compacted, d.Joined = false, false // Such a topic can still move to a larger one.
	})
	if c := fast.cheapestOf(ctx, fast.allowed()); c != nil {
		return max(count, c.partitions)
	}
	return count
}

// sharedLimit returns a warning if a measured throughput decides the answer: a stated one would give more partitions,
// or the plan has those that the user has asked for.
func (w whatIf) sharedLimit(ctx context.Context, a *Advice, best *remedy, remedies []*remedy) []finding.Finding {
	d := w.demand
	f := finding.Finding{
		Code: finding.SharedLimit, Value: d.ConsumerRate, Count: int64(d.groupToday()), Total: int64(d.Partitions),
	}
	switch asked := d.To > d.Partitions || !d.LimitsCount(); {
	case !d.MeasuredRate:
		return nil
	case asked && best.obstacle == "", !d.LimitsCount():
		return []finding.Finding{f}
	}
	stated := with(w, func(d *Demand) {
		d.MeasuredRate = false
		d.MaxPartitions = a.Demand.MaxPartitions
	})
	c := cmp.Or(stated.cheapestOf(ctx, stated.allowed()), new(candidate))
	// A refusal whose ways out are all on more partitions has none here, so it must lead to them.
	hasWayOut := best.obstacle == "" || best.obstacle == OtherClient || a.Binding != nil ||
		best.obstacle == KeyTooLarge && slices.ContainsFunc(remedies, func(r *remedy) bool {
			return r.choice.treatsHotKeys() && r.candidate != nil
		})
	if c.partitions <= d.MaxPartitions && hasWayOut {
		return nil
	}
	f.Partitions = d.MaxPartitions
	return []finding.Finding{f}
}
