package strategy

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/tenancy"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// A TenantPolicy is a Strategy that also applies quotas or fair queuing.
type TenantPolicy interface {
	// Admission returns the producer-side quota, or nil if producers are not limited.
	Admission(StreamInfo) (*Admission, error)
	// Scheduling returns the consumer-side policy. The zero value means arrival order.
	Scheduling(StreamInfo) (Scheduling, error)
}

// An Admission is a rate limiter together with the unit that it counts.
type Admission struct {
	tenancy.Admission
	Bytes bool // counts bytes instead of records
}

// A TenantQuota limits the rate of each tenant.
type TenantQuota struct {
	Rate      units.Rate      `json:"rate" positive:"true" jsonschema:"example=500/s" help:"Sustained rate per tenant, such as 500/s or 10MB/s."`
	Burst     units.Duration  `json:"burst,omitempty" positive:"true" jsonschema:"example=2s" help:"Token bucket size, as time at the sustained rate. Default 1s."`
	Window    *ThrottleWindow `json:"window,omitempty" help:"Averaging window for over: throttle."`
	Over      OverQuota       `json:"over,omitempty" help:"Action for excess records: delay (default), reject, or throttle as Kafka brokers do."`
	At        QuotaPlace      `json:"at,omitempty" help:"Enforce at producers (default) or consumers. Without fair, a throttled tenant blocks its consumer."`
	Overrides []QuotaOverride `json:"overrides,omitempty" jsonschema:"minItems=1" help:"Different rates for selected tenants."`
}

// A ThrottleWindow is the window over which Kafka brokers average a client's rate.
type ThrottleWindow struct {
	Samples int            `json:"samples,omitempty" jsonschema:"minimum=2,maximum=1000,example=11" help:"The broker's quota.window.num. Default 11."`
	Sample  units.Duration `json:"sample,omitempty" positive:"true" jsonschema:"example=1s" help:"The broker's quota.window.size.seconds. Default 1s."`
}

// throttle returns a throttle with this window. A nil window uses Kafka's defaults.
func (w *ThrottleWindow) throttle(rate int64, overrides map[int32]int64) tenancy.Throttle {
	t := tenancy.Throttle{Rate: rate, Samples: 11, Sample: 1e9, Overrides: overrides}
	if w != nil && w.Samples != 0 {
		t.Samples = w.Samples
	}
	if w != nil && w.Sample != 0 {
		t.Sample = int64(w.Sample)
	}
	return t
}

// A QuotaOverride sets a different rate for selected tenants.
type QuotaOverride struct {
	TenantSelection
	Rate units.Rate `json:"rate" positive:"true" jsonschema:"example=5000/s" help:"Rate for each selected tenant."`
}

// OverQuota selects the action for records that exceed a quota.
type OverQuota string

const (
	overDelay    OverQuota = "delay"
	overReject   OverQuota = "reject"
	overThrottle OverQuota = "throttle"
)

// Names implements config.Enum.
func (OverQuota) Names() []string {
	return []string{string(overDelay), string(overReject), string(overThrottle)}
}

// QuotaPlace selects where a quota is enforced.
type QuotaPlace string

const (
	atProducers QuotaPlace = "producers"
	atConsumers QuotaPlace = "consumers"
)

// Names implements config.Enum.
func (QuotaPlace) Names() []string { return []string{string(atProducers), string(atConsumers)} }

const defaultBurst = units.Duration(1e9)

// Rules lists the invalid combinations of fields.
func (TenantQuota) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("over=throttle burst", "burst", "cannot be combined with over: throttle", "use window instead"),
		config.Forbid("window !over=throttle", "window", "applies only to broker throttling", "set over: throttle"),
		config.Forbid("over=reject at=consumers", "over", "consumers cannot reject records",
			"set over: delay or at: producers"),
	}
}

// Check implements config.Checker.
func (q *TenantQuota) Check() (string, *config.Problem) {
	if problem := quotaProblem(q.Rate); problem != nil {
		return "rate", problem
	}
	for i, o := range q.Overrides {
		path := config.Item("overrides", i) + ".rate"
		if problem := quotaProblem(o.Rate); problem != nil {
			return path, problem
		}
		if o.Rate.Bytes != q.Rate.Bytes {
			return path, config.Problemf("use records for both or bytes for both", "%s and %s have different units",
				o.Rate, q.Rate)
		}
	}
	return "", nil
}

func quotaProblem(w units.Rate) *config.Problem {
	if w.PerSecond != math.Trunc(w.PerSecond) || w.PerSecond > 1e12 {
		return config.Problemf("use a value such as 5/s", "%s must be a whole number per second, at most 1e12", w)
	}
	return nil
}

// admission creates a rate limiter for the quota.
func (q *TenantQuota) admission(f *TenantInfo) (*Admission, error) {
	byTenant := map[int32]int64{} // overridden rates by tenant
	assigned := slices.Repeat([]int32{tenancy.Shared}, len(f.Names))
	for i, o := range q.Overrides {
		selected, err := o.find(f, assigned)
		if err != nil {
			return nil, fmt.Errorf("quota.overrides[%d]: %w", i, err)
		}
		for _, tenant := range selected {
			assigned[tenant], byTenant[tenant] = int32(i), int64(o.Rate.PerSecond)
		}
	}
	if q.Over == overThrottle {
		a, err := q.Window.throttle(int64(q.Rate.PerSecond), byTenant).Admission()
		return &Admission{a, q.Rate.Bytes}, err
	}
	quotas := tenancy.Quotas{Default: q.bucket(int64(q.Rate.PerSecond)), Overrides: map[int32]tenancy.Quota{},
		Reject: q.Over == overReject}
	for tenant, rate := range byTenant {
		quotas.Overrides[tenant] = q.bucket(rate)
	}
	a, err := quotas.Admission()
	return &Admission{a, q.Rate.Bytes}, err
}

func (q *TenantQuota) bucket(rate int64) tenancy.Quota {
	burst := defaultBurst
	if q.Burst != 0 {
		burst = q.Burst
	}
	const maxBurst = 1e18 // prevents int64 overflow
	return tenancy.Quota{Rate: rate, Burst: max(1, int64(min(maxBurst, float64(rate)*(float64(burst)/1e9))))}
}

// Scheduling controls how a consumer picks the next record.
type Scheduling struct {
	// FairQueue enables fair queuing if not nil. Costs are in nanoseconds. A zero Quantum selects
	// the mean processing time.
	FairQueue *fairqueue.Options
	// Quota, if not nil, creates the rate limiter for one consumer. The limiter must not reject
	// records.
	Quota func() (*Admission, error)
}

// A TenantWeight sets the fair-queuing weight of selected tenants.
type TenantWeight struct {
	TenantSelection
	Weight int `json:"weight" jsonschema:"minimum=1,maximum=1000000,example=4" help:"Share of consumer time, relative to a default tenant."`
}

// fairQueueOptions resolves tenant weights. Unlisted tenants have weight 1.
func fairQueueOptions(f *TenantInfo, weights []TenantWeight) (*fairqueue.Options, error) {
	assigned, byTenant := slices.Repeat([]int32{tenancy.Shared}, len(f.Names)), map[int32]int64{}
	for i, w := range weights {
		selected, err := w.find(f, assigned)
		if err != nil {
			return nil, fmt.Errorf("weights[%d]: %w", i, err)
		}
		for _, tenant := range selected {
			assigned[tenant], byTenant[tenant] = int32(i), int64(w.Weight)
		}
	}
	return &fairqueue.Options{Weight: func(tenant int32) int64 { return max(1, byTenant[tenant]) }}, nil
}
