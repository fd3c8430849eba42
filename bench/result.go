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

// ResultSchema is the schema of saved results.
const ResultSchema = "keyspread/result/v1"

// A Result is what a strategy does to the traffic of a scenario at a partition
// count. Order is that of the entity whose order matters: of keys, unless the
// scenario says otherwise. Figures that do not exist are null. With several runs
// every figure is the median, and the details are those of the first run.
type Result struct {
	Strategy   string             `json:"strategy"`            // name in the registry
	Label      string             `json:"label"`               // with the parameters that are not the defaults, and what a sweep has set
	Parameters json.RawMessage    `json:"parameters"`          // of the strategy, all of them
	Basis      string             `json:"basis"`               // modelled
	Partitions int                `json:"partitions"`          // of the topic at the start
	Migration  scenario.Migration `json:"migration,omitempty"` // by which it gets more; empty: at-once
	Runs       int                `json:"runs"`                // random seeds
	Sweep      []scenario.Setting `json:"sweep,omitempty"`

	metrics.Summary

	// IncompleteLatencies names the latency metrics that depend on records which a quota kept out of
	// the topic in any run. They fail every upper-limit assertion.
	IncompleteLatencies []string `json:"incompleteLatencies,omitempty"`
	// HotKeys counts the keys that were ever treated as hot. It is nil if the strategy ignores hot keys.
	HotKeys *int `json:"hotKeys"`
	// ParetoOptimal is true if consumers keep up and no other strategy at this partition count is better
	// in imbalance, p99 latency, reordering or mean fan-out without being worse in another of them.
	ParetoOptimal bool `json:"paretoOptimal"`

	VictimsAbove float64       `json:"victimsAbove,omitempty"` // p99 slowdown that makes a tenant a victim
	NoisyTenants []NoisyTenant `json:"noisyTenants,omitempty"`
	TenantLoads  []TenantLoad  `json:"tenantLoads,omitempty"`  // largest, noisy and most affected tenants
	TenantDelays []TenantDelay `json:"tenantDelays,omitempty"` // most throttled tenants

	Intervals map[string][2]float64 `json:"intervals,omitempty"` // with several runs: 95 % of the runs lie within
	Changes   []ChangeCost          `json:"changes,omitempty"`   // of the topic and its group, in the order of their times
	WorstKeys []ReorderedKey        `json:"worstKeys"`           // whose order suffers most
	Heaviest  *Heaviest             `json:"heaviest"`            // null without records
	HeavyKeys []HeavyKey            `json:"heavyKeys"`           // those with the largest shares first
	Load      []SlotLoad            `json:"load"`                // of each partition
	Windows   []WindowLoad          `json:"windows"`
	Series    []SeriesPoint         `json:"series"`
	Warnings  []string              `json:"warnings"`

	variant scenario.Variant
}

// A ReorderedKey is a key, or another entity whose order matters, whose records
// overtook each other.
type ReorderedKey struct {
	partition.KeyText
	Records        int64 `json:"records"`
	Reordered      int64 `json:"reordered"`
	ExtentMax      int64 `json:"extentMax"`
	ResequencerMax int64 `json:"resequencerMax"`
	FanOut         int   `json:"fanOut"`
}

// A SlotLoad is what one partition received.
type SlotLoad struct {
	Topic     string  `json:"topic,omitempty"` // empty for the topic itself
	Partition int     `json:"partition"`
	Records   int64   `json:"records"`
	Bytes     int64   `json:"bytes"`
	Even      float64 `json:"even"` // records that it would have if all partitions that existed had the same at any time
}

// A WindowLoad is how even a stretch of the run was.
type WindowLoad struct {
	StartSeconds float64 `json:"startSeconds"`
	Records      int64   `json:"records"`
	Imbalance    float64 `json:"imbalance"`
	Slot         int     `json:"slot"` // the heaviest, an index in Load
}

// A SeriesPoint is the lag at one time.
type SeriesPoint struct {
	Seconds    float64 `json:"seconds"`  // since the start of the run
	LagMax     int64   `json:"lagMax"`   // records, of the worst partition
	LagTotal   int64   `json:"lagTotal"` // records, of all partitions
	AgeSeconds float64 `json:"ageSeconds"`
}

// BenchmarkNames names rows of a scenario as benchmarks: the same in saved results
// and in go test -bench, so that benchstat joins them.
type BenchmarkNames struct {
	scenario string
	taken    map[string]int
}

// NewBenchmarkNames returns the names of a scenario's rows.
func NewBenchmarkNames(sc string) *BenchmarkNames {
	return &BenchmarkNames{sc, map[string]int{}}
}

// Of returns the name of a result without Benchmark before it.
func (n *BenchmarkNames) Of(r *Result) string { return n.Row(r.Label, r.Partitions) }

// Row returns the name of a row. The second one that is called the same has #01
// behind it, as in package testing.
func (n *BenchmarkNames) Row(label string, partitions int) string {
	name := fmt.Sprintf("Strategy/scenario=%s/strategy=%s/partitions=%d", benchmarkPart(n.scenario), benchmarkPart(label), partitions)
	n.taken[name]++
	if again := n.taken[name] - 1; again > 0 {
		name += fmt.Sprintf("#%02d", again)
	}
	return name
}

