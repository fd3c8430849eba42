package metrics

import (
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// Quotas says what a rate limit for each tenant does to some traffic. The figures are calculated from the rates of the keys.
// All rates are per second, in the unit of the consumers.
type Quotas struct {
	Default float64 `json:"default"`         // of each tenant that has no rate of its own; 0 means unlimited
	Bytes   bool    `json:"bytes,omitempty"` // the rates are in bytes, and not in records
	// Tenants has those that have a rate of their own or are held back. The held-back ones are first, and then the largest.
	Tenants []TenantQuota `json:"tenants,omitempty"`
	// HeldBackShare is the highest rate that waits in any window, as a share of the topic's peak.
	HeldBackShare float64 `json:"heldBackShare"`
}

// A TenantQuota compares the quota of one tenant with its traffic.
type TenantQuota struct {
	Tenant   partition.Name `json:"tenant"`             // its name
	Rate     float64        `json:"rate"`               // its quota
	Peak     float64        `json:"peak"`               // what it sends in its busiest window
	Mean     float64        `json:"mean,omitempty"`     // what it sends on average; 0 for counts without times
	HeldBack bool           `json:"heldBack,omitempty"` // its peak is above its quota
	// SurgeUtilisation is that of the tenant's busiest consumer or thread, if all of the tenant's keys grow alike until they
	// use the whole quota, and the other tenants send as before.
	SurgeUtilisation float64 `json:"surgeUtilisation"`
}

// CatchesUp reports whether the tenant's backlog is known to drain after its peak.
func (t TenantQuota) CatchesUp() bool { return 0 < t.Mean && t.Mean < t.Rate }

// HeldBack returns the tenants whose peak is above their quota, largest first. q may be nil.
func (q *Quotas) HeldBack() []TenantQuota {
	return q.where(func(t TenantQuota) bool { return t.HeldBack })
}

// Uncontained returns those of q.Tenants that can overload a consumer within their quota. For example, a quota must admit a
// tenant's peak at night, although the consumers have no room for that rate at noon. q may be nil.
func (q *Quotas) Uncontained() []TenantQuota {
	const rounding = 1e-9 // A load of exactly 100% is no overload.
	return q.where(func(t TenantQuota) bool { return t.SurgeUtilisation > 1+rounding })
}

func (q *Quotas) where(keep func(TenantQuota) bool) []TenantQuota {
	if q == nil || !slices.ContainsFunc(q.Tenants, keep) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(q.Tenants), func(t TenantQuota) bool { return !keep(t) })
}
