package formats

import (
	"context"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file reads a table again with each unused measure, as --columns would select it. Unlike a doubted count, a measure
// nearly always gives other shares than the records do. So the user is asked only if the verdict changes.

// A Reversal returns the factor by which another reading of an input changes a load that decides a verdict, or 0 if all
// verdicts stay.
type Reversal func(other *traffic.Traffic) (factor float64, err error)

// CheckMeasures returns at most one finding about the unused columns of sizes and durations.
//
// The finding is a [finding.UnusedMeasure] if a column reverses a verdict, or cannot be compared. Sizes can do so only for rates
// in bytes. For rates in records, the finding is any [finding.UnevenBytes] on so many partitions, from a column that is used or
// not. Each unused column takes one or two passes over the input. The errors are those of ctx and of [placement.Spread].
func (in *Input) CheckMeasures(ctx context.Context, inBytes bool, partitions int, reversal Reversal) ([]finding.Finding, error) {
	topic := in.Topic.Resized(partitions)
	if inBytes && in.Traffic.HasSizes() { // The sizes decide the load, whatever the count is.
		return nil, nil
	}
	sizesDecide := inBytes || finding.Has(in.Findings, NoRepeats) // See roleOf.
	var sizes []measure                                           // those that can only cause a warning
	for _, m := range in.unused {
		if m.role == bytesRole && !sizesDecide {
			sizes = append(sizes, m)
			continue
		}
		var factor float64
		other, err := in.readBy(m, in.roleOf(m))
		if err == nil {
			factor, err = reversal(other.Traffic)
		}
		if factor > 0 || err != nil {
			f := in.question(m)
			f.Value = factor
			return []finding.Finding{f}, ctx.Err()
		}
	}
	if in.Traffic.HasSizes() {
		return in.unevenBytes(ctx, topic)
	}
	for _, m := range sizes {
		other, err := in.readBy(m, bytesRole)
		if err != nil { // No verdict depends on these sizes.
			continue
		}
		found, err := other.unevenBytes(ctx, topic)
		if len(found) > 0 {
			found[0].Column, found[0].With = m.name, in.question(m).With
		}
		if len(found) > 0 || err != nil {
			return found, err
		}
	}
	return nil, ctx.Err()
}

// HasUnusedMeasures reports whether the input is a table with a column of sizes or durations that no flag has settled.
func (in *Input) HasUnusedMeasures() bool { return in.unused != nil }

func (in *Input) unevenBytes(ctx context.Context, topic partition.Topic) ([]finding.Finding, error) {
	balance, err := placement.Spread(ctx, in.Traffic, topic, placement.Options{})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(balance.Findings, func(f finding.Finding) bool { return f.Code != finding.UnevenBytes }), nil
}

// roleOf returns the role in which the user selects a measure. Beside rates or shares, the size of a record is unknown, so
// sizes too can only replace the count. If each key has one row and no count, a size is likely to be that count, as after
// groupby().size() in pandas.
func (in *Input) roleOf(m measure) role {
	if finding.Has(in.Findings, finding.RelativeWeights) || finding.Has(in.Findings, NoRepeats) {
		return countRole
	}
	return m.role
}

// question returns the blocker for a measure, without its Value.
func (in *Input) question(m measure) finding.Finding {
	with := in.given.Columns
	with.Key, with.Tenant = "", "" // These have their own flags, which stay as they are.
	without := with
	*with.field(in.roleOf(m)) = m.selector
	*without.field(m.role) = m.instead
	f := finding.Finding{Code: finding.UnusedMeasure, Severity: finding.Blocker, Column: m.name, Without: without.flags()}
	if !m.means {
		f.With = with.flags()
	}
	return f
}

// readBy reads the input again, with a measure in a role.
func (in *Input) readBy(m measure, r role) (*Input, error) {
	o := in.given
	o.Note, o.Progress, o.OnRows = nil, nil, nil
	o.SkipBad = math.MaxInt // A cell such as N/A must not raise a question. The other columns are known to be good.
	*o.Columns.field(r) = m.selector
	o.tried = m
	return loadAgain(in.Name, o)
}
