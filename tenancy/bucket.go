package tenancy

import (
	"cmp"
	"fmt"
	"math"
)

// A Quota limits a tenant's average rate and burst size. Both use the same unit: records or bytes.
type Quota struct {
	Rate  int64 // per second, 1 to 1e12
	Burst int64 // 1 to 1e12
}

// Check returns an error if a quota is out of range.
func (q Quota) Check() error {
	const limit = 1e12
	switch {
	case q.Rate < 1 || q.Rate > limit:
		return fmt.Errorf("quota of %d/s is out of range: want 1 to 1e12", q.Rate)
	case q.Burst < 1 || q.Burst > limit:
		return fmt.Errorf("quota burst of %d is out of range: want 1 to 1e12", q.Burst)
	case q.Burst/q.Rate > 1e9:
		return fmt.Errorf("quota of %d/s needs over 30 years to refill a burst of %d: lower the burst", q.Rate, q.Burst)
	}
	return nil
}

// A Bucket is a token bucket: it admits at most Burst + Rate·t units in any interval t.
//
// It uses the generic cell rate algorithm (ITU-T I.371), which stores the time at which the bucket
// will be full. Unlike x/time/rate, it uses exact integer arithmetic, so rounding errors cannot
// accumulate.
type Bucket struct {
	quota  Quota
	full   exactTime // when the bucket is full again
	refill exactTime // time to refill an empty bucket
}

// NewBucket returns a full bucket. The quota must pass [Quota.Check].
func NewBucket(q Quota) *Bucket {
	b := &Bucket{quota: q}
	b.refill = b.after(exactTime{}, q.Burst)
	return b
}

// Take removes units tokens if they are available at time now, and reports whether it did. Times
// are in nanoseconds and must not decrease.
func (b *Bucket) Take(now, units int64) bool {
	full := b.after(b.fullAt(now), units)
	if b.minus(full, b.refill).compare(exactTime{ns: now}) > 0 {
		return false
	}
	b.full = full
	return true
}

// Wait reserves units tokens and returns the time at which they are available. It does not block,
// and serves reservations in order. A request above the burst size waits for a full bucket and
// leaves a negative balance.
func (b *Bucket) Wait(now, units int64) (at int64) {
	full := b.after(b.fullAt(now), min(units, b.quota.Burst))
	start := b.minus(full, b.refill)
	b.full = b.after(b.fullAt(now), units)
	if b.full.ns > maxTime {
		b.full = exactTime{ns: maxTime}
	}
	return max(now, start.ceiling())
}

// fullAt returns the time at which the bucket is full, but no earlier than now.
func (b *Bucket) fullAt(now int64) exactTime {
	if b.full.compare(exactTime{ns: now}) < 0 {
		return exactTime{ns: now}
	}
	return b.full
}

// An exactTime is a time without rounding error: ns whole nanoseconds plus the fraction part/Rate.
type exactTime struct{ ns, part int64 }

const second = 1_000_000_000

// maxTime caps reservations at about 73 years to prevent overflow.
const maxTime = math.MaxInt64 / 4

// after returns m plus the time needed to earn units tokens.
func (b *Bucket) after(m exactTime, units int64) exactTime {
	rate := b.quota.Rate
	m.ns += units / rate * second
	// Multiply the remainder by 1e9 in two steps, because it can approach 1e12 and would overflow.
	const step = 1_000_000
	rest := units % rate * step
	m.ns += rest / rate * (second / step)
	rest = rest%rate*(second/step) + m.part
	m.ns += rest / rate
	m.part = rest % rate
	return m
}

func (b *Bucket) minus(m, other exactTime) exactTime {
	d := exactTime{m.ns - other.ns, m.part - other.part}
	if d.part < 0 {
		d.ns--
		d.part += b.quota.Rate
	}
	return d
}

func (m exactTime) compare(other exactTime) int {
	return cmp.Or(cmp.Compare(m.ns, other.ns), cmp.Compare(m.part, other.part))
}

func (m exactTime) ceiling() int64 {
	if m.part > 0 {
		return m.ns + 1
	}
	return m.ns
}
