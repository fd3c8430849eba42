package bench

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/partition"
)

// ResultSchema identifies the JSON format of an [Outcome].
const ResultSchema = "keyspread/result/v1"

// A Result holds the metrics of one strategy at one partition count. With several seeds or timings
// (see sim.Timing), the Summary holds medians. The other fields come from the first seed, and from its
// timing with the median p99 latency.
type Result struct {
	Strategy   string             `json:"strategy"`            // registry name
	Label      string             `json:"label"`               // name with non-default parameters and swept values
	Parameters json.RawMessage    `json:"parameters"`          // all strategy parameters
	Basis      string             `json:"basis"`               // "simulated" or "measured"
	Partitions int                `json:"partitions"`          // initial partition count
	Migration  scenario.Migration `json:"migration,omitempty"` // empty means at-once
	Runs       int                `json:"runs"`                // number of random seeds
	Timings    int                `json:"timings,omitempty"`   // number of timings per seed; 0 if timing does not matter
	Sweep      []scenario.Setting `json:"sweep,omitempty"`

	metrics.Summary

	// IncompleteLatencies names the latency metrics that are unreliable because, in at least one run, a quota kept
	// records out of the topic. These metrics fail every assertion of an upper limit.
	IncompleteLatencies []string `json:"incompleteLatencies,omitempty"`
	// HotKeys counts the keys that were ever treated as hot. It is nil if the strategy ignores hot keys.
	HotKeys *int `json:"hotKeys"`

	VictimsAbove float64       `json:"victimsAbove,omitempty"` // p99 slowdown that makes a tenant a victim
	NoisyTenants []NoisyTenant `json:"noisyTenants,omitempty"`
	TenantLoads  []TenantLoad  `json:"tenantLoads,omitempty"`  // largest, noisy and most affected tenants
	TenantDelays []TenantDelay `json:"tenantDelays,omitempty"` // most throttled tenants

	// Intervals holds each metric's range: from the lowest to the highest value if there are several timings, and
	// otherwise from the 2.5th to the 97.5th percentile over the seeds.
	Intervals map[string][2]float64 `json:"intervals,omitempty"`

	Changes   []ChangeCost   `json:"changes,omitempty"` // in time order
	WorstKeys []ReorderedKey `json:"worstKeys"`         // most reordered keys
	Heaviest  *Heaviest      `json:"heaviest"`          // nil without records
	HeavyKeys []HeavyKey     `json:"heavyKeys"`         // largest first
	Load      []SlotLoad     `json:"load"`              // one entry per partition
	Series    []SeriesPoint  `json:"series"`
	Warnings  []string       `json:"warnings"`

	// MostLagged is the partition with the highest lag. It is nil if that is Heaviest, or if there is no lag episode.
	MostLagged *Heaviest `json:"mostLagged,omitempty"`

	PartitionLag *PartitionLag `json:"partitionLag,omitempty"`
	// Livelock is true if, in at least one run, the group never recovered from evictions.
	Livelock bool `json:"livelock,omitempty"`

	variant scenario.Variant
}

// A ReorderedKey holds the ordering metrics of one key, user or tenant.
type ReorderedKey struct {
	partition.KeyText
	Records        int64 `json:"records"`
	Reordered      int64 `json:"reordered"`
	ResequencerMax int64 `json:"resequencerMax"`
	FanOut         int   `json:"fanOut"`
}

// A SlotLoad is the load on one partition.
type SlotLoad struct {
	Topic     string  `json:"topic,omitempty"` // empty for the main topic
	Partition int     `json:"partition"`
	Records   int64   `json:"records"`
	Bytes     int64   `json:"bytes"`
	Even      float64 `json:"even"` // records that it would have with perfect balance
}

// A SeriesPoint is a sample of consumer lag.
type SeriesPoint struct {
	Seconds  float64 `json:"seconds"`  // since the start of the run
	LagMax   int64   `json:"lagMax"`   // records pending on the worst partition
	LagTotal int64   `json:"lagTotal"` // records pending on all partitions
}

// PartitionLag is the sampled lag per partition while traffic arrives. A burst between two samples can exceed it.
type PartitionLag struct {
	IntervalSeconds float64 `json:"intervalSeconds"`
	Group           int     `json:"group"` // consecutive entries of Result.Load per row
	// Records has at most 100 rows and 30 intervals per row. Each value is the highest lag of one partition.
	Records [][]int64 `json:"records"`
}

// BenchmarkNames gives results the same names as BenchmarkStrategy does, so that benchstat can
// compare them.
type BenchmarkNames struct {
	scenario string
	taken    map[string]int
}

// NewBenchmarkNames returns a name generator for one scenario.
func NewBenchmarkNames(sc string) *BenchmarkNames {
	return &BenchmarkNames{sc, map[string]int{}}
}

// Of returns the name of a result, without the "Benchmark" prefix.
func (n *BenchmarkNames) Of(r *Result) string { return n.Row(r.Label, r.Partitions) }

