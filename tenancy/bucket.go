package tenancy

import (
	"cmp"
	"fmt"
	"math"
)

// A Quota says how much a tenant may send: Rate on average, and Burst at once after
// it has sent nothing for a while. Both are in records, or both in bytes.
type Quota struct {
	Rate  int64 // a second, 1 to 1e12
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

// A Bucket holds one tenant to a [Quota]. It is a token bucket, which never lets more
// than Burst + Rate·t through in any time t, written as the generic cell rate algorithm
// (ITU-T I.371): instead of tokens it keeps the time at which the bucket is full again.
// Times are exact, so that no rounding adds up.
type Bucket struct {
	quota Quota
	full  moment // when the bucket is full again
	room  moment // how long an empty one takes to fill
}

// NewBucket returns a full bucket. The quota is in range.
func NewBucket(q Quota) *Bucket {
	b := &Bucket{quota: q}
	b.room = b.after(moment{}, q.Burst)
	return b
}

// Take takes so many units at a time in ns and reports whether they are there. If they
// are not, nothing is taken. Times never fall.
func (b *Bucket) Take(now, units int64) bool {
	full := b.after(b.since(now), units)
	if b.minus(full, b.room).compare(moment{ns: now}) > 0 {
		return false
	}
	b.full = full
	return true
}

// Wait takes so many units at the earliest time at which they are there, not before
// now, and returns that time. What is taken later comes after. Units above the burst
// wait until the bucket is full, and leave it in debt.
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

// since returns when the bucket is full again if nothing is taken, from now on.
func (b *Bucket) since(now int64) moment {
	if b.full.compare(moment{ns: now}) < 0 {
		return moment{ns: now}
	}
	return b.full
}

// A moment is a time in ns with a fraction, which is part / Rate.
type moment struct{ ns, part int64 }

const second = 1_000_000_000

// farthest is how far in debt a bucket can be, 73 years: times stay in range whatever
// comes.
const farthest = math.MaxInt64 / 4

// after returns the time that so many units take to come, after a moment.
func (b *Bucket) after(m moment, units int64) moment {
	rate := b.quota.Rate
	m.ns += units / rate * second
	// What is left is less than a second: units < rate ≤ 1e12, in two steps of less
	// than 2⁶³ each.
	const half = 1_000_000
	rest := units % rate * half
	m.ns += rest / rate * (second / half)
	rest = rest%rate*(second/half) + m.part
	m.ns += rest / rate
	m.part = rest % rate
	return m
}

// minus returns the difference of two moments.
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
