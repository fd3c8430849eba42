package metrics

import (
	"math/bits"

	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// Tenants collects load and latency per tenant. Each active tenant takes up to about 1.5 kB, plus
// one bit per slot.
type Tenants struct {
	warmup, end int64
	all         []TenantLoad
	words       int      // bitset words per tenant
	usedSlots   []uint64 // bitset of the slots used by each tenant
	row         []uint8  // 1-based row of each tenant in slotRecords; 0 if not watched
	slotRecords [][]int64
}

// A TenantLoad holds the metrics of one tenant.
type TenantLoad struct {
	Records int64
	Bytes   int64            // 0 if unknown
	Work    int64            // total processing time in ns
	Late    int64            // records that were lost, or still pending when the traffic ended
	Latency CompactHistogram // ns from send to completion, excluding the warm-up

	pendingTime uint128 // total time that records were pending during the run, in ns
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

// Watch enables per-slot record counts for up to 255 tenants and returns t.
func (t *Tenants) Watch(tenants []int32, slots int) *Tenants {
	t.row = make([]uint8, len(t.all))
	for i, tenant := range tenants {
		t.row[tenant] = uint8(i + 1)
		t.slotRecords = append(t.slotRecords, make([]int64, slots))
	}
	return t
}

// Arrive implements sim.Observer.
func (t *Tenants) Arrive(b *partition.Batch, slots []int32, begun, done []int64) {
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
		t.add(l, b.SendTimes()[i], b.Time[i], begun[i], done[i])
	}
	if t.row == nil {
		return
	}
	for i, tenant := range b.Tenant {
		if row := t.row[tenant]; row > 0 {
			t.slotRecords[row-1][slots[i]]++
		}
	}
}

// add updates a tenant's work, lag and latency with one record, if its completion time is known.
func (t *Tenants) add(l *TenantLoad, sent, time, begun, done int64) {
	if done == unknown || begun == lost {
		return
	}
	l.Work += done - begun
	l.pendingTime.add(uint64(min(done, t.end) - min(time, t.end)))
	if sent >= t.warmup {
		l.Latency.Add(done - sent)
	}
}

// Resolve implements sim.Observer.
func (t *Tenants) Resolve(b *partition.Batch, _ []int32, begun, done []int64) {
	for i, tenant := range b.Tenant {
		l := &t.all[tenant]
		if done[i] <= t.end {
			l.Late-- // Arrive counted the deferred record as late.
		}
		t.add(l, b.SendTimes()[i], b.Time[i], begun[i], done[i])
	}
}

// Finish implements sim.Observer.
func (t *Tenants) Finish() {}

// Loads returns the metrics indexed by tenant.
func (t *Tenants) Loads() []TenantLoad { return t.all }

// Lag returns a tenant's time-averaged number of waiting and in-progress records during the run.
func (t *Tenants) Lag(tenant int) float64 { return t.all[tenant].pendingTime.float() / float64(t.end) }

// SlotRecords returns a tenant's record count per slot, or nil if the tenant is not watched.
func (t *Tenants) SlotRecords(tenant int) []int64 {
	if t.row == nil || t.row[tenant] == 0 {
		return nil
	}
	return t.slotRecords[t.row[tenant]-1]
}

// Work returns the total processing time of all tenants in ns.
func (t *Tenants) Work() (sum int64) {
	for i := range t.all {
		sum += t.all[i].Work
	}
	return sum
}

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
	DelayMax int64 // longest wait of a delayed or held record, in ns

	delay uint128 // total delay in ns
}

// Delay counts a record that was delayed by ns nanoseconds.
func (h *ThrottleStats) Delay(ns int64) {
	h.Delayed++
	h.DelayMax = max(h.DelayMax, ns)
	h.delay.add(uint64(ns))
}

// Add merges other into h.
func (h *ThrottleStats) Add(other ThrottleStats) {
	h.Delayed += other.Delayed
	h.Rejected += other.Rejected
	h.Held += other.Held
	h.DelayMax = max(h.DelayMax, other.DelayMax)
	h.delay.add(other.delay.low)
	h.delay.high += other.delay.high
}

// Total returns the number of delayed, rejected and held records.
func (h *ThrottleStats) Total() int64 { return h.Delayed + h.Rejected + h.Held }

// DelayMean returns the mean delay of the delayed records in ns, or NaN if none was delayed.
func (h *ThrottleStats) DelayMean() float64 {
	if h.Delayed == 0 {
		return math.NaN()
	}
	return h.delay.float() / float64(h.Delayed)
}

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

// MaxMin returns the weighted max-min fair allocation of capacity. Small demands are met in full,
// and the others share the remainder in proportion to their weights. Weights must be positive; nil
// means equal weights.
func MaxMin(demands, weights []float64, capacity float64) []float64 {
	weight := func(i int) float64 {
		if weights == nil {
			return 1
		}
		return weights[i]
	}
	order := make([]int, len(demands))
	left := 0.0 // total weight of the demands not yet allocated
	for i := range demands {
		order[i] = i
		left += weight(i)
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(demands[a]/weight(a), demands[b]/weight(b)) })
	shares := make([]float64, len(demands))
	for _, i := range order {
		shares[i] = min(demands[i], capacity*weight(i)/left)
		capacity = math.Max(capacity-shares[i], 0)
		left -= weight(i)
	}
	return shares
}
