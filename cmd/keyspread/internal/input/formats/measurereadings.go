package formats

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	benchmetrics "github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/partition"
)

// This file reads a table again with each unused measure, as --columns would select it. Unlike a doubted count, a measure
// nearly always gives other shares than the records do. So the user is asked only if the verdict changes.

// CheckMeasures returns at most one finding about the unused columns of sizes and durations. Each of the setups is a demand
// whose topic and group today have a verdict. Setups without partitions are left out.
//
// The finding is a [finding.UnusedMeasure] if a column reverses one of the verdicts, or cannot be compared. Sizes can do so only
// for rates in bytes. For rates in records, the finding is any [finding.UnevenBytes] on the last setup, from a column that is
// used or not. Each unused column takes one or two passes over the input. The errors are those of ctx and of [placement.Spread].
func (in *Input) CheckMeasures(ctx context.Context, setups ...plan.Demand) ([]finding.Finding, error) {
	setups = slices.DeleteFunc(setups, func(d plan.Demand) bool { return d.Partitions == 0 })
	if len(setups) == 0 {
		return nil, nil
	}
	inBytes, topic := setups[0].By == placement.Bytes, in.Topic.Resized(setups[len(setups)-1].Partitions)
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
		factor, err := in.reversal(m, setups)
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

// SetupOf returns the first plan of an advice as a setup for [Input.CheckMeasures], with the given Demand.PeakRate. Without a
// feasible plan, the setup has no partitions.
func SetupOf(a *plan.Advice, peakRate float64) plan.Demand {
	d, _ := a.Deployed()
	d.PeakRate = peakRate
	d.Consumers, d.Threads = a.Plans[0].Consumers, a.Plans[0].Threads // These carry any growth.
	return d
}

func (in *Input) unevenBytes(ctx context.Context, topic partition.Topic) ([]finding.Finding, error) {
	balance, err := placement.Spread(ctx, in.Traffic, topic, placement.Options{})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(balance.Findings, func(f finding.Finding) bool { return f.Code != finding.UnevenBytes }), nil
}

// distinctLoad is the factor by which two loads must differ to reverse a verdict. It is the room that the usual limit leaves.
// Real durations vary from key to key, and a plan is often just below the limit, so a lower factor would question most plans.
// With a higher factor, a column could take a topic from within the limit to an overload without a word.
const distinctLoad = 1 / benchmetrics.UtilisationLimit

// reversal returns the factor by which a measure changes a load that decides a verdict, or 0 if all verdicts stay.
func (in *Input) reversal(m measure, setups []plan.Demand) (float64, error) {
	other, err := in.readBy(m, in.roleOf(m))
	if err != nil {
		return 0, err
	}
	crosses := func(limit, a, b float64) bool {
		return min(a, b) <= limit && limit < max(a, b) && max(a, b) > distinctLoad*min(a, b)
	}
	topic := in.Topic
	if topic.Client.System != "Kafka" { // The planner knows only Kafka, and one hash shows a costly key as well as another.
		topic.Client = nil
	}
	for _, d := range setups {
		first, limit, err := plan.Utilisations(in.Traffic, topic, d)
		if err != nil { // Then there is no verdict to reverse.
			continue
		}
		second, _, err := plan.Utilisations(other.Traffic, topic, d)
		if err != nil {
			return 0, err
		}
		a, b := slices.Max(first), slices.Max(second)
		// A plan can have accepted a load above the limit, and then has less room.
		outgrowsPlan := d.Base != nil && (a <= 1 && b > 1 || b > max(limit, distinctLoad*a))
		if crosses(limit, a, b) || crosses(1, a, b) || outgrowsPlan {
			return b / a, nil
		}
		// A key with many records can hide a costly one, and the remedy for the former would not help.
		for i := range first {
			if 0 < first[i] && first[i] <= limit && second[i] > 1 {
				return second[i] / first[i], nil
			}
		}
	}
	return 0, nil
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

// loadAgain is like [Load] for an input that has been read before.
func loadAgain(name string, o Options) (*Input, error) {
	if o.Reopen == nil {
		return nil, errors.ErrUnsupported
	}
	file, err := o.Reopen()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return Load(file, name, o)
}

// keptBytes is the most of a pipe that is kept for a second reading. It holds about a million rows. A higher value would
// take memory from the keys.
const keptBytes = 64 << 20

// keepPipe makes a pipe readable again, if the pipe is short and its first line names a measure.
func (in *collector) keepPipe(src *source, f format) {
	if in.Reopen != nil || !f.columns {
		return
	}
	isSeparator := func(c rune) bool { return strings.ContainsRune(",;|:\t\"", c) } // These also surround the names of JSON.
	names := strings.FieldsFunc(string(src.sample(sampleSize).firstLine()), isSeparator)
	isMeasure := func(name string) bool {
		return measureNamed(name).role != unused && !slices.Contains(roleNames[:], columnName(name))
	}
	if f.name != Parquet && !slices.ContainsFunc(names, isMeasure) { // The names of Parquet are at its end.
		return
	}
	const copies = 4 // The buffer doubles as it grows, and the reader later overwrites it.
	if all := src.sample(int(min(keptBytes, cmp.Or(in.Memory.ForKeys()/copies, keptBytes)))); all.whole && src.err == io.EOF {
		text := bytes.Clone(all.text)
		in.Reopen = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil }
		in.given.Reopen = in.Reopen
	}
}
