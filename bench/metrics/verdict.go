package metrics

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// A Verdict classifies how evenly load is distributed.
type Verdict string

const (
	FewKeys Verdict = "few-keys" // too few distinct keys to ensure an even spread
	HotKey  Verdict = "hot-key"  // one key causes the imbalance
	Uneven  Verdict = "uneven"   // the imbalance is large or statistically significant
	Fair    Verdict = "fair"     // no problem found
)

// Thresholds used by [VerdictInput.Verdict].
const (
	FewKeysPerPartition = 10   // minimum distinct keys per partition
	UnevenImbalance     = 1.2  // largest acceptable imbalance
	HotKeyExcess        = 0.5  // minimum [ExcessShare] of a hot key
	Significance        = 0.01 // significance level for p-values
)

// VerdictInput holds the statistics that determine a verdict. They cover only records that are
// placed by key.
type VerdictInput struct {
	Unit       string // "partition", "shard" or "subtask"
	LoadUnit   string // "records" (the default) or "bytes"
	Partitions int
	Keys       int     // number of distinct keys
	Load       int64   // total load, at least 1
	Imbalance  float64 // see [Imbalance]
	KeysMax    int     // most distinct keys on one partition

	TopLoad int64 // load of the largest key

	// Display name, load and [ExcessShare] of the largest key on the busiest partition.
	HotKey       string
	HotKeyLoad   int64
	HotKeyExcess float64

	PValue          float64 // from [KeyCounts]; NaN if undefined
	ImbalancePValue float64 // from [Weights.PlacementTest]; NaN if not tested

	// SplitKeys is set if a key appears on several partitions. Keys then counts it once per partition.
	SplitKeys bool
}

// ExcessShare returns the fraction of a partition's excess load that would disappear if one key
// were spread over all n partitions: key · (1 - 1/n) / (load - mean). It can exceed 1, and is NaN
// if load is not above mean.
func ExcessShare(key, load int64, mean float64, n int) float64 {
	if excess := float64(load) - mean; excess > 0 {
		return float64(key) * (1 - 1/float64(n)) / excess
	}
	return math.NaN()
}

// Verdict returns the first of FewKeys, HotKey, Uneven and Fair that applies. It is cheaper than
// [VerdictInput.Classify], which may take milliseconds.
func (f VerdictInput) Verdict() Verdict {
	chance := !(f.PValue < Significance) && !(f.ImbalancePValue < Significance)
	switch {
	case f.Keys < FewKeysPerPartition*f.Partitions:
		return FewKeys
	case f.hot():
		return HotKey
	case f.Imbalance > UnevenImbalance || !chance:
		return Uneven
	default:
		return Fair
	}
}

// hot reports whether one key causes the imbalance.
func (f VerdictInput) hot() bool {
	return f.Imbalance > UnevenImbalance && f.HotKeyExcess >= HotKeyExcess
}

// formatPValue returns "p = 0.23", "p = 0.0031" or "p < 0.0001".
func formatPValue(p float64) string {
	switch {
	case p < 0.0001:
		return "p < 0.0001"
	case p >= 0.095:
		return "p = " + strconv.FormatFloat(p, 'f', 2, 64)
	}
	decimals := 1 - int(math.Floor(math.Log10(p))) // two significant digits
	return "p = " + strconv.FormatFloat(p, 'f', decimals, 64)
}

// Classify returns the verdict and a reason of one or two sentences. The reason gives the cause of the
// imbalance and whether chance explains it. It is meant to follow a sentence that states the imbalance.
func (f VerdictInput) Classify() (Verdict, string) {
	verdict := f.Verdict()
	switch {
	case f.Partitions == 1:
		return verdict, singlePartitionReason(f.Unit)
	case f.Keys == 1:
		return verdict, fmt.Sprintf("A single key can use only one %s.", f.Unit)
	case verdict == FewKeys:
		return verdict, f.fewKeysReason()
	case verdict == HotKey:
		return verdict, f.hotKeyReason()
	}
	return verdict, strings.TrimSpace(fmt.Sprintf("%s The largest key has %s.", f.chance(), f.share(f.TopLoad)))
}

func singlePartitionReason(unit string) string { return "A single " + unit + " receives all the load." }

func (f VerdictInput) share(load int64) string {
	return units.FormatPercent(float64(load)/float64(f.Load)) + " of the " + cmp.Or(f.LoadUnit, "records")
}

