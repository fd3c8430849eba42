package bench

import (
	"encoding/json"
	"slices"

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

	DurationSeconds float64 `json:"durationSeconds"` // of the traffic
	Records         int64   `json:"records"`
	Bytes           int64   `json:"bytes"`   // 0 if sizes are unknown
	Keys            int     `json:"keys"`    // distinct keys that have records, or entities whose order matters
	Tenants         int     `json:"tenants"` // 0 if there are none

	// Imbalance is that of the heaviest partition to its even share, in records; ≥ 1. A
	// partition that was added has its share of what came since.
	Imbalance *float64 `json:"imbalance"`
	// ImbalanceFloor is the least that it can be with the heaviest key on the partitions
	// that this key reaches; null if the topic grows.
	ImbalanceFloor *float64 `json:"imbalanceFloor"`
	BytesImbalance *float64 `json:"bytesImbalance"` // the same in bytes; null if sizes are unknown
	// WindowImbalanceP50 and P99 are quantiles over windows of a hundredth of the run.
	WindowImbalanceP50 *float64 `json:"windowImbalanceP50"`
	WindowImbalanceP99 *float64 `json:"windowImbalanceP99"`
	UtilisationMax     float64  `json:"utilisationMax"` // highest of any server in any window, see sim.Peak; at least LoadMax
	LoadMax            float64  `json:"loadMax"`        // work that the most loaded server is given / what it can do in the run, slow and stopped times counted; above 1 it cannot keep up

	LagMax        int64   `json:"lagMax"`        // records of the worst partition at any time
	AgeMaxSeconds float64 `json:"ageMaxSeconds"` // longest that a record, of the warm-up too, is there until it is done
	DrainSeconds  float64 `json:"drainSeconds"`  // from the end of the run until the last record is done

	// A partition lags from the first sample at which more records are on it than
	// LagAbove: what a consumer does in a second at normal speed, 100 at least, since
	// shorter queues come and go by chance. It does until there are half as many.
	// Times are since the start of the run, null if nothing lags.
	LagAbove          int64    `json:"lagAbove"`
	LagSpells         int      `json:"lagSpells"` // separate times in which the worst partition lags
	LagFromSeconds    *float64 `json:"lagFromSeconds"`
	LagUntilSeconds   *float64 `json:"lagUntilSeconds"`   // end of the last one
	LagTotalSeconds   float64  `json:"lagTotalSeconds"`   // all of them together
	LagLongestSeconds float64  `json:"lagLongestSeconds"` // of one of them

	// Latency runs from the application's send to completion, so it includes throttling. A
	// record that still waits at the producer when the run ends counts with its full quota
	// delay. A rejected record counts as infinite, and an infinite latency is null.
	LatencyMeanSeconds *float64 `json:"latencyMeanSeconds"`
	LatencyP50Seconds  *float64 `json:"latencyP50Seconds"`
	LatencyP99Seconds  *float64 `json:"latencyP99Seconds"`
	LatencyMaxSeconds  *float64 `json:"latencyMaxSeconds"`
	// IncompleteLatencies names the latencies that depend on records that did not enter the
	// topic, in any of the runs. They satisfy no upper limit.
	IncompleteLatencies []string `json:"incompleteLatencies,omitempty"`

	// Records that quotas hold up, see TenantQuota; null without quotas. At producers they
	// are no part of Records unless they enter within the run. At consumers they are in
	// the topic.
	QuotaDelayed          *int          `json:"quotaDelayed"`  // that enter later
	QuotaRejected         *int          `json:"quotaRejected"` // that never enter
	QuotaHeld             *int          `json:"quotaHeld"`     // that still wait when the run ends
	QuotaDelayMeanSeconds *float64      `json:"quotaDelayMeanSeconds"`
	QuotaDelayMaxSeconds  *float64      `json:"quotaDelayMaxSeconds"`
	TenantDelays          []TenantDelay `json:"tenantDelays,omitempty"` // of those whose records quotas hold up most

	ReorderedShare   float64 `json:"reorderedShare"` // RFC 4737: records that a later one of their key overtook / records with a key
	ReorderedRecords int64   `json:"reorderedRecords"`
	KeysReordered    int     `json:"keysReordered"`
	ExtentMax        int64   `json:"extentMax"` // RFC 4737: positions between a reordered record and the earliest that overtook it
	LateMaxSeconds   float64 `json:"lateMaxSeconds"`
	FreeRunMax       int64   `json:"freeRunMax"` // longest stretch without a reordered record, among keys that have some

	ResequencerMax         int64   `json:"resequencerMax"`         // records that wait at once to restore the order of a key
	HeldShare              float64 `json:"heldShare"`              // of the records that would have to wait
	ResequencerMeanSeconds float64 `json:"resequencerMeanSeconds"` // added latency of a record on average
	ResequencerMaxSeconds  float64 `json:"resequencerMaxSeconds"`

	// With the limits of the scenario's re-sequencer; null if it has none.
	LimitedLateShare   *float64 `json:"limitedLateShare"`   // records that come when they were given up: left out of order, or dropped
	LimitedGivenUp     *int     `json:"limitedGivenUp"`     // records that others waited for as long as the limits let them
	LimitedHeldMax     *int     `json:"limitedHeldMax"`     // records of all keys that wait at once
	LimitedMeanSeconds *float64 `json:"limitedMeanSeconds"` // added latency of a record on average
	LimitedMaxSeconds  *float64 `json:"limitedMaxSeconds"`

	// Of the change of the scenario that is worst in each, see ChangeCost; null without
	// changes.
	ChangeBacklogSeconds *float64 `json:"changeBacklogSeconds"`
	ChangeReordered      *int     `json:"changeReordered"`
	ChangeHeld           *int     `json:"changeHeld"`
	ChangePauseSeconds   *float64 `json:"changePauseSeconds"`

	HotKeys *int `json:"hotKeys"` // that the strategy treats as hot at some time; null if it does not care
	// Where producers detect hot keys, against what the known mean rates say; null if they
	// do not. Delays are over keys, producers, and the times in which a key is hot.
	FalseHotKeys         *int     `json:"falseHotKeys"`         // taken for hot by some producer outside of those times
	MissedHotKeys        *int     `json:"missedHotKeys"`        // that no producer detects in one of them
	HotSwitches          *int     `json:"hotSwitches"`          // times that a key becomes hot for a producer or cools: each costs order
	DetectionMeanSeconds *float64 `json:"detectionMeanSeconds"` // from when a key is hot until a producer treats it so, of those that do
	DetectionMaxSeconds  *float64 `json:"detectionMaxSeconds"`
	CoolingMeanSeconds   *float64 `json:"coolingMeanSeconds"` // from when it is hot no more until the producer knows

	FanOutMax          int     `json:"fanOutMax"`          // partitions that one key reaches
	FanOutMean         float64 `json:"fanOutMean"`         // partitions that a key reaches on average: how often state that belongs to a key is held
	OrderedKeyShare    float64 `json:"orderedKeyShare"`    // of the keys that stay on one partition
	OrderedRecordShare float64 `json:"orderedRecordShare"` // of the records of such keys

	// ParetoOptimal says that no other strategy of the run has, at this partition count,
	// less imbalance, p99 latency, reordered records or mean fan-out without more of the others. Only
	// those whose consumers keep up are compared.
	ParetoOptimal bool `json:"paretoOptimal"`

	// Of tenants that have records; null if there are none. A tenant is entitled to what
	// it has if consumers are shared by max-min fairness, with the weights of the strategy:
	// all that it asks for, unless that is more than is left for each. Victims are those whose latency p99 is more than
	// VictimsAbove times what it is in the same run without a noisy tenant.
	Fairness            *float64      `json:"fairness"`            // Jain's index of their throughputs, each in relation to what it is entitled to
	ThroughputFairness  *float64      `json:"throughputFairness"`  // the same of the throughputs as they are, so that it says how unequal tenants are, too
	MissedShare         *float64      `json:"missedShare"`         // of all that tenants are entitled to, what they do not get within the run
	TenantP99MaxSeconds *float64      `json:"tenantP99MaxSeconds"` // longest latency p99 of a tenant that is not noisy
	Victims             *int          `json:"victims"`             // null if they are not looked for
	VictimsAbove        float64       `json:"victimsAbove,omitempty"`
	NoisyTenants        []NoisyTenant `json:"noisyTenants,omitempty"`
	TenantLoads         []TenantLoad  `json:"tenantLoads,omitempty"` // of those with most records, of noisy ones, and of those that suffer most

	Intervals map[string][2]float64 `json:"intervals,omitempty"` // with several runs: 95 % of the runs lie within
	Changes   []ChangeCost          `json:"changes,omitempty"`   // of the topic and its group, in the order of their times
	WorstKeys []LostOrder           `json:"worstKeys"`           // whose order suffers most
	Heaviest  *Heaviest             `json:"heaviest"`            // null without records
	HeavyKeys []HeavyKey            `json:"heavyKeys"`           // those with the largest shares first
	Load      []SlotLoad            `json:"load"`                // of each partition
	Windows   []WindowLoad          `json:"windows"`
	Series    []SeriesPoint         `json:"series"`
	Warnings  []string              `json:"warnings"`

	strategyLabel string // label without what a sweep has set
}

