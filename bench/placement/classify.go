package placement

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
)

// ObservedSpread returns the spread of loads that were counted, of which no keys are
// known: partition 0 first, at least one partition, none negative, all records and
// all bytes together in the range of int64. It is judged by the records or by the
// bytes.
func ObservedSpread(loads []Load, by Weight) *Spread {
	r := &Spread{
		Client: "observed", Partitions: len(loads), Unit: "partition", Basis: "measured", By: by,
		Load: slices.Clone(loads), TopKeys: []TopKey{}, Undecided: []Undecided{}, Warnings: []string{},
	}
	for p := range r.Load {
		r.Load[p].Partition = p
		r.Records += r.Load[p].Records
		r.Bytes += r.Load[p].Bytes
	}
	load, _ := r.loads()
	r.measure(new(metrics.Meter), load, make([]int64, len(loads)), r.bytes())
	r.Classify()
	if r.Verdict != nil {
		_, _, warning := r.classifyLoads(load)
		if warning != "" {
			r.Warnings = append(r.Warnings, warning)
		}
	}
	return r
}

// Classify sets the verdict and its reason from the other figures. Call it again
// after changing a figure, or the name of a key. The verdict of a compact spread
// stays.
func (r *Spread) Classify() {
	if r.Imbalance == nil {
		r.Verdict, r.Reason = nil, "no record is placed by its key"
		if r.By == Lag {
			r.Reason = "there is no lag"
		}
		if r.By == Bytes && r.Bytes == 0 && r.Records > 0 {
			r.Reason = "the bytes are unknown"
		}
		return
	}
	if r.Compact() {
		return
	}
	var verdict metrics.Verdict
	load, keys := r.loads()
	if r.HotKey == nil {
		verdict, r.Reason, _ = r.classifyLoads(load)
	} else {
		verdict, r.Reason = r.verdictInput(load, keys).Judge()
	}
	r.Verdict = &verdict
}

// classifyLoads judges loads without keys.
func (r *Spread) classifyLoads(load []int64) (v metrics.Verdict, reason, warning string) {
	if r.By == Lag { // Like bytes, lag has no distribution to test against.
		v, _, _ = metrics.JudgeBytes(r.Unit, load)
		share := float64(slices.Max(load)) / float64(sum(load))
		return v, fmt.Sprintf("%s %d has %s of the lag", r.Unit, heaviest(load), units.FormatPercent(share)), ""
	}
	if r.By == Bytes {
		return metrics.JudgeBytes(r.Unit, load)
	}
	return metrics.JudgeLoads(r.Unit, load)
}

// measure sets the figures that follow from the load, keys and bytes per partition
// alone. Bytes are nil if none are known.
func (r *Spread) measure(meter *metrics.Meter, load, keys, bytes []int64) {
	b := meter.Measure(load)
	r.Imbalance, r.CeilingShare = finite(b.Imbalance), finite(b.CeilingShare)
	r.CV, r.Gini, r.Entropy, r.Idle = finite(b.CV), finite(b.Gini), finite(b.Entropy), b.Idle
	if bytes != nil {
		r.BytesImbalance = finite(metrics.Imbalance(bytes))
	}
	test := metrics.ChiSquare{Statistic: math.NaN(), P: math.NaN()}
	switch {
	case r.Keys > 0 || r.Records == 0 && r.By == Records:
		r.Counted, test = "keys", metrics.KeyCounts(keys)
	case r.By == Records:
		r.Counted, test = "records", metrics.RecordCounts(load)
	}
	r.ChiSquared, r.PValue = finite(test.Statistic), finite(test.P)
}

// setOccupancy sets the occupancy if there are few keys.
func (r *Spread) setOccupancy(keys []int64) {
	placed, highest := int(sum(keys)), int(slices.Max(keys))
	if placed == 0 || placed >= metrics.FewKeysPerPartition*r.Partitions {
		return
	}
	o := metrics.NewOccupancy(placed, r.Partitions)
	r.Occupancy = &Occupancy{
		KeysMax: highest, KeysMaxExpected: o.Mean(), KeysMaxPValue: 1 - o.AtMost(highest-1),
		IdleExpected: metrics.ExpectedIdle(placed, r.Partitions),
	}
}

// verdictInput returns what a verdict is made of, beside the load and keys per
// partition; there must be a hot key.
func (r *Spread) verdictInput(load, keys []int64) metrics.Figures {
	hot := r.Of(r.HotKey.Records, r.HotKey.TopKey.Bytes)
	f := metrics.Figures{
		Unit: r.Unit, Partitions: r.Partitions, Imbalance: *r.Imbalance, Idle: r.Idle,
		Of: string(r.By), Load: sum(load), Keys: int(sum(keys)), KeysMax: int(slices.Max(keys)),
		HotKey: r.HotKey.Name(), HotKeyLoad: hot, HotKeyExcess: orNaN(r.HotKey.ExcessShare),
		TopLoad: hot,
		PValue:  orNaN(r.PValue), ImbalancePValue: orNaN(r.ImbalancePValue),
	}
	for _, k := range r.TopKeys { // the first that is placed by its bytes is the heaviest
		if k.Partition != nil {
			f.TopLoad = max(f.TopLoad, r.Of(k.Records, k.Bytes))
			break
		}
	}
	return f
}

// loads returns what the partitions carry, and their keys.
func (r *Spread) loads() (load, keys []int64) {
	load, keys = make([]int64, len(r.Load)), make([]int64, len(r.Load))
	for p, l := range r.Load {
		load[p], keys[p] = r.Of(l.Records, l.Bytes), int64(l.Keys)
	}
	return load, keys
}

// bytes returns the bytes of the partitions, nil if none are known.
func (r *Spread) bytes() []int64 {
	if r.Bytes == 0 {
		return nil
	}
	bytes := make([]int64, len(r.Load))
	for p, l := range r.Load {
		bytes[p] = l.Bytes
	}
	return bytes
}

// heaviest returns the partition with the greatest load, the first of several.
func heaviest(load []int64) int { return slices.Index(load, slices.Max(load)) }

func sum(loads []int64) int64 {
	var all int64
	for _, load := range loads {
		all += load
	}
	return all
}

func orNaN(f *float64) float64 {
	if f == nil {
		return math.NaN()
	}
	return *f
}
