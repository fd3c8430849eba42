package formats

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file keeps when the rows were sent: in a trace while that fits in memory, and always in a timeline.

const rowBytes = 32 // the size of a traffic.Row

// noteTime adds a row to the timeline, and to the trace at a time in nanoseconds.
func (in *collector) noteTime(key int, at int64, r *row) {
	if in.timeColumns != nil {
		in.keyTimes.add(key, r.at.second)
	}
	in.dayAndMonth.add(r.at)
	if r.counted || r.values != nil {
		// Euclid's algorithm finds the period by which the table was grouped: if all times are multiples of 3,600, the
		// rows are hours. See period.
		for rest := r.at.second; rest != 0; {
			in.timeStep, rest = rest, in.timeStep%rest
		}
	}
	// A trace grows with the records, and the timeline does not. The trace gets as much memory as the keys.
	if in.given.Memory != nil && int64(len(in.trace))*rowBytes > in.given.Memory.ForKeys() {
		in.dropTrace()
	}
	if err := in.timeline.AddKey(r.at.second, key, r.records, r.bytes); err != nil {
		in.fatal = fmt.Errorf("%s: %w", in.log.name, err)
	}
	if in.trace != nil {
		tenant := in.counter.TenantIndex(r.tenant)
		if len(in.trace) == cap(in.trace) && in.given.Memory.ForKeys() > 4*int64(len(in.trace))*rowBytes { // append grows by only a quarter.
			in.trace = slices.Grow(in.trace, len(in.trace))
		}
		in.trace = append(in.trace, traffic.Row{Time: at, Key: int32(key), Tenant: tenant, Records: r.records, Bytes: r.bytes})
	}
}

// dropTrace gives up a trace that is optional.
func (in *collector) dropTrace() {
	if in.Times == Replay {
		return
	}
	if len(in.trace) > 0 {
		in.log.note(in.log.name + ": the trace does not fit in --memory; keeping only the hot keys of each time window")
		if in.lostTrace = in.Times == Rows; in.lostTrace { // A profile has a limit on its buckets.
			in.refineTimeline()
		}
	}
	in.trace = nil
}

// mostBuckets lets a month keep buckets of 15 s. Narrower ones would have too few records to show their hot keys.
const mostBuckets = 200_000

// refineTimeline counts the trace again in as many buckets as its memory holds. A window slides over a trace, but only from
// bucket to bucket over a timeline, so buckets of a minute could cut a burst in two, and halve its load.
func (in *collector) refineTimeline() {
	const fewest = 6000 // A day keeps buckets of 15 s.
	in.timeline = &traffic.Timeline{Fine: in.timeline.Fine, MaxBuckets: int(min(max(fewest, in.given.Memory.ForKeys()/traffic.BucketBytes), mostBuckets))}
	for _, r := range in.trace { // The first timeline has taken the same times without an error.
		_ = in.timeline.AddKey(time.Unix(0, r.Time).Unix(), int(r.Key), r.Records, r.Bytes)
	}
}

// checkResolution returns an error if the buckets that have replaced a trace are too wide to show its busiest window.
func (in *collector) checkResolution(keys *keytable.Table) error {
	const bucketsPerWindow = 4 // A burst as long as the window then loses at most an eighth.
	t := in.timeline
	widest := max(1, int64(cmp.Or(in.given.Windows.Window, time.Minute)/time.Second)/bucketsPerWindow)
	if !in.lostTrace || t.Width <= widest || in.counts.present && t.Width <= in.period() {
		return nil
	}
	// Either the whole trace must fit with all its keys, or enough buckets.
	factor := float64(in.rows*rowBytes) / float64(in.given.Memory.ForKeys())
	if s := keys.Sampling(); s != nil { // The kept keys fill from half to all of their share.
		factor = max(factor, float64(s.Keys)/float64(max(1, keys.Len()))+2)
	}
	const width = 15 // seconds; the widest that a timeline has below a minute
	if buckets := t.Width * int64(len(t.Records)) / width; buckets <= mostBuckets && widest >= width {
		factor = min(factor, float64(buckets*traffic.BucketBytes)/float64(in.given.Memory.ForKeys()))
	}
	const margin = 1.1 // The advised value must not fail by a few rows.
	return fmt.Errorf("%s: cannot find the busiest window from %s to %s, because %w, or export a shorter period", in.log.name,
		t.Start(0).Format(time.DateOnly), t.Start(len(t.Records)-1).Format(time.DateOnly),
		in.given.Memory.Fits(int64(margin*max(1, factor)*float64(in.given.Memory.bytes))))
}
