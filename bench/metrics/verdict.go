package metrics

import (
	"fmt"
	"math"
	"strings"
)

// A Verdict is what is to be said of a balance, in one word.
type Verdict string

const (
	FewKeys Verdict = "few-keys" // too few distinct keys for any hash to be even
	HotKey  Verdict = "hot-key"  // one key makes the imbalance
	Uneven  Verdict = "uneven"   // a large imbalance, or a small one that is not chance
	Fair    Verdict = "fair"     // nothing to see
)

// The limits between verdicts.
const (
	FewKeysPerPartition = 10   // distinct keys per partition; fewer are few
	UnevenImbalance     = 1.2  // larger is uneven whatever its cause
	HotKeyExcess        = 0.5  // part of the excess that makes a key hot
	Significance        = 0.01 // p below it is not chance
)

// VerdictInput are what a verdict is made of. Keys and loads are those that are placed
// by key.
type VerdictInput struct {
	Unit       string // what is loaded: partition, shard, node, subtask
	LoadUnit   string // what loads are made of: records, also if empty, or bytes
	Partitions int
	Keys       int     // distinct
	Load       int64   // of all partitions, at least 1
	Imbalance  float64 // of the load
	Idle       int     // partitions without load
	KeysMax    int     // most distinct keys on one partition

	TopLoad int64 // of the heaviest key of all

	// The heaviest key on the heaviest partition: its name as a reader should
	// see it, its load, and [ExcessShare].
	HotKey       string
	HotKeyLoad   int64
	HotKeyExcess float64

	PValue          float64 // of [KeyCounts]; NaN if undefined
	ImbalancePValue float64 // of [Weights.PlacementTest]; NaN if not tested
}

// ExcessShare returns how much of a partition's excess over the mean load is one
// key's doing: the part that would be gone if the key's records were spread over
// all n partitions,
//
//	key · (1 - 1/n) / (load - mean)
//
// It is above 1 if the partition's other keys are lighter than their fair share,
// and NaN if the partition has no excess.
func ExcessShare(key, load int64, mean float64, n int) float64 {
	if excess := float64(load) - mean; excess > 0 {
		return float64(key) * (1 - 1/float64(n)) / excess
	}
	return math.NaN()
}

// Classify returns the verdict, the first that applies:
//
//	few-keys  fewer than [FewKeysPerPartition] distinct keys per partition
//	hot-key   imbalance > [UnevenImbalance], and the heaviest key of the heaviest
//	          partition has at least [HotKeyExcess] of that partition's excess
//	uneven    imbalance > [UnevenImbalance], or one of the two p-values that
//	          exist is below [Significance]
//	fair      otherwise
//
// and the reason, one sentence of words and figures: the imbalance, the share of
// the top key, and whether chance does as much.
func (f VerdictInput) Classify() (Verdict, string) {
	switch v := f.Verdict(); v {
	case FewKeys:
		return v, f.reason(f.share(f.hot()), f.fewKeys())
	case HotKey:
		return v, f.reason(f.share(true), f.floor())
	default:
		return v, f.reason(f.share(false), f.noise())
	}
}

// Verdict returns the verdict of [Figures.Judge] without its reason, which may
// take some milliseconds to find.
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

func (f VerdictInput) of() string {
	if f.LoadUnit == "" {
		return "records"
	}
	return f.LoadUnit
}

// hot reports whether one key makes the imbalance.
func (f VerdictInput) hot() bool {
	return f.Imbalance > UnevenImbalance && f.HotKeyExcess >= HotKeyExcess
}

// reason joins the parts of a sentence that are not empty.
func (f VerdictInput) reason(parts ...string) string {
	var b strings.Builder
	b.WriteString("imbalance " + ratio(f.Imbalance))
	if f.Partitions == 1 {
		return b.String() + ": one " + f.Unit + " takes everything"
	}
	for _, part := range parts {
		if part != "" {
			b.WriteString("; " + part)
		}
	}
	return b.String()
}

// share tells of the heaviest key.
func (f VerdictInput) share(hot bool) string {
	switch {
	case f.Keys == 1:
		return ""
	case !hot:
		return fmt.Sprintf("no key has more than %s of the %s", Percent(float64(f.TopLoad)/float64(f.Load)), f.of())
	}
	excess := "all of the excess"
	if f.HotKeyExcess < 1 {
		excess = Percent(f.HotKeyExcess) + " of the excess"
	}
	return fmt.Sprintf("key %s alone has %s of the %s, %s", f.HotKey, Percent(float64(f.HotKeyLoad)/float64(f.Load)), f.of(), excess)
}

// floor tells what no hash can mend: some partition has at least the heaviest key,
// which need not be the hot one. A key below the fair share is heavy only by the company it has, which may
// be chance.
func (f VerdictInput) floor() string {
	floor := MinImbalance(max(f.TopLoad, f.HotKeyLoad), f.Load, f.Partitions)
	if floor <= 1 {
		return f.noise()
	}
	return fmt.Sprintf("no hash of whole keys gets below %s", ratio(floor))
}

