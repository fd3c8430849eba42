package strategy

import (
	"cmp"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
)

// A TenantPolicy is a Strategy that protects tenants from each other. A run fails with [ErrNoTenants] if the traffic has none.
type TenantPolicy interface {
	// Policy returns the quota and the fair queuing, if any. A quota without a rate gets the default of [Quota].
	// A run does not read Sharing.Salted, because salts are the task of the strategy's Builder.
	Policy() Sharing
}

// A Quota keeps the client's partitioner, and limits the rate of each tenant.
//
// The default rate lets the noisy tenant fill a consumer to 85%. It is at least [TenantRoom] times the peak of every other
// tenant, and at least the noisy tenant's own peak if the consumers cope with that.
type Quota struct {
	Rate  units.Rate     `json:"rate,omitzero" positive:"true" jsonschema:"example=500/s" help:"Sustained rate per tenant, such as 500/s or 10MB/s. Default: what the consumers have room for."`
	Burst units.Duration `json:"burst,omitempty" positive:"true" jsonschema:"example=2s" help:"Token bucket size, as time at the sustained rate. Default 100ms."`
	Over  string         `json:"over,omitempty" enum:"delay,reject" help:"Action for excess records: delay (default) or reject."`
	At    string         `json:"at,omitempty" enum:"producers,consumers" help:"Enforce at producers (default) or consumers. Without fair queuing, a throttled tenant blocks its consumer."`
}

// Sized implements Sizer.
func (q *Quota) Sized(info StreamInfo) (Strategy, error) {
	if err := q.Check(); err != nil { // Sharing would report the field as one of its own Quota.
		return q, err
	}
	sharing, err := q.Policy().WithDefaults(info)
	return new(*sharing.Quota), err
}

// Builder implements Strategy.
func (*Quota) Builder(info StreamInfo) (partition.Builder, error) { return info.ClientBuilder(), nil }

// Policy implements TenantPolicy.
func (q *Quota) Policy() Sharing { return Sharing{Quota: q} }

func (q *Quota) detail() string {
	if q.Rate.PerSecond == 0 {
		return ""
	}
	return q.Rate.Format()
}

// The places for a quota.
const (
	AtProducers = "producers"
	AtConsumers = "consumers"
)

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (q *Quota) Check() error {
	if q.Over == "reject" && q.At == AtConsumers {
		return finding.Conflict("Over", "At", `set Over to "delay", or At to AtProducers`, "consumers cannot reject records")
	}
	if q.Rate.PerSecond == 0 && q.At == AtConsumers { // The default is for the whole topic, and not for each consumer.
		return finding.Conflict("Rate", "At", "set a PerSecond such as 500", "is required for a quota at the consumers")
	}
	if rate := q.Rate.PerSecond; rate != math.Trunc(rate) || rate > 1e12 {
		return finding.Invalid("Rate", "use a PerSecond such as 5",
			"%s must be a whole number per second, at most 1e12", q.Rate)
	}
	return cmp.Or(checkEnum("Over", q.Over, "delay", "reject"), checkEnum("At", q.At, AtProducers, AtConsumers))
}

// Limiter returns a new rate limiter, which counts in the unit of q.Rate. It fails if q is invalid.
func (q *Quota) Limiter() (tenancy.Admission, error) {
	if err := q.Check(); err != nil {
		return nil, err
	}
	quota := tenancy.NewQuota(q.Rate.PerSecond, cmp.Or(time.Duration(q.Burst), tenancy.DefaultBurst), 1)
	return tenancy.Quotas{Default: quota, Reject: q.Over == "reject"}.Admission()
}
