package strategy

import (
	"cmp"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/tenancy"
)

// A TenantPolicy is a [Strategy] that protects tenants from each other. A run fails with [ErrNoTenants] if the traffic has no
// tenants.
type TenantPolicy interface {
	// Policy returns the quota and the fair queuing that the run should apply, if any. A quota without a rate gets the default
	// rates of [Quota]. The run ignores [Sharing.Salted], because the strategy's Builder must do any salting itself.
	Policy() Sharing
}

// A Quota keeps the client's partitioner, and limits the rate of each tenant with a token bucket.
//
// If Rate is zero, the rates are calculated from the traffic. Each large tenant gets a rate of its own, and every other tenant
// gets the same small rate. No single tenant can then take a consumer much above 90% utilisation by sending more with all of
// its keys. A tenant gets less than its peak rate only if it already causes an overload. These rates protect against a surge
// of one tenant at a time, and not against a single hot key within a large tenant.
type Quota struct {
	// Rate is the sustained rate that each tenant may have, such as units.Rate{PerSecond: 500} for 500 records/s. It is
	// required if Tenants is set, or if At is [AtConsumers].
	Rate units.Rate `json:"rate,omitzero" positive:"true" jsonschema:"example=500/s" help:"Sustained rate per tenant, such as 500/s or 10MB/s. Default: for each tenant, what its consumers have room for."`
	// Tenants gives some tenants another rate than Rate. It may name a tenant that the traffic lacks, because deployed quotas
	// outlive their tenants.
	Tenants []TenantRate `json:"tenants,omitempty" jsonschema:"minItems=1" help:"Exceptions to the rate."`
	// Burst is the size of the token bucket, as the time that it takes to fill at the sustained rate. The default is 100 ms.
	Burst units.Duration `json:"burst,omitempty" positive:"true" jsonschema:"example=2s" help:"Token bucket size, as time at the sustained rate. Default 100ms."`
	// Over says what happens to records above the rate: "delay", which is the default, or "reject". Only producers can reject.
	Over string `json:"over,omitempty" enum:"delay,reject" help:"Action for excess records: delay (default) or reject."`
	// At says who enforces the quota: [AtProducers], which is the default, or [AtConsumers]. At the consumers, the rate
	// applies to each consumer, and a throttled tenant blocks that consumer unless it has a [FairQueue].
	At string `json:"at,omitempty" enum:"producers,consumers" help:"Enforce at producers (default) or consumers. Without fair queuing, a throttled tenant blocks its consumer."`
}

// A TenantRate is the quota of one tenant. Make its name with [partition.TenantName]. Its rate must be in the same unit as
// [Quota.Rate], either records/s or bytes/s.
type TenantRate struct {
	Tenant partition.Name `json:"tenant" jsonschema:"example=tenant-0" help:"Its name."`
	Rate   units.Rate     `json:"rate" positive:"true" jsonschema:"example=2000/s" help:"Its sustained rate."`
}

// QuotaOf returns a [Quota] with the rates that a result or a plan reports, for example to try those rates on other traffic.
// quotas must not be nil.
func QuotaOf(quotas *metrics.Quotas) *Quota {
	q := &Quota{Rate: units.Rate{PerSecond: quotas.Default, Bytes: quotas.Bytes}}
	for _, t := range quotas.Tenants {
		q.Tenants = append(q.Tenants, TenantRate{t.Tenant, units.Rate{PerSecond: t.Rate, Bytes: quotas.Bytes}})
	}
	return q
}

// Listed returns the rates in q.Tenants as a map from the name of each tenant.
func (q *Quota) Listed() map[string]units.Rate {
	rates := map[string]units.Rate{}
	for _, t := range q.Tenants {
		rates[t.Tenant.Reveal()] = t.Rate
	}
	return rates
}

// Sized implements Sizer.
func (q *Quota) Sized(info StreamInfo) (Strategy, error) {
	if err := q.Check(); err != nil { // Sharing would report the field as one of its own Quota.
		return q, err
	}
	sharing, err := q.Policy().WithDefaults(info, q)
	return new(*sharing.Quota), err
}

// Builder implements Strategy.
func (*Quota) Builder(info StreamInfo) (routers.Builder, error) { return info.ClientBuilder(), nil }

// Policy implements TenantPolicy.
func (q *Quota) Policy() Sharing { return Sharing{Quota: q} }

func (q *Quota) detail() string {
	if q.Rate.PerSecond == 0 || q.Tenants != nil { // The default alone would look like a limit on the large tenants.
		return ""
	}
	return q.Rate.Format()
}

// These are the values of [Quota.At].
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
	return cmp.Or(q.checkRates(), checkEnum("Over", q.Over, "delay", "reject"), checkEnum("At", q.At, AtProducers, AtConsumers))
}

func (q *Quota) checkRates() error {
	if q.Rate.PerSecond == 0 && q.Tenants != nil {
		return finding.Conflict("Rate", "Tenants", "set a PerSecond such as 500", "is required for the tenants that are not listed")
	}
	check := func(field string, rate units.Rate) error {
		if err := (tenancy.Quota{Rate: rate.PerSecond, Burst: 1}).Check(); err != nil {
			return finding.Invalid(field, "use a PerSecond such as 5", "%s is out of range", rate)
		}
		return nil
	}
	seen := map[string]bool{}
	for i, t := range q.Tenants {
		field := fmt.Sprintf("Tenants[%d]", i)
		if t.Tenant.Reveal() == "" || seen[t.Tenant.Reveal()] {
			return finding.Invalid(field, "name each tenant once", "has no name, or is already listed")
		}
		seen[t.Tenant.Reveal()] = true
		if t.Rate.Bytes != q.Rate.Bytes {
			return finding.Invalid(field+".Rate", "give all rates in records, or all in bytes", "%s has another unit than %s", t.Rate, q.Rate)
		}
		if err := check(field+".Rate", t.Rate); err != nil {
			return err
		}
	}
	if q.Rate.PerSecond == 0 {
		return nil
	}
	return check("Rate", q.Rate)
}

// Limiter returns a new rate limiter that enforces q for the tenants of a stream. It counts records or bytes, according to the
// unit of q.Rate. It returns [ErrNoTenants] if the stream has no tenants, and another error if q is invalid.
func (q *Quota) Limiter(info StreamInfo) (tenancy.Admission, error) {
	if err := q.Policy().checkFor(info); err != nil {
		return nil, err
	}
	burst, recordSize := cmp.Or(time.Duration(q.Burst), tenancy.DefaultBurst), 1.0
	if q.Rate.Bytes {
		recordSize = info.RecordBytes
	}
	quotas := tenancy.Quotas{
		Default: tenancy.NewQuota(q.Rate.PerSecond, burst, recordSize), ByTenant: map[int32]tenancy.Quota{}, Reject: q.Over == "reject",
	}
	listed := q.Listed()
	for tenant, name := range info.Tenants.Names {
		if rate, ok := listed[name]; ok {
			quotas.ByTenant[int32(tenant)] = tenancy.NewQuota(rate.PerSecond, burst, recordSize)
		}
	}
	return quotas.Admission()
}
