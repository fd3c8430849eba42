package scan

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// Counts stand for what producers sent only if they agree with the offsets. All of these findings set Value to the
// imbalance by offsets and Limit to that of the counts, unless the scan covers only some partitions.
const (
	// Aborted is like [profile.Compacted] for aborted records. It blocks only if compaction may have a part.
	Aborted finding.Code = "aborted-records"
	// OpenTransaction means that open transactions hide Count of Total offsets, most of them on Partition. For a
	// dead-letter topic, only Count is set.
	OpenTransaction finding.Code = "open-transaction"
)

const (
	// A busy transactional producer always has a few open or aborted records.
	negligible = 0.01
	// A larger error in a load or an imbalance can change the answer.
	tolerable = 0.1
)

// gaps describes the offsets of a scan that have neither a record nor a transaction marker.
type gaps struct {
	aborted   bool      // the broker has listed an aborted transaction
	compacted int64     // offsets in gaps that no aborted transaction can explain
	end       time.Time // of the latest record that follows a gap
	latest    time.Time // of all records
}

// add notes a record, or a marker, that follows the given number of missing offsets.
func (g *gaps) add(r *kgo.Record, missing int64, afterAbort bool) {
	if r.Timestamp.After(g.latest) {
		g.latest = r.Timestamp
	}
	if missing == 0 {
		return
	}
	if !afterAbort {
		g.compacted += missing
	}
	if r.Timestamp.After(g.end) {
		g.end = r.Timestamp
	}
}

// intactSince returns a whole second from which there are records but no gaps, or the zero time.
func (g *gaps) intactSince() time.Time {
	since := g.end.Truncate(time.Second).Add(time.Second).UTC()
	if g.end.IsZero() || since.After(g.latest) {
		return time.Time{}
	}
	return since
}

// offsetFindings compares the counts of each partition with its offsets.
func (s *scanner) offsetFindings() (found []finding.Finding) {
	var counted, sent, visible, hidden, all []int64
	for _, c := range s.cursors {
		size := c.End - c.Start - c.skipped + c.removedBefore
		offsets := size - max(0, c.End-c.next)
		counted = append(counted, c.records)
		sent = append(sent, offsets-c.markers)
		visible = append(visible, size)
		hidden = append(hidden, c.hidden)
		all = append(all, size+c.hidden)
	}
	add := func(f finding.Finding, loads []int64, blocks bool) {
		if blocks {
			f.Severity = finding.Blocker
		}
		if len(s.cursors) == s.result.Partitions && len(s.cursors) > 1 && sum(counted) > 0 {
			f.Value = metrics.Imbalance(loads)
			f.Limit = metrics.Imbalance(counted)
		}
		if blocks || float64(f.Count) > negligible*float64(f.Total) {
			found = append(found, f)
		}
	}

	// Missing records lower the rate and the shares of the hot keys, even if they leave the balance as it is.
	missing := finding.Finding{
		Code: profile.Compacted, Count: sum(sent) - sum(counted), Total: sum(sent), Time: s.gaps.intactSince(),
	}
	blocks := differs(sum(counted), sum(sent)) || differs(slices.Max(counted), slices.Max(sent))
	// Aborts get the blame if compaction explains less than half of the missing records.
	if s.gaps.aborted && 2*s.gaps.compacted < missing.Count {
		// The counts are just what a read_committed group gets. But a gap near an aborted transaction does not show
		// its cause, so in a compacted topic it can also be a hot key.
		missing.Code = Aborted
		blocks = blocks && s.result.Assignment.Compacted || differs(sum(counted), sum(counted)+s.gaps.compacted)
	}
	add(missing, sent, blocks)

	// Open transactions only end the period early, which is harmless if they do so on all partitions.
	open := finding.Finding{
		Code: OpenTransaction, Count: sum(hidden), Total: sum(all),
		Partition: s.cursors[slices.Index(hidden, slices.Max(hidden))].Partition,
	}
	add(open, all, differs(metrics.Imbalance(visible), metrics.Imbalance(all)))
	return found
}

// differs reports whether a value is too far from the true one to stand for it.
func differs[T int64 | float64](value, truth T) bool {
	return math.Abs(float64(truth-value)) > tolerable*float64(value)
}

func sum(values []int64) (total int64) {
	for _, n := range values {
		total += n
	}
	return total
}
