package placement

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file reports the loads in the busiest windows, for callers that have no consumers.

// WindowOptions say how the times of traffic are read. The zero value is valid.
type WindowOptions struct {
	By          Weight        // the unit of the loads and of Rate
	RecordBytes float64       // the mean size, for traffic without sizes
	Rate        float64       // that of the topic, of which the traffic may be a sample; 0 if it has all records
	Window      time.Duration // the default is a minute; a sparse sample gets longer windows
}

func (o WindowOptions) read(t *traffic.Traffic, topic partition.Topic) (*keyload.Input, error) {
	return keyload.Read(t, topic, keyload.Options{InBytes: o.By == Bytes, RecordBytes: o.RecordBytes, PeakRate: o.Rate, Window: o.Window})
}

// Loads returns the records or bytes of each partition under a routing, over the whole period. It includes the records
// without a key. It fails for an invalid routing, and for overflow, whose loads depend on the rates.
// A faulty partitioner gives a [*partition.Fault].
func Loads(keys *keytable.Table, topic partition.Topic, routing *deploy.Plan, by Weight) (_ []float64, err error) {
	defer fault.Recover(&err)
	if err := check(topic.WithDefaults()); err != nil {
		return nil, err
	}
	if routing != nil && routing.Overflow != nil {
		return nil, finding.Invalid("routing", "use Advice.Apply", "with overflow, a key has no fixed partitions")
	}
	digests := keytable.NewDigests(keys, topic.WithDefaults().Client.ForEncoding(topic.Encoding))
	t := keyload.OfCounts(keys, digests, by == Bytes, float64(by.Of(keys.Total())))
	r, err := deployed(t, routing, topic.Partitions)
	if err != nil {
		return nil, err
	}
	return r.In(t.Mean).Slots, nil
}

// deployed returns where a plan sends the keys on n partitions, before any overflow. A nil plan hashes all keys.
func deployed(t *keyload.Traffic, plan *deploy.Plan, n int) (*keyload.Routing, error) {
	hashed := t.Hashing(n)
	if plan == nil || !plan.Routes() || plan.Overflow != nil {
		return hashed, nil
	}
	fixed, err := plan.PartitionsOf(t.Table)
	if err != nil {
		return nil, err
	}
	open := keyload.EachAlone(n).Owners
	for _, r := range plan.Isolated {
		open = slices.DeleteFunc(open, func(p int) bool { return slices.Contains(r.Partitions, p) })
	}
	if t.Null >= 0 && fixed[t.Null] != nil {
		open = fixed[t.Null]
	}
	return t.Route(func(key int) []int {
		if fixed[key] == nil {
			return hashed.SlotsOf(key)
		}
		return fixed[key]
	}, keyload.Even(n, open)), nil
}

// PeakFactor returns the rate in the busiest window of recorded traffic, divided by the mean rate. There is a doubt if the
// traffic covers less than a day. The error says why the times show no peak at all.
func PeakFactor(t *traffic.Traffic, o WindowOptions) (factor float64, doubts []finding.Finding, err error) {
	const peakLasts = 2 * time.Hour // A longer window would average a daily peak with the quieter hours around it.
	in, err := o.read(t, partition.Topic{})
	if err != nil {
		return 0, nil, err
	}
	switch _, hidden := in.HiddenPeak(); {
	case !in.RecordedInTime() || in.Peak() == 0:
		return 0, nil, errors.New(cmp.Or(in.NoRate, "the input has no timestamps to show the peak"))
	case hidden || in.Widened && in.Width > int64(peakLasts) || in.Width >= min(in.Duration(), int64(units.Day)):
		return 0, nil, errors.New("the times of the input are too few or too coarse to show the peak")
	}
	factor = in.PeakFactor()
	if !in.CoversDay() {
		doubts = []finding.Finding{{Code: finding.ShortTrace, Duration: time.Duration(in.Duration()), Value: factor}}
	}
	return factor, doubts, nil
}

// A Peak is what the times of recorded traffic contribute to a plan.
type Peak struct {
	Imbalances []float64 // by partition count, of hashed keys in the busiest window, or over the whole period without usable times
	Rate       float64   // the traffic's own in that window, per second and in the unit of the options; 0 without usable times
}

