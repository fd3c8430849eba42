package keyload

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file turns rates back into records, for a simulation.

// LongestRun keeps a run of very slow traffic well within the longest duration that the simulator accepts.
const LongestRun = traffic.MaxDuration / 2

// WarmupOneIn makes the first tenth of a run its warm-up, which does not count. Queues start empty, so the first
// records have too low a latency. A longer warm-up leaves fewer records to measure.
const WarmupOneIn = 10

// rateDigits is the number of significant digits in the rate or speed of a comparison. People read these values in a
// scenario, and further digits would change a load by only a few millionths.
const rateDigits = 6

// Replayable reports whether a simulation sends the recorded records, and not constant traffic. A replay is better where
// it is possible, because it has the real bursts.
func (t *Traffic) Replayable() bool {
	// A sample is not replayed, because its bursts would shrink as it is sped up to the stated rate. Aggregated rows
	// have no arrival times. Slowing a trace down much would turn the producer's batches into bursts.
	return t.Whole && t.Timed() && t.Speed() >= 1/NearFactor && !t.Aggregated() && t.fitsSimulator(t.Speed())
}

// fitsSimulator reports whether the simulator accepts the rows at a speed.
func (t *Traffic) fitsSimulator(speed float64) bool {
	// One stray timestamp, such as 0, can make a trace too long for the simulator.
	length := float64(t.Rows[len(t.Rows)-1].Time) - float64(t.Rows[0].Time)
	if length/min(1, speed) >= float64(LongestRun) {
		return false
	}
	return slices.ContainsFunc(t.keysWithRows(), func(key int32) bool { return int(key) != t.Null })
}

// Replay returns the records of [Traffic.Replayable] traffic, sped up to its rates.
func (t *Traffic) Replay() *traffic.Traffic {
	speed := units.Round(t.Speed(), rateDigits)
	return &traffic.Traffic{Keys: t.Table, Trace: t.Rows, KeyBucket: t.Counted.KeyBucket, Speed: speed, Sizes: t.sizes}
}

// AtPeak returns the keys and their times with the peak rate, and without a duration. A run then selects a window itself.
func (t *Traffic) AtPeak() *traffic.Traffic {
	c, rate := t.Counted, units.Round(t.PeakRate()/t.RecordSize, rateDigits)
	if !t.Timed() {
		return &traffic.Traffic{Keys: t.Table, Rate: rate, Sizes: t.sizes}
	}
	return &traffic.Traffic{Keys: t.Table, Trace: c.Trace, Timeline: c.Timeline, KeyBucket: c.KeyBucket, PeakRate: rate, Sizes: t.sizes}
}

// During returns constant traffic with the rates of a window, and without a duration. Its keys have the same indexes.
func (t *Traffic) During(w *Window) (_ *traffic.Traffic, err error) {
	run := &traffic.Traffic{Keys: t.Table, Sizes: t.sizes}
	if t.Bursty || t.Partial || t.weights != nil { // Otherwise every window has the shares of the input's own table.
		const precision = 1e9 // A table holds whole records. With so many, rounding changes no share that matters.
		// A run needs a key. If the window has only null keys, another keeps its few records beside their many.
		standIn := -1
		if t.Null >= 0 && t.LoadOf(t.Null, w).Rate >= w.Total()*(1-1/precision) {
			standIn = (t.Null + 1) % t.Keys
		}
		run.Keys, err = Scaled(t.Table, func(key int, _ string) float64 {
			if key == standIn && key != t.Null {
				return 1
			}
			share := t.LoadOf(key, w).Rate / w.Total()
			return precision * share * t.RecordSize / t.unit / max(1, t.of(t.Table.Records(key), t.Table.Bytes(key)))
		})
		if err != nil {
			return nil, err
		}
	}
	records, bytes := run.Keys.Total()
	run.Rate = units.Round(w.Total()/t.unit*float64(records)/t.of(records, bytes), rateDigits)
	return run, nil
}

