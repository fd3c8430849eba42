package tenancy

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"
)

// An Admission delays or rejects records to enforce tenant quotas. It must receive records in send
// order, and is not safe for concurrent use.
type Admission interface {
	// Admit returns the time in nanoseconds at which a record sent at now enters the topic, or
	// false if it is rejected. Each tenant's records stay in order. The units argument is 1 or the
	// record size, depending on the quota. A negative tenant means no tenant and is never limited.
	Admit(tenant int32, now, units int64) (at int64, ok bool)
}

// Quotas configures one token bucket per tenant. A zero [Quota] means unlimited.
type Quotas struct {
	Default  Quota           // applies to each tenant that is not in ByTenant
	ByTenant map[int32]Quota // by tenant index
	Reject   bool            // reject excess records instead of delaying them
}

// Admission returns an Admission whose buckets start full. It fails if a quota is out of range.
func (q Quotas) Admission() (Admission, error) {
	if err := q.Default.checkIfLimited(); err != nil {
		return nil, err
	}
	for _, tenant := range slices.Sorted(maps.Keys(q.ByTenant)) {
		if err := q.ByTenant[tenant].checkIfLimited(); err != nil {
			return nil, fmt.Errorf("tenant %d: %w", tenant, err)
		}
	}
	return &admission{quotas: q, accounts: map[int32]*account{}}, nil
}

func (q Quota) checkIfLimited() error {
	if q == (Quota{}) {
		return nil
	}
	return q.Check()
}

type admission struct {
	quotas   Quotas
	accounts map[int32]*account
}

// An account is a tenant's bucket in virtual time.
type account struct {
	bucket   *rate.Limiter
	admitted int64 // time of the latest record, which rounding must not let the next one overtake
}

// Admit implements [Admission].
func (a *admission) Admit(tenant int32, now, units int64) (at int64, ok bool) {
	own := a.account(tenant)
	if own == nil {
		return now, true
	}
	sent := time.Unix(0, now)
	if a.quotas.Reject && waitFor(own.bucket, sent, int(units)) > 0 {
		return now, false
	}
	wait := reserve(own.bucket, sent, int(units))
	own.admitted = max(own.admitted, now+int64(wait))
	return own.admitted, true
}

// account opens a tenant's account on first use. It returns nil if the tenant is unlimited.
func (a *admission) account(tenant int32) *account {
	if own, seen := a.accounts[tenant]; seen {
		return own
	}
	quota, listed := a.quotas.ByTenant[tenant]
	if !listed {
		quota = a.quotas.Default
	}
	if tenant < 0 || quota == (Quota{}) {
		return nil
	}
	own := &account{bucket: quota.newBucket()}
	a.accounts[tenant] = own
	return own
}
