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
	const most = 1e12
	switch {
	case q.Rate < 1 || q.Rate > most:
		return fmt.Errorf("quota of %d/s is out of range: want 1 to 1e12", q.Rate)
	case q.Burst < 1 || q.Burst > most:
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
	quota Quota
	full  moment // when the bucket is full again
	room  moment // time to refill an empty bucket
}

// NewBucket returns a full bucket. The quota must pass [Quota.Check].
func NewBucket(q Quota) *Bucket {
	b := &Bucket{quota: q}
	b.room = b.after(moment{}, q.Burst)
	return b
}

// Take removes units tokens if they are available at time now, and reports whether it did. Times
// are in nanoseconds and must not decrease.
func (b *Bucket) Take(now, units int64) bool {
	full := b.after(b.since(now), units)
	if b.minus(full, b.room).compare(moment{ns: now}) > 0 {
		return false
	}
	b.full = full
	return true
}

// Wait reserves units tokens and returns the time at which they are available. It does not block,
// and serves reservations in order. A request above the burst size waits for a full bucket and
// leaves a negative balance.
func (b *Bucket) Wait(now, units int64) (at int64) {
	full := b.after(b.since(now), min(units, b.quota.Burst))
	start := b.minus(full, b.room)
	if b.full = b.after(b.since(now), units); b.full.ns > farthest {
		b.full = moment{ns: farthest}
	}
	if start.compare(moment{ns: now}) <= 0 {
		return now
	}
	return start.ceiling()
}

// fullAt returns the time at which the bucket is full, but no earlier than now.
func (b *Bucket) since(now int64) moment {
	if b.full.compare(moment{ns: now}) < 0 {
		return moment{ns: now}
	}
	return b.full
}

// An exactTime is ns + part/Rate nanoseconds.
type moment struct{ ns, part int64 }

const second = 1_000_000_000

// maxTime caps reservations at about 73 years to prevent overflow.
const farthest = math.MaxInt64 / 4

// after returns m plus the time needed to earn units tokens.
func (b *Bucket) after(m moment, units int64) moment {
	rate := b.quota.Rate
	m.ns += units / rate * second
	// Multiply the remainder by 1e9 in two steps, because it can approach 1e12 and would overflow.
	const half = 1_000_000
	rest := units % rate * half
	m.ns += rest / rate * (second / half)
	rest = rest%rate*(second/half) + m.part
	m.ns += rest / rate
	m.part = rest % rate
	return m
}

func (b *Bucket) minus(m, other moment) moment {
	d := moment{m.ns - other.ns, m.part - other.part}
	if d.part < 0 {
		d.ns--
		d.part += b.quota.Rate
	}
	return d
}

func (m moment) compare(other moment) int {
	return cmp.Or(cmp.Compare(m.ns, other.ns), cmp.Compare(m.part, other.part))
}

func (m moment) ceiling() int64 {
	if m.part > 0 {
		return m.ns + 1
	}
	return m.ns
}