// PeakOf returns the peak in the windows that a plan uses. The imbalances are for the topic's partition count, and then
// for any others. It fails for invalid traffic, and with a [finding.HiddenBursts] if missing times hide the peak.
// A faulty partitioner gives a [*partition.Fault].
func PeakOf(recorded *traffic.Traffic, topic partition.Topic, o WindowOptions, others ...int) (peak Peak, err error) {
	defer fault.Recover(&err)
	in, err := o.read(recorded, topic)
	if err != nil {
		return Peak{}, err
	}
	if finding.Blocked(in.Gaps) {
		return Peak{}, in.Gaps[0]
	}
	if in.Timed() {
		peak.Rate = in.RecordedRate()
	}
	counts := append([]int{topic.Partitions}, others...)
	t := perWindow(in.Sample, slices.Max(counts))
	for _, n := range counts {
		peak.Imbalances = append(peak.Imbalances, busiestPartition(t, t.Hashing(n)).Imbalance)
	}
	return peak, nil
}

// BusiestWindow returns the window in which a partition has its highest load, as a plan for a sample finds it. A nil routing
// hashes all keys. Windows last longer than o says if the traffic is sparse, and the doubts then say so. The result is nil
// without usable times, and if one window covers all of the traffic. It fails for invalid traffic or an invalid routing.
// A faulty partitioner gives a [*partition.Fault].
func BusiestWindow(
	recorded *traffic.Traffic, topic partition.Topic, routing *deploy.Plan, o WindowOptions,
) (_ *Window, doubts []finding.Finding, err error) {
	defer fault.Recover(&err)
	in, err := o.read(recorded, topic)
	if err != nil {
		return nil, nil, err
	}
	if !in.Timed() || in.Peak() == 0 {
		return nil, in.Gaps, nil
	}
	if in.Widen(keyload.WindowRecords); in.Width >= in.Covered() {
		return nil, in.LongWindows(), nil
	}
	t := perWindow(in.Sample, topic.Partitions)
	r, err := deployed(t, routing, topic.Partitions)
	if err != nil {
		return nil, nil, err
	}
	w := busiestPartition(t, r)
	w.Burst = largestBurst(t, r)
	return w, in.LongWindows(), nil
}

// perWindow returns the traffic of a sample for n partitions, with amounts per window as its rates. Without consumers, the
// chance by which a partition gets more records in one window is no finding, so the rows count as a sample.
func perWindow(s keyload.Sample, n int) *keyload.Traffic {
	s.Measured, s.Whole = false, false
	return keyload.New(s, 1, s.Peak()/float64(n))
}

// busiestPartition returns the window in which a partition has the highest load.
func busiestPartition(t *keyload.Traffic, r *keyload.Routing) *Window {
	if t.PeakRate() == 0 {
		return new(Window)
	}
	each := keyload.EachAlone(len(r.Unkeyed))
	highest, at := t.HighestRates(r, each.Owners), t.WorstWindow(keyload.Setup{Routing: r, Group: each}).Span
	bursty := t.Bursty
	// Many keys can have a burst on one partition, although each is too small to stand out.
	bursts := t.SlotBursts(r)
	for _, p := range slices.Sorted(maps.Keys(bursts)) {
		if amount := t.Count(r, bursts[p])[p]; amount > keyload.WindowError*floats.Max(highest) {
			highest[p], at, bursty = amount, bursts[p], true
		}
	}
	w := &Window{Imbalance: metrics.OverMean(floats.Max(highest), t.PeakRate(), len(highest)), Partition: floats.MaxIdx(highest)}
	w.Bursty = bursty
	if t.Origin == nil {
		w.Start, w.Seconds = t.StartOf(at), float64(t.Width)/1e9
	}
	return w
}

// A Burst is the share that a key has of all load in one time window.
type Burst struct {
	Share float64        // 0 if no key exceeds its mean share by more than chance
	Key   partition.Name // as text in the topic's key encoding
	Start time.Time      // time of the window's first record
}

// largestBurst returns the highest share of any key. At night, one key can have most of very little traffic, which harms
// nobody. So a window counts only if a partition has its mean load at the peak, and if chance cannot explain the share.
func largestBurst(t *keyload.Traffic, r *keyload.Routing) (largest Burst) {
	const fewestRecords = keyload.WindowRecords / 2 // A burst need not come at the peak.
	for i, loads := range t.SlotRates(r) {
		w := t.Windows[i]
		if !t.Bursty || t.RecordsIn(w.Span) < fewestRecords || slices.Max(loads) < t.PeakRate()/float64(len(loads)) {
			continue
		}
		for _, k := range t.Top {
			if share := k.Rates[i] / w.Total(); share > largest.Share {
				largest = Burst{Share: share, Key: t.Table.Name(k.Key, t.Encoding), Start: t.StartOf(w.Span)}
			}
		}
	}
	return largest
}
