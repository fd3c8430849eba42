package collect

import (
	"math/bits"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/partition/routers"
)

// Tenants collects load and latency per tenant. Each active tenant takes up to about 1.5 kB, plus
// one bit per slot.
type Tenants struct {
	warmup, end int64
	all         []TenantLoad
	words       int      // bitset words per tenant
	usedSlots   []uint64 // bitset of the slots used by each tenant
}

// A TenantLoad holds the metrics of one tenant.
type TenantLoad struct {
	Records int64
	Bytes   int64            // 0 if unknown
	Late    int64            // records that were lost, or still pending when the traffic ended
	Latency CompactHistogram // ns from send to completion, excluding the warm-up
}

// NewTenants returns a collector for traffic that ends at duration. Latencies exclude records sent
// before warmup.
func NewTenants(tenants, slots int, warmup, duration int64) *Tenants {
	words := (slots + 63) / 64
	return &Tenants{
		warmup: warmup, end: duration, all: make([]TenantLoad, tenants),
		words: words, usedSlots: make([]uint64, tenants*words),
	}
}

// Arrive implements engine.Observer.
func (t *Tenants) Arrive(b *routers.Batch, slots []int32, begun, done []int64) {
	for i, tenant := range b.Tenant {
		l := &t.all[tenant]
		l.Records++
		if b.Bytes != nil {
			l.Bytes += int64(b.Bytes[i])
		}
		t.usedSlots[int(tenant)*t.words+int(slots[i])/64] |= 1 << (uint(slots[i]) % 64)
		if done[i] > t.end || begun[i] == lost {
			l.Late++
		}
		t.add(l, b.SendTimes()[i], begun[i], done[i])
	}
}

// add updates a tenant's latency with one record, if its completion time is known.
func (t *Tenants) add(l *TenantLoad, sent, begun, done int64) {
	if done == unknown || begun == lost {
		return
	}
	if sent >= t.warmup {
		l.Latency.Add(done - sent)
	}
}

// Resolve implements engine.Observer.
func (t *Tenants) Resolve(b *routers.Batch, _ []int32, begun, done []int64) {
	for i, tenant := range b.Tenant {
		l := &t.all[tenant]
		if done[i] <= t.end {
			l.Late-- // Arrive counted the deferred record as late.
		}
		t.add(l, b.SendTimes()[i], begun[i], done[i])
	}
}

// Finish implements engine.Observer.
func (t *Tenants) Finish() {}

// Loads returns the metrics indexed by tenant.
func (t *Tenants) Loads() []TenantLoad { return t.all }

// Fanout returns the number of slots used by a tenant.
func (t *Tenants) Fanout(tenant int) int {
	n := 0
	for _, word := range t.usedSlots[tenant*t.words : (tenant+1)*t.words] {
		n += bits.OnesCount64(word)
	}
	return n
}

// ThrottleStats counts the records that a producer quota delays or rejects. The zero value is
// ready to use.
type ThrottleStats struct {
	Delayed  int64 // records written after waiting for quota
	Rejected int64 // records never written
	Held     int64 // records still waiting at the end of the run
}

// Add merges other into h.
func (h *ThrottleStats) Add(other ThrottleStats) {
	h.Delayed += other.Delayed
	h.Rejected += other.Rejected
	h.Held += other.Held
}

// Total returns the number of delayed, rejected and held records.
func (h *ThrottleStats) Total() int64 { return h.Delayed + h.Rejected + h.Held }

// Jain returns Jain's fairness index, (Σx)² / (n Σx²) (Jain, Chiu and Hawe, 1984). It ranges
// from 1/n, if only one value is positive, to 1, if all values are equal or x is empty.
func Jain(x []float64) float64 {
	largest := 0.0
	for _, v := range x {
		largest = max(largest, v)
	}
	if largest == 0 {
		return 1
	}
	var sum, squares float64
	for _, v := range x {
		v /= largest // Scaling keeps the squares from overflowing.
		sum += v
		squares += v * v
	}
	return sum * sum / (float64(len(x)) * squares)
}

// MaxMin returns the max-min fair allocation of capacity. Small demands are met in full, and the
// others share the remainder equally.
func MaxMin(demands []float64, capacity float64) []float64 {
	order := make([]int, len(demands))
	// This is water-filling. From the smallest demand up, each gets at most an equal part of what is left. For example,
	// a capacity of 10 gives the demands 2, 5 and 9 the shares 2, 4 and 4.
	floats.ArgsortStable(slices.Clone(demands), order)
	shares := make([]float64, len(demands))
	for served, i := range order {
		shares[i] = min(demands[i], capacity/float64(len(order)-served))
		capacity = max(capacity-shares[i], 0)
	}
	return shares
}
