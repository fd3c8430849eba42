package placement

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
)

// ObservedSpread analyses measured partition loads without keys. The loads are indexed by
// partition. They must be non-empty and non-negative, and their totals must fit in an int64.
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
	r.measure(load, make([]int64, len(loads)), r.bytes())
	r.Classify()
	if r.Verdict != nil {
		_, _, warning := r.classifyLoads(load)
		if warning != "" {
			r.Warnings = append(r.Warnings, warning)
		}
	}
	return r
}

// Classify sets Verdict and Reason from the metrics. Call it again after redacting keys, because
// Reason names the hot key. If [Spread.Compact] is true, the verdict does not change.
func (r *Spread) Classify() {
	if r.Imbalance == nil {
		r.Verdict, r.Reason = nil, "No records are partitioned by key."
		if r.By == Lag {
			r.Reason = "No partition has lag."
		}
		if r.By == Bytes && r.Bytes == 0 && r.Records > 0 {
			r.Reason = "The input has no record sizes."
		}
		return
	}
	if r.Biased {
		r.Verdict, r.Reason = nil, "The scan may not represent the topic, so there is no verdict."
		return
	}
	if r.Compact() {
		return
	}
	var verdict metrics.Verdict
	load, keys := r.loads()
	if r.HotKey == nil {
		verdict, r.Reason, _ = r.classifyLoads(load)
		if r.Basis == "measured" && len(r.TopKeys) > 0 {
			format := "The largest key has %s of the %s."
			if r.TopKeys[0].Key == nil {
				format = "%s of the %s have no key, so the producer chose their partitions."
			}
			r.Reason = fmt.Sprintf(format, units.FormatPercent(r.TopKeys[0].Share), r.By)
		}
	} else {
		verdict, r.Reason = r.verdictInput(load, keys).Classify()
	}
	r.Verdict = &verdict
	if len(r.TopKeys) > 0 && r.TopKeys[0].Records < r.ReliableCount {
		r.Reason = "No key is frequent enough for this sample to count it reliably."
	}
	if r.inconclusive(verdict) {
		r.Verdict, r.Reason = nil, "The sample is too small for a verdict."
	}
	if e := orNaN(r.ImbalanceError); e > 0 {
		r.Reason += fmt.Sprintf(" Sampling can change the imbalance by up to %.2f.", max(e, 0.01))
	}
}

// inconclusive reports whether a verdict from a sample could differ for the complete data.
func (r *Spread) inconclusive(v metrics.Verdict) bool {
	if (v == metrics.HotKey || v == metrics.FewKeys) && r.HotKey != nil && r.HotKey.Records < r.ReliableCount {
		return true
	}
	return math.Abs(orNaN(r.Imbalance)-metrics.UnevenImbalance) < orNaN(r.ImbalanceError)
}

// classifyLoads judges the balance from partition loads alone, for inputs without keys.
func (r *Spread) classifyLoads(load []int64) (v metrics.Verdict, reason, warning string) {
	if r.By == Lag { // No statistical test applies to lag, so treat it like bytes.
		v, _, _ = metrics.ClassifyBytes(r.Unit, load)
		share := float64(slices.Max(load)) / float64(sum(load))
		return v, fmt.Sprintf("The worst %s, %d, has %s of the lag.", r.Unit, heaviest(load), units.FormatPercent(share)), ""
	}
	if r.By == Bytes {
		return metrics.ClassifyBytes(r.Unit, load)
	}
	return metrics.ClassifyLoads(r.Unit, load)
}

// measure sets the metrics that depend only on per-partition totals. The bytes slice may be nil.
func (r *Spread) measure(load, keys, bytes []int64) {
	imbalance := metrics.Imbalance(load)
	r.Imbalance, r.CeilingShare = finite(imbalance), finite(1/imbalance)
	r.CV, r.Idle = finite(metrics.CV(load)), metrics.Idle(load)
	if bytes != nil {
		r.BytesImbalance = finite(metrics.Imbalance(bytes))
	}
	test := metrics.ChiSquare{Statistic: math.NaN(), P: math.NaN()}
	switch {
	case r.ImbalanceError != nil:
	case r.Keys > 0 || r.Records == 0 && r.By == Records:
		r.Counted, test = "keys", metrics.KeyCounts(keys)
	case r.By == Records:
		r.Counted, test = "records", metrics.RecordCounts(load)
	}
	r.ChiSquared, r.PValue = finite(test.Statistic), finite(test.P)
}

// setOccupancy sets Occupancy if the topic has few keys per partition.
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

// verdictInput gathers the metrics that determine the verdict. r.HotKey must not be nil.
func (r *Spread) verdictInput(load, keys []int64) metrics.VerdictInput {
	hot := r.Of(r.HotKey.Records, r.HotKey.TopKey.Bytes)
	f := metrics.VerdictInput{
		Unit: r.Unit, Partitions: r.Partitions, Imbalance: *r.Imbalance,
		LoadUnit: string(r.By), Load: sum(load), Keys: int(sum(keys)), KeysMax: int(slices.Max(keys)),
		HotKey: r.HotKey.Name(), HotKeyLoad: hot, HotKeyExcess: orNaN(r.HotKey.ExcessShare),
		TopLoad: hot, SplitKeys: sum(keys) > int64(r.Keys),
		PValue: orNaN(r.PValue), ImbalancePValue: orNaN(r.ImbalancePValue),
	}
	if r.ImbalanceError != nil {
		f.Keys = r.Keys // A sweep counts only the keys of the sample.
	}
	for _, k := range r.TopKeys { // Find the largest key that has a partition.
		if k.Partition != nil && (k.Key != nil || r.Basis != "measured") {
			f.TopLoad = max(f.TopLoad, r.Of(k.Records, k.Bytes))
			break
		}
	}
	return f
}

// loads returns the load and key count of each partition.
func (r *Spread) loads() (load, keys []int64) {
	load, keys = make([]int64, len(r.Load)), make([]int64, len(r.Load))
	for p, l := range r.Load {
		load[p], keys[p] = r.Of(l.Records, l.Bytes), int64(l.Keys)
	}
	return load, keys
}

// bytes returns the bytes on each partition, or nil if sizes are unknown.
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

// heaviest returns the first partition with the highest load.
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
