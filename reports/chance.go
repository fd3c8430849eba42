package reports

import (
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
)

// What a table says of an imbalance beside its verdict.
const (
	isNoise   = "noise"         // chance does as much: another hash or sample of keys would do the same
	isReal    = "real"          // chance does not: the hash, or the client, is uneven for these keys
	isRealKey = "real: one key" // any hash does as much, because one key is too heavy
	isUnknown = "n/a"           // not tested, or no test can tell
)

// noiseNote explains those words.
const noiseNote = "noise or real: noise if random placement of these keys does as much (p ≥ 0.01), real if it does not, or if one key alone is above the mean load, which any hash leaves so"

// noiseOrReal says whether an imbalance is chance. It explains the verdict and
// does not decide it: an imbalance is uneven also where chance does as much, and a
// hot key stays hot under any hash.
func noiseOrReal(r *placement.Spread) string {
	if r.Imbalance == nil || r.Partitions == 1 {
		return isUnknown
	}
	tested, significant := false, false
	consider := func(p *float64) {
		if p != nil {
			tested = true
			significant = significant || *p < metrics.Significance
		}
	}
	consider(r.ImbalancePValue)
	consider(r.PValue)
	if o := r.Occupancy; o != nil && r.PValue == nil { // too few keys for chi-square
		consider(&o.KeysMaxPValue)
	}
	switch {
	case r.Keys == 0 && significant: // keys with many records do that under any hash
		return isUnknown
	case significant:
		return isReal
	case oneKey(r):
		return isRealKey
	case r.Basis == "measured" && r.Keys > 0 && r.Floor == nil: // The tests assume that a hash placed every record.
		return isUnknown
	case tested:
		return isNoise
	}
	return isUnknown
}

// oneKey reports whether the imbalance is that of a key which exceeds the mean load
// by itself. A lighter key is heavy only by the company it has.
func oneKey(r *placement.Spread) bool {
	return *r.Imbalance > metrics.UnevenImbalance && r.HotKey != nil && value(r.HotKey.ExcessShare) >= metrics.HotKeyExcess &&
		(value(r.Floor) > 1 || r.Floor == nil && r.HotKey.Share*float64(r.Partitions) > 1)
}