func (f VerdictInput) hotKeyReason() string {
	cause := fmt.Sprintf("Key %s has %s", f.HotKey, f.share(f.HotKeyLoad))
	if MinImbalance(f.HotKeyLoad, f.Load, f.Partitions) > UnevenImbalance {
		cause += ", so hashing cannot balance the load. "
	} else {
		cause += " and causes most of the imbalance. "
	}
	// The lower bound on imbalance depends on the largest key overall, which need not be the hot
	// key.
	if bound := MinImbalance(max(f.TopLoad, f.HotKeyLoad), f.Load, f.Partitions); bound > 1 {
		return cause + "The lowest possible imbalance is " + units.FormatRatio(bound) + "."
	}
	return strings.TrimSpace(cause + f.chance())
}

func (f VerdictInput) fewKeysReason() string {
	if f.SplitKeys {
		return "The input has few keys, and some of them appear on several partitions."
	}
	keys := units.Plural(f.Keys, "key")
	cause := keys + " are too few to ensure an even spread"
	if f.Keys < f.Partitions {
		cause = keys + " can use at most " + units.Plural(f.Keys, f.Unit)
	}
	// Blame a single key only if it is clearly larger than the average key.
	if f.hot() && float64(f.HotKeyLoad) > UnevenImbalance*float64(f.Load)/float64(f.Keys) {
		cause = fmt.Sprintf("Key %s, one of only %s, has %s", f.HotKey, keys, f.share(f.HotKeyLoad))
	}
	occupancy := NewOccupancy(f.Keys, f.Partitions)
	p := f.PValue
	if math.IsNaN(p) { // The keys are too few for a chi-square test, so test the fullest partition.
		p = 1 - occupancy.AtMost(f.KeysMax-1)
	}
	return fmt.Sprintf("%s. The key counts are %s for hashing (%s): the fullest %[5]s has %[4]s, and %.1[6]f is typical.",
		cause, normalOrUnusual(p), formatPValue(p), units.FormatCount(int64(f.KeysMax)), f.Unit, occupancy.Mean())
}

// chance returns a sentence on whether chance explains the imbalance, or "" without a p-value.
func (f VerdictInput) chance() string {
	if p := f.ImbalancePValue; !math.IsNaN(p) && !(f.PValue < Significance) {
		if p >= Significance {
			return fmt.Sprintf("This is normal: %.0f%% of hash functions would be at least this uneven.", 100*p)
		}
		return fmt.Sprintf("This is unusually uneven for hashing these keys (%s).", formatPValue(p))
	}
	if p := f.PValue; !math.IsNaN(p) {
		return fmt.Sprintf("The key counts per %s are %s for hashing (%s).", f.Unit, normalOrUnusual(p), formatPValue(p))
	}
	return ""
}

func normalOrUnusual(p float64) string {
	if p < Significance {
		return "unusually uneven"
	}
	return "normal"
}

// Warnings returned by [ClassifyLoads] and [ClassifyBytes].
const (
	LoadsWarning = "The input has no keys, so the p-value assumes independent records. It is too small if keys repeat."
	BytesWarning = "The input has byte totals but no keys, so no significance test applies."
)

// ClassifyLoads classifies record counts per partition when the keys are unknown. The total must be positive.
// The verdict is FewKeys below [FewKeysPerPartition] records per partition, Uneven above [UnevenImbalance],
// and Fair otherwise. It ignores the p-value, which repeated keys make small under any hash.
func ClassifyLoads(unit string, loads []int64) (v Verdict, reason, warning string) {
	var records int64
	for _, l := range loads {
		records += l
	}
	if p := RecordCounts(loads).P; p < Significance {
		reason = fmt.Sprintf("This is too uneven for unique keys (%s), but repeated keys could explain it.", formatPValue(p))
	} else if !math.IsNaN(p) {
		reason = fmt.Sprintf("This is normal for hashing %s (%s).", units.Plural(records, "record"), formatPValue(p))
	}
	v = imbalanceVerdict(loads)
	if records < FewKeysPerPartition*int64(len(loads)) {
		v, reason = FewKeys, strings.TrimSpace(reason+" The input has too few records to ensure an even spread.")
	}
	if len(loads) == 1 {
		reason = singlePartitionReason(unit)
	}
	return v, reason, LoadsWarning
}

// ClassifyBytes classifies byte counts per partition when the keys are unknown. The total must be positive.
// The verdict is Uneven above [UnevenImbalance] and Fair otherwise.
func ClassifyBytes(unit string, loads []int64) (v Verdict, reason, warning string) {
	if len(loads) == 1 {
		return Fair, singlePartitionReason(unit), BytesWarning
	}
	return imbalanceVerdict(loads), "Byte totals alone cannot show the cause.", BytesWarning
}

func imbalanceVerdict(loads []int64) Verdict {
	if Imbalance(loads) > UnevenImbalance {
		return Uneven
	}
	return Fair
}
