package placement

import (
	"math"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
)

// A Verdict classifies a [Balance].
type Verdict string

// The first verdict that applies is given.
const (
	FewKeys Verdict = "few-keys" // fewer than 10 keys per partition, which cannot ensure an even spread
	Hot     Verdict = "hot-key"  // one key causes the imbalance; see [Balance.HasHotKey]
	Uneven  Verdict = "uneven"   // the imbalance is large or statistically significant, or the bytes are uneven
	Fair    Verdict = "fair"     // no problem found
)

// Significance is the level below which a p-value of a [Balance] rules out chance.
const Significance = 0.01

const (
	fewKeysPerPartition = 10
	hotKeyExcess        = 0.5  // lowest HotKey.ExcessShare of a key that causes the imbalance
	unevenBytesRatio    = 1.25 // of the imbalance in bytes to that in records
)

// HasHotKey reports whether the load is uneven, and b.HotKey causes at least half of the excess.
func (b *Balance) HasHotKey() bool {
	return b.HotKey != nil && orNaN(b.Imbalance) > metrics.UnevenImbalance && orNaN(b.HotKey.ExcessShare) >= hotKeyExcess
}

// excessShare computes [HotKey.ExcessShare] as key · (1 - 1/n) / (load - mean).
func excessShare(key, load int64, mean float64, n int) *float64 {
	if excess := float64(load) - mean; excess > 0 {
		return new(float64(key) * (1 - 1/float64(n)) / excess)
	}
	return nil
}

// unevenBytes returns a finding if a balance in records hides a much worse one in bytes.
func (b *Balance) unevenBytes(t totals) (_ finding.Finding, uneven bool) {
	records, bytes := orNaN(b.Imbalance), orNaN(b.BytesImbalance)
	if b.By != Records || !(bytes > unevenBytesRatio*records) {
		return finding.Finding{}, false
	}
	return finding.Finding{
		Code: finding.UnevenBytes, Value: bytes, Limit: records, Partition: heaviest(t.bytes), Partitions: b.Partitions,
	}, true
}

// judge sets the verdict from the metrics and the findings.
func (b *Balance) judge(t totals) {
	if b.Imbalance == nil || finding.Blocked(b.Findings) {
		return
	}
	var few, significant bool
	switch {
	case b.HotKey != nil:
		keys := int(sum(t.keys))
		if b.ImbalanceError != nil {
			keys = b.Keys // A sweep counts only the keys of the sample.
		}
		few = keys < fewKeysPerPartition*b.Partitions
		significant = orNaN(b.PValue) < Significance || orNaN(b.ImbalancePValue) < Significance
	case b.By == Records: // Without keys the p-value is ignored, because repeated keys make it small under any hash.
		few = sum(t.load) < fewKeysPerPartition*int64(b.Partitions)
	}
	verdict := Fair
	switch {
	case few:
		verdict = FewKeys
	case b.HasHotKey():
		verdict = Hot
	case *b.Imbalance > metrics.UnevenImbalance || significant || finding.Has(b.Findings, finding.UnevenBytes):
		verdict = Uneven
	}
	if !b.inconclusive(verdict) {
		b.Verdict = &verdict
	}
}

// inconclusive reports whether a verdict from a sample could differ for the complete data.
func (b *Balance) inconclusive(v Verdict) bool {
	if (v == Hot || v == FewKeys) && b.HotKey != nil && b.HotKey.Records < b.ReliableCount {
		return true
	}
	return math.Abs(*b.Imbalance-metrics.UnevenImbalance) < orNaN(b.ImbalanceError)
}