// WindowOf returns the window in which a run of this traffic has its utilisation.
func (t *Traffic) WindowOf(run *traffic.Traffic) time.Duration {
	switch {
	case run.Replays():
		return time.Duration(float64(t.Width) / run.Speed)
	case run.PeakRate == 0: // Constant traffic stands for the worst window. Its busiest minute would be only noise.
		return run.Duration
	case t.Origin != nil && t.Bucket > 0: // newSample may have stretched the steps of a scenario.
		return time.Duration(t.Width/t.Bucket*t.Counted.Timeline.Width) * time.Second
	}
	return time.Duration(t.requested)
}

// These constants set the length of a comparison. More records give steadier latencies, and make the user wait longer.
const (
	comparedRecords     = 400_000 // the aim for constant traffic
	comparedSeconds     = 60      // the length if the aim would take longer
	comparedPerConsumer = 2000    // the minimum per fully loaded consumer; its utilisation then has an error of 3%
	maxComparedRecords  = 1e6     // the limit for constant traffic, which bounds the memory for a backlog

	// MaxReplayedRecords is the longest trace that a comparison replays. A longer one is reduced to its worst windows.
	MaxReplayedRecords = 2e6
)

// Compared returns traffic on which strategies are compared on up to n partitions, for threads that process the given rate.
// A replay shows real bursts, but the records of a sample are too sparse to queue as the topic's do. Unless it is 0,
// maxRecords limits a run at a constant rate.
func (t *Traffic) Compared(n int, threadRate float64, maxRecords int) *traffic.Traffic {
	if t.Replayable() && len(t.Rows) <= MaxReplayedRecords {
		return t.Replay()
	}
	run := t.AtPeak()
	run.Duration = t.ComparedTime(n, threadRate, maxRecords)
	// A scenario can name the distribution. But a table with merged keys is much quicker to simulate than all its keys, so it
	// stays if no other field than the user is asked about.
	if o := t.Origin; o != nil && o.IsPlain() && (t.Table.Sampling() == nil || o.Traffic.Key != "" || o.Traffic.Order != "") {
		return &traffic.Traffic{
			Users: o.Traffic.Users, Tenants: o.Traffic.Tenants, Key: o.Traffic.Key, Order: o.Traffic.Order,
			Rate: cmp.Or(run.Rate, run.PeakRate), Duration: run.Duration, Sizes: t.sizes,
		}
	}
	run.Origin = t.Origin
	return run
}

// ComparedTime returns the duration of [Traffic.Compared] at a constant rate.
func (t *Traffic) ComparedTime(n int, threadRate float64, maxRecords int) time.Duration {
	rate := t.PeakRate() / t.RecordSize
	loaded := min(math.Ceil(t.PeakRate()/threadRate*(1-roundingSlack)), float64(n)) // Idle consumers need no records.
	records := min(max(min(comparedRecords, comparedSeconds*rate), comparedPerConsumer*loaded), maxComparedRecords)
	if maxRecords > 0 {
		records = min(records, float64(maxRecords))
	}
	const digits = 2 // People read the duration, and its exact value is a free choice.
	seconds := units.Round(records/rate, digits)
	if t.Bursty && t.Measured { // A longer run would exaggerate the backlog of a burst.
		seconds = min(seconds, float64(t.Width)/1e9)
	}
	return time.Duration(math.Round(seconds * 1e9))
}

// Scaled returns a copy of a table in which the load that each key has for each tenant is multiplied by a factor.
func Scaled(source *keytable.Table, factor func(key int, tenant string) float64) (*keytable.Table, error) {
	table, index := new(keytable.Table), map[string]int{}
	table.SetTenants(source.TenantNames())
	for i, name := range source.TenantNames() {
		index[name] = i
	}
	for key := range source.Len() {
		// Every key is added, even without load, so that the copy has the same indexes as the source.
		if _, err := table.Add(source.Key(key), 0, 0, index[source.Tenant(key)]); err != nil {
			return nil, err
		}
		for load := range source.Tenants(key) {
			f := factor(key, load.Tenant)
			records, bytes := int64(f*float64(load.Records)), int64(f*float64(load.Bytes))
			if err := table.Count(key, records, bytes); err != nil {
				return nil, err
			}
			if len(index) > 0 {
				table.Attribute(key, index[load.Tenant], records, bytes)
			}
		}
	}
	return table, nil
}
