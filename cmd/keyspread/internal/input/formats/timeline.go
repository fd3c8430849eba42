package formats

import (
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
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
	if in.Memory != nil && int64(len(in.trace))*rowBytes > in.Memory.ForKeys() {
		in.dropTrace()
	}
	if err := in.timeline.AddKey(r.at.second, key, r.records, r.bytes); err != nil {
		in.fatal = fmt.Errorf("%s: %w", in.name, err)
	}
	if in.trace != nil {
		tenant := in.counter.TenantIndex(r.tenant)
		if len(in.trace) == cap(in.trace) && in.Memory.ForKeys() > 4*int64(len(in.trace))*rowBytes { // append grows by only a quarter.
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
		in.note(in.name + ": the trace does not fit in --memory; keeping only the hot keys of each time window")
		in.refineTimeline()
	}
	in.trace = nil
}

// refineTimeline counts the trace again in as many buckets as its memory holds. A window slides over a trace, but only from
// bucket to bucket over a timeline, so buckets of a minute could cut a burst in two, and halve its load.
func (in *collector) refineTimeline() {
	const (
		fewest = 6000    // A day keeps buckets of 15 s.
		most   = 200_000 // So does a month. Narrower buckets would have too few records to show their hot keys.
	)
	in.timeline = &traffic.Timeline{Fine: in.timeline.Fine, MaxBuckets: int(min(max(fewest, in.Memory.ForKeys()/traffic.BucketBytes), most))}
	for _, r := range in.trace { // The first timeline has taken the same times without an error.
		_ = in.timeline.AddKey(time.Unix(0, r.Time).Unix(), int(r.Key), r.Records, r.Bytes)
	}
}