// fewKeys sets the occupancy beside the expected one.
func (f VerdictInput) fewKeys() string {
	if f.Keys == 1 {
		stay := "stay"
		if f.Partitions == 2 {
			stay = "stays"
		}
		return fmt.Sprintf("the only key can use one of %s, %s %s idle", Plural(int64(f.Partitions), f.Unit), Count(int64(f.Partitions-1)), stay)
	}
	occupancy := NewOccupancy(f.Keys, f.Partitions)
	usable := ""
	if f.Keys < f.Partitions {
		usable = fmt.Sprintf("can use at most %s of ", Count(int64(f.Keys)))
	} else {
		usable = "on "
	}
	p := f.PValue
	if math.IsNaN(p) { // too sparse for chi-square, so the most crowded partition alone decides
		p = 1 - occupancy.AtMost(f.KeysMax-1)
	}
	keys := Count(int64(f.Keys))
	return fmt.Sprintf("%s keys %s%s: up to %s on one (expected %.1f) and %s idle (expected %.1f) is %s",
		keys, usable, Plural(int64(f.Partitions), f.Unit), Count(int64(f.KeysMax)), occupancy.Mean(), Count(int64(f.Idle)), ExpectedIdle(f.Keys, f.Partitions),
		judged(p, fmt.Sprintf("what %s random keys would do", keys), fmt.Sprintf("more uneven than %s random keys would be", keys)))
}

// noise tells whether chance does as much.
func (f VerdictInput) noise() string {
	placement := "random placement of these " + Plural(int64(f.Keys), "key")
	weights := judged(f.ImbalancePValue, placement+" does as much", placement+" rarely does as much")
	keys := judged(f.PValue, "the keys are spread as a fair hash spreads them", "the keys are spread less evenly than a fair hash spreads them")
	switch {
	case math.IsNaN(f.ImbalancePValue):
		return keys
	case f.PValue < Significance:
		return weights + "; " + keys
	default:
		return weights
	}
}

// ClassifyLoads returns the verdict on records per partition of which no keys are
// known, its reason, and the warning that goes with it: few-keys for fewer than
// [FewKeysPerPartition] records per partition, since keys are not more than
// records; else uneven for an imbalance above [UnevenImbalance], else fair.
// [RecordCounts] gives the p in the reason. It does not change the verdict,
// because keys with many records make it small under any hash. There must be at
// least one record.
func ClassifyLoads(unit string, loads []int64) (v Verdict, reason, warning string) {
	var records int64
	for _, l := range loads {
		records += l
	}
	imbalance := Imbalance(loads)
	if len(loads) == 1 {
		v, reason = Fair, VerdictInput{Unit: unit, Partitions: 1, Imbalance: imbalance}.reason()
		if records < FewKeysPerPartition {
			v = FewKeys
		}
		return v, reason, LoadsWarning
	}
	test := RecordCounts(loads)
	subject := fmt.Sprintf("imbalance %s; %s on %s", ratio(imbalance), Plural(records, "record"), Plural(int64(len(loads)), unit))
	switch {
	case records < FewKeysPerPartition*int64(len(loads)):
		v = FewKeys
		subject += fmt.Sprintf(" have at most %s, too few for any hash to be even", Plural(records, "key"))
		if records == 1 {
			subject = strings.Replace(subject, " have ", " has ", 1)
		}
		if !math.IsNaN(test.P) {
			subject += "; they are " + judged(test.P, "consistent with a fair hash", "more uneven than independent records make them")
		}
		return v, subject, LoadsWarning
	case imbalance > UnevenImbalance:
		v = Uneven
	default:
		v = Fair
	}
	return v, subject + " are " + judged(test.P, "consistent with a fair hash", "more uneven than independent records would be, as keys with many records are under any hash"), LoadsWarning
}

// ClassifyBytes does the same with bytes, of which no test says what chance would do:
// uneven for an imbalance above [UnevenImbalance], else fair. There must be at least
// one byte.
func ClassifyBytes(unit string, loads []int64) (v Verdict, reason, warning string) {
	f := VerdictInput{Unit: unit, Partitions: len(loads), Imbalance: Imbalance(loads)}
	if v = Fair; f.Imbalance > UnevenImbalance {
		v = Uneven
	}
	return v, f.reason("no keys are known, so that chance is not judged"), BytesWarning
}

// LoadsWarning goes with the verdict of [JudgeLoads].
const LoadsWarning = "no keys are known: p tests records as if they were independent, each with a key of its own; keys with many records make it too small"

// BytesWarning goes with the verdict of [JudgeBytes].
const BytesWarning = "no keys are known, and bytes do not come one by one: nothing is said about what chance would do"

// judged returns one of two statements with its p; nothing without p.
func judged(p float64, chance, significant string) string {
	switch {
	case math.IsNaN(p):
		return ""
	case p < Significance:
		return significant + ": " + pValue(p)
	default:
		return chance + ": " + pValue(p)
	}
}
