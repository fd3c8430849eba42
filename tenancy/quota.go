package tenancy

import (
	"fmt"
	"math"
	"time"

	"golang.org/x/time/rate"
)

// A Quota limits a tenant's average rate and burst size. Both use the same unit: records or bytes. A record that is
// larger than the burst waits for a full bucket, and the tenant's next records wait for the difference.
type Quota struct {
	Rate  float64 // per second, above 0 and at most 1e12
	Burst int64   // size of the token bucket, 1 to 1e12
}

// maxUnits is far above any topic's traffic, and keeps a bucket's count exact in a float64.
const maxUnits = 1e12

// DefaultBurst is a tenth of a second, so that a quota of 500/s lets 50 records through at once. A smaller bucket would
// delay the random bunching of a tenant that is within its rate. A whole second would let a backlog through that delays
// the neighbours.
const DefaultBurst = 100 * time.Millisecond

// NewQuota returns a quota whose bucket holds what the rate per second earns during burst, and at least one record.
// The recordSize is 1 for a rate in records, and a typical record's size for a rate in bytes.
func NewQuota(rate float64, burst time.Duration, recordSize float64) Quota {
	size := max(1, math.Ceil(recordSize), rate*burst.Seconds())
	const largest = 1e18 // fits an int64, and is left for Check to refuse
	return Quota{Rate: rate, Burst: int64(min(size, largest))}
}

// Check returns an error if a quota is out of range.
func (q Quota) Check() error {
	switch {
	case !(q.Rate > 0 && q.Rate <= maxUnits):
		return fmt.Errorf("quota of %g/s is out of range: want a rate above 0, and at most 1e12", q.Rate)
	case q.Burst < 1 || q.Burst > maxUnits:
		return fmt.Errorf("quota burst of %d is out of range: want 1 to 1e12", q.Burst)
	}
	return nil
}

// newBucket returns a full token bucket.
func (q Quota) newBucket() *rate.Limiter {
	return rate.NewLimiter(rate.Limit(q.Rate), int(min(q.Burst, math.MaxInt)))
}

// reserve takes a record's tokens, and returns how long the record must wait for them. The times of a bucket's calls must
// not decrease.
func reserve(bucket *rate.Limiter, now time.Time, units int) time.Duration {
	burst := bucket.Burst()
	wait := bucket.ReserveN(now, min(units, burst)).DelayFrom(now)
	if debt := units - burst; debt > 0 { // Package rate lends no more than its burst at once.
		bucket.SetBurstAt(now, debt)
		bucket.ReserveN(now, debt)
		bucket.SetBurstAt(now, burst)
	}
	return min(wait, maxDelay)
}

// maxDelay caps a wait at about 73 years, so that sums of times cannot overflow.
const maxDelay = math.MaxInt64 / 4

// waitFor returns the wait of [reserve], but takes no tokens.
func waitFor(bucket *rate.Limiter, now time.Time, units int) time.Duration {
	missing := float64(min(units, bucket.Burst())) - bucket.TokensAt(now)
	wait := max(0, missing) / float64(bucket.Limit()) * float64(time.Second)
	return time.Duration(min(wait, maxDelay))
}