// A Setting is a parameter that a sweep has set.
type Setting struct {
	Path  string `json:"path"`
	Value string `json:"value"`
}

// A LostOrder is a key, or another entity whose order matters, whose records
// overtook each other.
type LostOrder struct {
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

// A figure is a number of a Result that assertions and intervals know by name.
type figure struct {
	name string
	get  func(*Result) *float64
	set  func(*Result, float64)
}

func real(name string, at func(*Result) *float64) figure {
	return figure{name, at, func(r *Result, x float64) { *at(r) = x }}
}

func nullable(name string, at func(*Result) **float64) figure {
	return figure{name, func(r *Result) *float64 { return *at(r) }, func(r *Result, x float64) { *at(r) = &x }}
}

func whole[T int | int64](name string, at func(*Result) *T) figure {
	return figure{name,
		func(r *Result) *float64 { x := float64(*at(r)); return &x },
		func(r *Result, x float64) { *at(r) = T(x + 0.5) },
	}
}

func nullableWhole(name string, at func(*Result) **int) figure {
	return figure{name,
		func(r *Result) *float64 {
			if *at(r) == nil {
				return nil
			}
			x := float64(**at(r))
			return &x
		},
		func(r *Result, x float64) { n := int(x + 0.5); *at(r) = &n },
	}
}

// figures are in the order of the struct.
var figures = []figure{
	real("durationSeconds", func(r *Result) *float64 { return &r.DurationSeconds }),
	whole("records", func(r *Result) *int64 { return &r.Records }),
	whole("bytes", func(r *Result) *int64 { return &r.Bytes }),
	whole("keys", func(r *Result) *int { return &r.Keys }),
	whole("tenants", func(r *Result) *int { return &r.Tenants }),
	nullable("imbalance", func(r *Result) **float64 { return &r.Imbalance }),
	nullable("imbalanceFloor", func(r *Result) **float64 { return &r.ImbalanceFloor }),
	nullable("bytesImbalance", func(r *Result) **float64 { return &r.BytesImbalance }),
	nullable("windowImbalanceP50", func(r *Result) **float64 { return &r.WindowImbalanceP50 }),
	nullable("windowImbalanceP99", func(r *Result) **float64 { return &r.WindowImbalanceP99 }),
	real("utilisationMax", func(r *Result) *float64 { return &r.UtilisationMax }),
	real("loadMax", func(r *Result) *float64 { return &r.LoadMax }),
	whole("lagMax", func(r *Result) *int64 { return &r.LagMax }),
	real("ageMaxSeconds", func(r *Result) *float64 { return &r.AgeMaxSeconds }),
	real("drainSeconds", func(r *Result) *float64 { return &r.DrainSeconds }),
	whole("lagAbove", func(r *Result) *int64 { return &r.LagAbove }),
	whole("lagSpells", func(r *Result) *int { return &r.LagSpells }),
	nullable("lagFromSeconds", func(r *Result) **float64 { return &r.LagFromSeconds }),
	nullable("lagUntilSeconds", func(r *Result) **float64 { return &r.LagUntilSeconds }),
	real("lagTotalSeconds", func(r *Result) *float64 { return &r.LagTotalSeconds }),
	real("lagLongestSeconds", func(r *Result) *float64 { return &r.LagLongestSeconds }),
	nullable("latencyMeanSeconds", func(r *Result) **float64 { return &r.LatencyMeanSeconds }),
	nullable("latencyP50Seconds", func(r *Result) **float64 { return &r.LatencyP50Seconds }),
	nullable("latencyP99Seconds", func(r *Result) **float64 { return &r.LatencyP99Seconds }),
	nullable("latencyMaxSeconds", func(r *Result) **float64 { return &r.LatencyMaxSeconds }),
	nullableWhole("quotaDelayed", func(r *Result) **int { return &r.QuotaDelayed }),
	nullableWhole("quotaRejected", func(r *Result) **int { return &r.QuotaRejected }),
	nullableWhole("quotaHeld", func(r *Result) **int { return &r.QuotaHeld }),
	nullable("quotaDelayMeanSeconds", func(r *Result) **float64 { return &r.QuotaDelayMeanSeconds }),
	nullable("quotaDelayMaxSeconds", func(r *Result) **float64 { return &r.QuotaDelayMaxSeconds }),
	real("reorderedShare", func(r *Result) *float64 { return &r.ReorderedShare }),
	whole("reorderedRecords", func(r *Result) *int64 { return &r.ReorderedRecords }),
	whole("keysReordered", func(r *Result) *int { return &r.KeysReordered }),
	whole("extentMax", func(r *Result) *int64 { return &r.ExtentMax }),
	real("lateMaxSeconds", func(r *Result) *float64 { return &r.LateMaxSeconds }),
	whole("freeRunMax", func(r *Result) *int64 { return &r.FreeRunMax }),
	whole("resequencerMax", func(r *Result) *int64 { return &r.ResequencerMax }),
	real("heldShare", func(r *Result) *float64 { return &r.HeldShare }),
	real("resequencerMeanSeconds", func(r *Result) *float64 { return &r.ResequencerMeanSeconds }),
	real("resequencerMaxSeconds", func(r *Result) *float64 { return &r.ResequencerMaxSeconds }),
	nullable("limitedLateShare", func(r *Result) **float64 { return &r.LimitedLateShare }),
	nullableWhole("limitedGivenUp", func(r *Result) **int { return &r.LimitedGivenUp }),
	nullableWhole("limitedHeldMax", func(r *Result) **int { return &r.LimitedHeldMax }),
	nullable("limitedMeanSeconds", func(r *Result) **float64 { return &r.LimitedMeanSeconds }),
	nullable("limitedMaxSeconds", func(r *Result) **float64 { return &r.LimitedMaxSeconds }),
	nullable("changeBacklogSeconds", func(r *Result) **float64 { return &r.ChangeBacklogSeconds }),
	nullableWhole("changeReordered", func(r *Result) **int { return &r.ChangeReordered }),
	nullableWhole("changeHeld", func(r *Result) **int { return &r.ChangeHeld }),
	nullable("changePauseSeconds", func(r *Result) **float64 { return &r.ChangePauseSeconds }),
	nullableWhole("falseHotKeys", func(r *Result) **int { return &r.FalseHotKeys }),
	nullableWhole("missedHotKeys", func(r *Result) **int { return &r.MissedHotKeys }),
	nullableWhole("hotSwitches", func(r *Result) **int { return &r.HotSwitches }),
	nullable("detectionMeanSeconds", func(r *Result) **float64 { return &r.DetectionMeanSeconds }),
	nullable("detectionMaxSeconds", func(r *Result) **float64 { return &r.DetectionMaxSeconds }),
	nullable("coolingMeanSeconds", func(r *Result) **float64 { return &r.CoolingMeanSeconds }),
	whole("fanOutMax", func(r *Result) *int { return &r.FanOutMax }),
	real("fanOutMean", func(r *Result) *float64 { return &r.FanOutMean }),
	real("orderedKeyShare", func(r *Result) *float64 { return &r.OrderedKeyShare }),
	real("orderedRecordShare", func(r *Result) *float64 { return &r.OrderedRecordShare }),
	nullable("fairness", func(r *Result) **float64 { return &r.Fairness }),
	nullable("throughputFairness", func(r *Result) **float64 { return &r.ThroughputFairness }),
	nullable("missedShare", func(r *Result) **float64 { return &r.MissedShare }),
	nullable("tenantP99MaxSeconds", func(r *Result) **float64 { return &r.TenantP99MaxSeconds }),
	nullableWhole("victims", func(r *Result) **int { return &r.Victims }),
}

// FigureNames returns the numbers of a result by their names in JSON.
func FigureNames() (names []string) {
	for _, f := range figures {
		names = append(names, f.name)
	}
	return names
}

// Figure returns a number of the result by its name in JSON, nil if it has none.
func (r *Result) Figure(name string) *float64 {
	i := slices.IndexFunc(figures, func(f figure) bool { return f.name == name })
	if i < 0 {
		return nil
	}
	return figures[i].get(r)
}

// median returns the result of several runs of one row: medians of all figures with
// the range of 95 % of the runs, and the details of the first.
func median(runs []*Result) *Result {
	m := *runs[0]
	m.Runs = len(runs)
	if len(runs) == 1 {
		return &m
	}
	m.Intervals = map[string][2]float64{}
	for _, f := range figures {
		var values []float64
		for _, r := range runs {
			if slices.Contains(r.IncompleteLatencies, f.name) && !slices.Contains(m.IncompleteLatencies, f.name) {
				m.IncompleteLatencies = append(m.IncompleteLatencies, f.name)
			}
			if x := f.get(r); x != nil {
				values = append(values, *x)
			}
		}
		if len(values) == 0 {
			continue
		}
		slices.Sort(values)
		middle := values[len(values)/2]
		if len(values)%2 == 0 {
			middle = (values[len(values)/2-1] + middle) / 2
		}
		f.set(&m, middle)
		m.Intervals[f.name] = [2]float64{quantileOf(values, 0.025), quantileOf(values, 0.975)}
	}
	return &m
}

// quantileOf returns a quantile of sorted values, between two of them in proportion.
func quantileOf(sorted []float64, q float64) float64 {
	at := q * float64(len(sorted)-1)
	i := int(at)
	if i+1 >= len(sorted) {
		return sorted[len(sorted)-1]
	}
	return sorted[i] + (at-float64(i))*(sorted[i+1]-sorted[i])
}