// benchmarkPart returns a text as a part of a benchmark's name: only signs that are
// visible and do not divide a name.
func benchmarkPart(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r) || unicode.Is(unicode.Variation_Selector, r) || strings.ContainsRune(`/=*\`, r) {
			return '_'
		}
		return r
	}, s)
}

// A ChangeCost is what a change during the run costs. Old records are those that were
// sent before and are not done by then.
type ChangeCost struct {
	AtSeconds  float64           `json:"atSeconds"`
	Partitions int               `json:"partitions,omitempty"` // from then on; 0: as before
	Members    int               `json:"members,omitempty"`
	Assignor   scenario.Assignor `json:"assignor,omitempty"`

	Backlog        int64   `json:"backlog"`        // old records
	BacklogSeconds float64 `json:"backlogSeconds"` // until they are all done; for so long a new topic is read beside the old one
	Reordered      int     `json:"reordered"`      // old records that a later one of their key overtook; without a change some would be, too, where the strategy splits keys
	Held           int     `json:"held"`           // later records that had to wait for old ones, for the sake of order
	PauseSeconds   float64 `json:"pauseSeconds"`   // for so long producers sent nothing, or records of a key waited for its old ones
}

// A NoisyTenant is one whose victims are looked for.
type NoisyTenant struct {
	Tenant  string `json:"tenant"`
	Victims int    `json:"victims"` // that suffer more from it than from other noisy ones
}

// A TenantLoad is what becomes of the records of a tenant.
type TenantLoad struct {
	Tenant            string   `json:"tenant"`
	Records           int64    `json:"records"`
	Bytes             int64    `json:"bytes"`             // 0 if sizes are unknown
	DoneRate          float64  `json:"doneRate"`          // throughput: records/s that are done within the run
	EntitledRate      float64  `json:"entitledRate"`      // what it would be if consumers were shared by max-min fairness
	WorkShare         float64  `json:"workShare"`         // of the time that consumers are at work
	Partitions        int      `json:"partitions"`        // that its records go to
	LagMean           float64  `json:"lagMean"`           // records that are there on average
	LagEnd            int64    `json:"lagEnd"`            // records that are not done when the traffic ends
	LatencyP50Seconds *float64 `json:"latencyP50Seconds"` // null if all records are of the warm-up, or if it depends on rejected records
	LatencyP99Seconds *float64 `json:"latencyP99Seconds"`
	LatencyMaxSeconds *float64 `json:"latencyMaxSeconds"`

	Noisy              string   `json:"noisy,omitempty"` // the noisy tenant from which it suffers most; empty for those themselves
	BaselineP99Seconds *float64 `json:"calmP99Seconds"`  // its p99 in the same run without that one
	Victim             bool     `json:"victim"`

	Load []int64 `json:"load,omitempty"` // records on each partition, as in Result.Load; of noisy tenants and of those with the highest rates
}

// Slowdown returns how many times as long the latency p99 is as without the noisy
// tenant, 0 if that is not known.
func (t *TenantLoad) Slowdown() float64 {
	if t.LatencyP99Seconds == nil || t.BaselineP99Seconds == nil || *t.BaselineP99Seconds == 0 {
		return 0
	}
	return *t.LatencyP99Seconds / *t.BaselineP99Seconds
}

// A TenantDelay is what a quota does to the records of a tenant.
type TenantDelay struct {
	Tenant   string `json:"tenant"`
	Delayed  int64  `json:"delayed"`  // enter the topic, or are taken in by a consumer, later than without the quota, within the run
	Rejected int64  `json:"rejected"` // never enter
	Held     int64  `json:"held"`     // still wait when the run ends

	DelayMeanSeconds *float64 `json:"delayMeanSeconds"` // of those that are delayed; null if none is
	DelayMaxSeconds  *float64 `json:"delayMaxSeconds"`  // of those that are delayed or held
}

// A Heaviest is the partition that makes the imbalance: the one with most records
// for its even share.
type Heaviest struct {
	Slot   int      `json:"slot"`   // an index in Load
	TopKey *KeyLoad `json:"topKey"` // with most records there, of the keys with the highest rates; null if none of these is there
}

// A KeyLoad is a key with its records on a partition.
type KeyLoad struct {
	partition.KeyText
	Records int64 `json:"records"`
}

// A HeavyKey is a key that has half of the even share of a partition or more, at
// some time.
type HeavyKey struct {
	partition.KeyText
	PeakShare float64    `json:"peakShare"` // largest at any time, of the records with a key
	Splits    []KeySplit `json:"splits"`    // over each partition count of the run; empty if the strategy does not split it
}

// A KeySplit is what a strategy makes of a key.
type KeySplit struct {
	Partitions int `json:"partitions"` // of the topic
	Parts      int `json:"parts"`      // salts, or the two choices
	Possible   int `json:"possible"`   // partitions that so many parts could reach
	Reached    int `json:"reached"`    // that they do reach
}
