package metrics

import (
	"math"
	"math/bits"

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
	Late    int64            // records still pending when the traffic ended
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
		if done[i] > t.end {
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

// add skips deferred records, which Resolve reports later.
func (t *Tenants) add(l *TenantLoad, sent, time, begun, done int64) {
	if done == unknown {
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

// A CompactHistogram is a smaller [Histogram] whose quantiles are accurate to 3.2%. It allocates
// buckets only for the observed range. The zero value is ready to use.
type CompactHistogram struct {
	first  int // bucket number of counts[0]
	counts []uint32
	n      int64
	max    int64
}

const compactSubBits = 4

// Add counts x, which must be non-negative or [Never].
func (r *CompactHistogram) Add(x int64) {
	r.n++
	r.max = max(r.max, x)
	if x == Never {
		return
	}
	shift := max(bits.Len64(uint64(x))-compactSubBits-1, 0)
	at := shift<<compactSubBits + int(x>>uint(shift)) - r.first
	if uint(at) >= uint(len(r.counts)) {
		at = r.grow(at + r.first)
	}
	r.counts[at]++
}

// grow extends counts to cover the power of two that contains bucket, and returns the bucket's
// index.
func (r *CompactHistogram) grow(bucket int) int {
	first := bucket >> compactSubBits << compactSubBits
	end := first + 1<<compactSubBits
	if r.counts != nil {
		first, end = min(first, r.first), max(end, r.first+len(r.counts))
	}
	counts := make([]uint32, end-first)
	if r.counts != nil {
		copy(counts[r.first-first:], r.counts)
	}
	r.first, r.counts = first, counts
	return bucket - first
}

// Count returns the number of values.
func (r *CompactHistogram) Count() int64 { return r.n }

// Quantile returns the nearest-rank q-quantile for q in (0, 1], or NaN if the histogram is empty.
func (r *CompactHistogram) Quantile(q float64) float64 {
	if r.n == 0 {
		return math.NaN()
	}
	left := rank(q, r.n)
	for i, n := range r.counts {
		if left -= int64(n); left <= 0 {
			bucket := r.first + i
			shift := max(bucket>>compactSubBits-1, 0)
			low := int64(bucket-shift<<compactSubBits) << shift
			high := min(low+1<<shift-1, r.max)
			return float64(low) + float64(high-low)/2
		}
	}
	return math.Inf(1)
}

// Max returns the largest value other than [Never], or 0 if the histogram is empty.
func (r *CompactHistogram) Max() int64 { return r.max }
