package metrics

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// Limits answer the question of what would have to happen for a setup to fail. Each [Limit] changes one thing, and leaves the
// partitions, the group and the routing as they are. The nearest limit comes first.
type Limits []Limit

// A Limit says how far one thing can change until something reaches its target, and until it falls behind. For example, a peak
// of 1,000 records/s that loads the busiest consumer to 64% has the Target 1,250 and the Overload 1,563.
type Limit struct {
	// Change is what differs from the plan, and Bottleneck what gives way.
	Change     Change     `json:"change"`
	Bottleneck Bottleneck `json:"bottleneck"`

	// Name is the key or the tenant that grows. It is zero for the other changes, and for a generated key or tenant.
	Name partition.Name `json:"name,omitzero"`

	// Unit is that of the next three fields: "records/s", "bytes/s", "seconds" or "consumers".
	Unit string `json:"unit"`

	// Planned is the present value. It is 0 for lost consumers and for an outage.
	Planned float64 `json:"planned"`

	// Target is the value at which the bottleneck passes TargetUtilisation, and Overload the one at which it falls behind. Each
	// is nil if no value gets there, as for a tenant that its quota stops first, or if the bottleneck has no such level. If the
	// level is passed already, a rate, a time or a speed is on the other side of Planned, and any other value is 0.
	Target   *float64 `json:"target"`
	Overload *float64 `json:"overload"`

	// TargetUtilisation is the share of the bottleneck's capacity that counts as healthy, such as 0.8.
	TargetUtilisation float64 `json:"targetUtilisation"`

	// Group is the name of the consumer group, if the topic has several. Consumers and Threads are its size, and Rate is the peak
	// of the topic before the change, in records/s or bytes/s.
	Group     string  `json:"group,omitempty"`
	Consumers int     `json:"consumers"`
	Threads   int     `json:"threads"`
	Rate      float64 `json:"rate"`
}

// A Change is the one thing in which the world of a [Limit] differs from the plan.
type Change string

// These are the changes. A key or a tenant that grows adds its records to the topic, and all others keep their rates.
const (
	RateGrows     Change = "rate"      // all keys send more; the value is the peak rate of the topic
	TimeGrows     Change = "time"      // the value is the time that a thread takes for a record
	SpeedFalls    Change = "speed"     // the same for consumers that are rated by their throughput, which is the value
	TenantGrows   Change = "tenant"    // the value is the peak rate of the largest tenant
	KeyGrows      Change = "key"       // the value is the peak rate of the largest key
	ConsumersLost Change = "consumers" // the value is the number of consumers that are down at once
	Outage        Change = "outage"    // the value is the time for which the whole group is down
)

// A Bottleneck is what gives way at a [Limit].
type Bottleneck string

// These are the bottlenecks. The last three have no target, but only a point at which they fail.
const (
	BusiestConsumer   Bottleneck = "consumer"   // or the one thread that a key can use; typical for generated keys and sticky assignors
	BusiestPartition  Bottleneck = "partition"  // against the writes that it accepts
	UnluckyAssignment Bottleneck = "assignment" // over [OverloadedShareLimit] of a sticky assignor's assignments overload a consumer
	TenantsQuota      Bottleneck = "quota"      // the producers hold back what the tenant sends beyond its quota
	Retention         Bottleneck = "retention"  // Kafka deletes records that the group has not read
)

// Find returns the limit that the consumers have for a change, and false if there is none. For several groups, that is the
// nearest one.
func (list Limits) Find(c Change) (Limit, bool) {
	for _, l := range list {
		if l.Change == c && (l.Bottleneck == BusiestConsumer || c == Outage) {
			return l, true
		}
	}
	return Limit{}, false
}

// Multiple returns how much worse than planned a value of the limit is, such as 1.25 for a rate that is 25% higher, or for a
// speed that is 20% lower. It is NaN for a nil value, for lost consumers and for an outage.
func (l Limit) Multiple(value *float64) float64 {
	switch {
	case value == nil || l.Planned == 0:
		return math.NaN()
	case l.Change == SpeedFalls:
		return l.Planned / *value
	}
	return *value / l.Planned
}

// Margin returns the [Limit.Multiple] at which the first level is reached, so a margin below 1 means that it is passed already.
// It is +Inf for a limit without a multiple.
func (l Limit) Margin() float64 {
	if margin := l.Multiple(cmp.Or(l.Target, l.Overload)); !math.IsNaN(margin) {
		return margin
	}
	return math.Inf(1)
}

// Sorted returns the limits of one or more groups with the nearest first. Those without a multiple come last.
func (list Limits) Sorted() Limits {
	order := []Change{RateGrows, TimeGrows, SpeedFalls, TenantGrows, KeyGrows, ConsumersLost, Outage}
	value := func(x *float64) float64 { return *cmp.Or(x, new(math.Inf(1))) }
	// A higher rate and a slower consumer usually have the same margin, and rounding errors must not decide between them.
	rounded := func(l Limit) float64 { return math.Round(100 * math.Log(l.Margin())) }
	return slices.SortedStableFunc(slices.Values(list), func(a, b Limit) int {
		return cmp.Or(
			cmp.Compare(rounded(a), rounded(b)), slices.Index(order, a.Change)-slices.Index(order, b.Change),
			cmp.Compare(a.Margin(), b.Margin()), cmp.Compare(value(a.Overload), value(b.Overload)), cmp.Compare(value(a.Target), value(b.Target)),
		)
	})
}
