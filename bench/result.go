package bench

import (
	"encoding/json"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// ResultSchema is the schema of saved results.
const ResultSchema = "keyspread/result/v1"

// A Result is what a strategy does to the traffic of a scenario at a partition
// count. Order is that of the entity whose order matters: of keys, unless the
// scenario says otherwise. Figures that do not exist are null. With several runs
// every figure is the median, and the details are those of the first run.
type Result struct {
	Strategy   string          `json:"strategy"`            // name in the registry
	Label      string          `json:"label"`               // with the parameters that are not the defaults, and what a sweep has set
	Parameters json.RawMessage `json:"parameters"`          // of the strategy, all of them
	Basis      string          `json:"basis"`               // modelled
	Partitions int             `json:"partitions"`          // of the topic at the start
	Migration  Migration       `json:"migration,omitempty"` // by which it gets more; empty: at-once
	Runs       int             `json:"runs"`                // random seeds
	Sweep      []Setting       `json:"sweep,omitempty"`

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

	variant Variant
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