// Row returns the name for a label and partition count. Duplicates get the suffix #01 and so on,
// as in package testing.
func (n *BenchmarkNames) Row(label string, partitions int) string {
	name := fmt.Sprintf("Strategy/scenario=%s/strategy=%s/partitions=%d",
		benchmarkPart(n.scenario), benchmarkPart(label), partitions)
	n.taken[name]++
	if again := n.taken[name] - 1; again > 0 {
		name += fmt.Sprintf("#%02d", again)
	}
	return name
}

// benchmarkPart replaces separators and invisible characters with underscores.
func benchmarkPart(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r) ||
			unicode.Is(unicode.Variation_Selector, r) || strings.ContainsRune(`/=*\`, r) {
			return '_'
		}
		return r
	}, s)
}

// A ChangeCost describes the effect of one change to the topic or consumer group.
type ChangeCost struct {
	AtSeconds  float64 `json:"atSeconds"`
	Partitions int     `json:"partitions,omitempty"` // new count; 0 if unchanged
	Consumers  int     `json:"consumers,omitempty"`

	// EffectiveSeconds is the time to which the costs refer. For added partitions, it is when producers see them.
	EffectiveSeconds float64 `json:"effectiveSeconds"`

	Backlog        int64   `json:"backlog"`        // records pending at the change
	BacklogSeconds float64 `json:"backlogSeconds"` // time to process the backlog
	Reordered      int     `json:"reordered"`      // backlog records overtaken for any reason, including salting
	Held           int     `json:"held"`           // new records held back to preserve order
	PauseSeconds   float64 `json:"pauseSeconds"`   // longest time that records were held back
}

// A NoisyTenant is a tenant whose effect on the others was measured.
type NoisyTenant struct {
	Tenant  string `json:"tenant"`
	Victims int    `json:"victims"` // number of victims for which this tenant is the main cause
}

// A TenantLoad holds the metrics of one tenant.
type TenantLoad struct {
	Tenant            string   `json:"tenant"`
	Records           int64    `json:"records"`
	Bytes             int64    `json:"bytes"`             // 0 if sizes are unknown
	DoneRate          float64  `json:"doneRate"`          // records processed per second during the run
	EntitledRate      float64  `json:"entitledRate"`      // max-min fair throughput, in records per second
	Partitions        int      `json:"partitions"`        // number of partitions used
	LagEnd            int64    `json:"lagEnd"`            // records pending when the traffic ends
	LatencyP99Seconds *float64 `json:"latencyP99Seconds"` // nil without samples, or if infinite because of rejections
	LatencyMaxSeconds *float64 `json:"latencyMaxSeconds"`

	Noisy              string   `json:"noisy,omitempty"` // the noisy tenant that affects this one most
	BaselineP99Seconds *float64 `json:"calmP99Seconds"`  // p99 latency without that noisy tenant
	Victim             bool     `json:"victim"`

	Load []int64 `json:"load,omitempty"` // records per entry of Result.Load; only for large and noisy tenants
}

// Slowdown returns the p99 latency relative to the baseline, or 0 if either is unknown.
func (t *TenantLoad) Slowdown() float64 {
	if t.LatencyP99Seconds == nil || t.BaselineP99Seconds == nil || *t.BaselineP99Seconds == 0 {
		return 0
	}
	return *t.LatencyP99Seconds / *t.BaselineP99Seconds
}

// A TenantDelay describes how a quota affected one tenant.
type TenantDelay struct {
	Tenant   string `json:"tenant"`
	Delayed  int64  `json:"delayed"`  // records admitted late, but within the run
	Rejected int64  `json:"rejected"` // records never admitted
	Held     int64  `json:"held"`     // records still waiting when the run ends
}

// Heaviest identifies a partition and its largest key. In [Result.Heaviest], it is the partition with the highest
// load relative to an even share.
type Heaviest struct {
	Slot   int      `json:"slot"`   // index into Result.Load
	TopKey *KeyLoad `json:"topKey"` // its largest key; nil if it has none of the tracked top keys
}

// A KeyLoad is the number of records that a key has on one partition.
type KeyLoad struct {
	partition.KeyText
	Records int64 `json:"records"`
}

// A HeavyKey is a key that reaches at least half the mean partition load at some time.
type HeavyKey struct {
	partition.KeyText
	PeakShare float64      `json:"peakShare"` // highest share of the keyed records
	Salting   []KeySalting `json:"salting"`   // one per partition count; empty if the key is not salted
}

// A KeySalting describes how a strategy spreads one key.
type KeySalting struct {
	Partitions int `json:"partitions"` // partition count of the topic
	Parts      int `json:"parts"`      // number of salts or choices
	Possible   int `json:"possible"`   // upper bound on Reached
	Reached    int `json:"reached"`    // distinct partitions used, after hash collisions
}
