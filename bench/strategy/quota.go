package strategy

import (
	"cmp"
	"math"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/tenancy"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// A TenantPolicy is a Strategy that also applies quotas or fair queuing.
type TenantPolicy interface {
	// Admission returns the producer-side quota, or nil if producers are not limited.
	Admission() (*Admission, error)
	// Scheduling returns the consumer-side policy. The zero value means arrival order.
	Scheduling() Scheduling
}

// An Admission is a rate limiter together with the unit that it counts.
type Admission struct {
	tenancy.Admission
	Bytes bool // counts bytes instead of records
}

// A TenantQuota limits the rate of each tenant.
type TenantQuota struct {
	Rate  units.Rate     `json:"rate" positive:"true" jsonschema:"example=500/s" help:"Sustained rate per tenant, such as 500/s or 10MB/s."`
	Burst units.Duration `json:"burst,omitempty" positive:"true" jsonschema:"example=2s" help:"Token bucket size, as time at the sustained rate. Default 1s."`
	Over  OverQuota      `json:"over,omitempty" help:"Action for excess records: delay (default) or reject."`
	At    QuotaPlace     `json:"at,omitempty" help:"Enforce at producers (default) or consumers. Without fair, a throttled tenant blocks its consumer."`
}

// OverQuota selects the action for records that exceed a quota.
type OverQuota string

const (
	overDelay  OverQuota = "delay"
	overReject OverQuota = "reject"
)

// Names implements config.Enum.
func (OverQuota) Names() []string {
	return []string{string(overDelay), string(overReject)}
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

// Check implements config.Checker.
func (q *TenantQuota) Check() (string, *config.Problem) {
	if q.Over == overReject && q.At == atConsumers {
		return "over", config.Problemf("set over: delay or at: producers", "consumers cannot reject records")
	}
	if rate := q.Rate.PerSecond; rate != math.Trunc(rate) || rate > 1e12 {
		return "rate", config.Problemf("use a value such as 5/s", "%s must be a whole number per second, at most 1e12", q.Rate)
	}
	return "", nil
}

// admission creates a rate limiter for the quota.
func (q *TenantQuota) admission() (*Admission, error) {
	const maxBurst = 1e18 // prevents int64 overflow
	burst := min(maxBurst, q.Rate.PerSecond*(float64(cmp.Or(q.Burst, defaultBurst))/1e9))
	quota := tenancy.Quota{Rate: int64(q.Rate.PerSecond), Burst: max(1, int64(burst))}
	a, err := tenancy.Quotas{Default: quota, Reject: q.Over == overReject}.Admission()
	return &Admission{a, q.Rate.Bytes}, err
}

// Scheduling controls how a consumer picks the next record.
type Scheduling struct {
	// FairQueue enables fair queuing if not nil. The simulator sets the Quantum.
	FairQueue *fairqueue.Options
	// Quota, if not nil, creates the rate limiter for one consumer. The limiter must not reject
	// records.
	Quota func() (*Admission, error)
}
