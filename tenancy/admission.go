package tenancy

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
	Default Quota // applies to each tenant
	Reject  bool  // reject excess records instead of delaying them
}

// Admission returns an Admission whose buckets start full. It fails if a quota is out of range.
func (q Quotas) Admission() (Admission, error) {
	if q.Default != (Quota{}) {
		if err := q.Default.Check(); err != nil {
			return nil, err
		}
	}
	return &buckets{Quotas: q, byTenant: map[int32]*Bucket{}}, nil
}

// buckets creates each tenant's bucket on first use.
type buckets struct {
	Quotas
	byTenant map[int32]*Bucket
}

// Admit implements [Admission].
func (b *buckets) Admit(tenant int32, now, units int64) (at int64, ok bool) {
	if tenant < 0 || b.Default == (Quota{}) {
		return now, true
	}
	bucket, seen := b.byTenant[tenant]
	if !seen {
		bucket = NewBucket(b.Default)
		b.byTenant[tenant] = bucket
	}
	if b.Reject {
		return now, bucket.Take(now, units)
	}
	return bucket.Wait(now, units), true
}
