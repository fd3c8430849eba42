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

// An Admission is one of package tenancy, and in which units it counts.
type Admission struct {
	tenancy.Admission
	Bytes bool // else records
}

// A TenantQuota says how much each tenant may send.
type TenantQuota struct {
	Rate      units.Rate      `json:"rate" positive:"true" jsonschema:"example=500/s" jsonschema_description:"Of each tenant on average: 500/s, or 10MB/s."`
	Burst     units.Duration  `json:"burst,omitempty" positive:"true" jsonschema:"example=2s" jsonschema_description:"A tenant that was silent for so long may send at once what comes in that time at its rate. Default 1s."`
	Window    *ThrottleWindow `json:"window,omitempty" jsonschema_description:"Over which brokers take the mean, with throttle."`
	Over      OverQuota       `json:"over,omitempty" jsonschema_description:"What is above the rate waits at the producer (delay) or is lost (reject); throttle does as Kafka's brokers: a tenant whose mean over the last seconds is too high is not heard until it is right again. Default delay."`
	At        QuotaPlace      `json:"at,omitempty" jsonschema_description:"Who holds a tenant to its rate. Default producers: what is above it does not enter the topic. With consumers it stays in the topic: each consumer takes no more of a tenant, goes on with others if it is fair, and waits with everything if it is not."`
	Overrides []QuotaOverride `json:"overrides,omitempty" jsonschema:"minItems=1" jsonschema_description:"Tenants with another rate."`
}

// A ThrottleWindow is over what Kafka's brokers take the mean of a rate.
type ThrottleWindow struct {
	Samples int            `json:"samples,omitempty" jsonschema:"minimum=2,maximum=1000,example=11" jsonschema_description:"quota.window.num of the brokers, the sample that is open included. Default 11."`
	Sample  units.Duration `json:"sample,omitempty" positive:"true" jsonschema:"example=1s" jsonschema_description:"quota.window.size.seconds of the brokers. Default 1s."`
}

// throttle returns a throttle with the window, that of brokers that say nothing if it is nil.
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

// A QuotaOverride is the rate of some tenants.
type QuotaOverride struct {
	TenantSelection
	Rate units.Rate `json:"rate" positive:"true" jsonschema:"example=5000/s" jsonschema_description:"Of each of these tenants."`
}

// OverQuota says what becomes of records above a quota.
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

// QuotaPlace says where a quota holds.
type QuotaPlace string

const (
	atProducers QuotaPlace = "producers"
	atConsumers QuotaPlace = "consumers"
)

// Names implements config.Enum.
func (QuotaPlace) Names() []string { return []string{string(atProducers), string(atConsumers)} }

// defaultBurst is TenantQuota.Burst where it is not given.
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
			return path, config.Problemf("give both in records or both in bytes", "%s and %s cannot be compared", o.Rate, q.Rate)
		}
	}
	return "", nil
}

func quotaProblem(w units.Rate) *config.Problem {
	if w.PerSecond != math.Trunc(w.PerSecond) || w.PerSecond > 1e12 {
		return config.Problemf("write for example 5/s", "%s is not a whole number up to 1e12 a second", w)
	}
	return nil
}

// admission returns what holds tenants to the quota.
func (q *TenantQuota) admission(f *TenantInfo) (*Admission, error) {
	local := map[int32]int64{} // rates
	of := slices.Repeat([]int32{tenancy.Shared}, len(f.Names))
	for i, o := range q.Overrides {
		selected, err := o.find(f, of)
		if err != nil {
			return nil, fmt.Errorf("quota.overrides[%d]: %w", i, err)
		}
		for _, tenant := range selected {
			of[tenant], local[tenant] = int32(i), int64(o.Rate.PerSecond)
		}
	}
	if q.Over == overThrottle {
		a, err := q.Window.throttle(int64(q.Rate.PerSecond), local).Admission()
		return &Admission{a, q.Rate.Bytes}, err
	}
	quotas := tenancy.Quotas{Default: q.bucket(int64(q.Rate.PerSecond)), Overrides: map[int32]tenancy.Quota{}, Reject: q.Over == overReject}
	for tenant, rate := range local {
		quotas.Overrides[tenant] = q.bucket(rate)
	}
	a, err := quotas.Admission()
	return &Admission{a, q.Rate.Bytes}, err
}

// bucket returns the token bucket for a rate.
func (q *TenantQuota) bucket(rate int64) tenancy.Quota {
	burst := defaultBurst
	if q.Burst != 0 {
		burst = q.Burst
	}
	const beyond = 1e18 // any quota, and yet an int64
	return tenancy.Quota{Rate: rate, Burst: max(1, int64(min(beyond, float64(rate)*(float64(burst)/1e9))))}
}

// A Scheduling says in which order a consumer takes its queue.
type Scheduling struct {
	// FairQueue are those of tenants. Costs are times in ns; a Quantum of 0 is that of a mean
	// record.
	FairQueue *fairqueue.Options
	// Quota returns what a consumer has for a quota of each tenant; it rejects nothing.
	Quota func() (*Admission, error)
}

// A TenantWeight is how much of a consumer some tenants get.
type TenantWeight struct {
	TenantSelection
	Weight int `json:"weight" jsonschema:"minimum=1,maximum=1000000,example=4" jsonschema_description:"How many times the time of others a consumer has for each of these tenants."`
}

// fairQueueOptions returns turns in which all tenants have weight 1 but some.
func fairQueueOptions(f *TenantInfo, weights []TenantWeight) (*fairqueue.Options, error) {
	of, local := slices.Repeat([]int32{tenancy.Shared}, len(f.Names)), map[int32]int64{}
	for i, w := range weights {
		selected, err := w.find(f, of)
		if err != nil {
			return nil, fmt.Errorf("weights[%d]: %w", i, err)
		}
		for _, tenant := range selected {
			of[tenant], local[tenant] = int32(i), int64(w.Weight)
		}
	}
	return &fairqueue.Options{Weight: func(tenant int32) int64 { return max(1, local[tenant]) }}, nil
}
