package metrics

import (
	"math"
	"math/bits"

	"github.com/keyspread/keyspread/partition"
)

// Tenants collects what becomes of the records of each tenant. It is an observer of a
// simulation whose records have tenants.
//
// It keeps a few hundred bytes for each tenant who has records, and a bit for each
// slot.
type Tenants struct {
	warmup, end int64
	all         []TenantLoad
	words       int      // of reach, for each tenant
	reach       []uint64 // which slots each tenant has used, a bit each
	row         []uint8  // of each tenant in onSlots, from 1; 0: it is not watched
	onSlots     [][]int64
}

// A TenantLoad is what became of one tenant's records.
type TenantLoad struct {
	Records int64
	Bytes   int64            // 0 if unknown
	Work    int64            // how long consumers were at them, ns
	Late    int64            // records that were not done when the traffic ended
	Latency CompactHistogram // from the application's send until done, ns, without the warm-up

	there wide // how long its records were there within the run, ns
}

// NewTenants returns a collector for so many tenants and slots. Latencies leave out
// records that are sent before warmup; the traffic ends at duration.
func NewTenants(tenants, slots int, warmup, duration int64) *Tenants {
	words := (slots + 63) / 64
	return &Tenants{
		warmup: warmup, end: duration, all: make([]TenantLoad, tenants),
		words: words, reach: make([]uint64, tenants*words),
	}
}

// Watch makes the collector count the records of up to 255 tenants on each slot, and
// returns it.
func (t *Tenants) Watch(tenants []int32, slots int) *Tenants {
	t.row = make([]uint8, len(t.all))
	for i, tenant := range tenants {
		t.row[tenant] = uint8(i + 1)
		t.onSlots = append(t.onSlots, make([]int64, slots))
	}
	return t
}

// Arrive implements the observer.
func (t *Tenants) Arrive(b *partition.Batch, slots []int32, begun, done []int64) {
	for i, tenant := range b.Tenant {
		l := &t.all[tenant]
		l.Records++
		if b.Bytes != nil {
			l.Bytes += int64(b.Bytes[i])
		}
		t.reach[int(tenant)*t.words+int(slots[i])/64] |= 1 << (uint(slots[i]) % 64)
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
			t.onSlots[row-1][slots[i]]++
		}
	}
}

// add counts a record that has a time; others come again.
func (t *Tenants) add(l *TenantLoad, sent, time, begun, done int64) {
	if done == unknown {
		return
	}
	l.Work += done - begun
	l.there.add(uint64(min(done, t.end) - min(time, t.end)))
	if sent >= t.warmup {
		l.Latency.Add(done - sent)
	}
}

// Resolve implements the observer.
func (t *Tenants) Resolve(b *partition.Batch, _ []int32, begun, done []int64) {
	for i, tenant := range b.Tenant {
		l := &t.all[tenant]
		if done[i] <= t.end {
			l.Late-- // it was counted as one that waits
		}
		t.add(l, b.SendTimes()[i], b.Time[i], begun[i], done[i])
	}
}

// Finish implements the observer.
func (t *Tenants) Finish() {}

// Loads returns what became of each tenant's records.
func (t *Tenants) Loads() []TenantLoad { return t.all }

// Lag returns how many records of a tenant were there on average, those in work
// included, until the traffic ended.
func (t *Tenants) Lag(tenant int) float64 { return t.all[tenant].there.float() / float64(t.end) }

// SlotRecords returns the records of a tenant on each slot, nil unless it is watched.
func (t *Tenants) SlotRecords(tenant int) []int64 {
	if t.row == nil || t.row[tenant] == 0 {
		return nil
	}
	return t.onSlots[t.row[tenant]-1]
}

// Work returns how long consumers were at records of all tenants, in ns.
func (t *Tenants) Work() (sum int64) {
	for i := range t.all {
		sum += t.all[i].Work
	}
	return sum
}

// Fanout returns how many slots the records of a tenant went to.
func (t *Tenants) Fanout(tenant int) int {
	n := 0
	for _, word := range t.reach[tenant*t.words : (tenant+1)*t.words] {
		n += bits.OnesCount64(word)
	}
	return n
}

// CompactHistogram is a [Histogram] for thousands of which there is room: a quantile is up to
// 3.2 % off, and only buckets between the least and the largest number take memory.
// The zero value is ready to use.
type CompactHistogram struct {
	first  int // bucket that counts begins with
	counts []uint32
	n      int64
	most   int64
}

const roughBits = 4

// Add counts a number, 0 or more, or [Never].
func (r *CompactHistogram) Add(x int64) {
	r.n++
	r.most = max(r.most, x)
	if x == Never {
		return
	}
	shift := max(bits.Len64(uint64(x))-roughBits-1, 0)
	at := shift<<roughBits + int(x>>uint(shift)) - r.first
	if uint(at) >= uint(len(r.counts)) {
		at = r.makeRoom(at + r.first)
	}
	r.counts[at]++
}

// makeRoom makes room for a bucket and those of its power of two, and returns where
// it is in counts.
func (r *CompactHistogram) makeRoom(bucket int) int {
	first := bucket >> roughBits << roughBits
	end := first + 1<<roughBits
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

// Count returns how many numbers were counted.
func (r *CompactHistogram) Count() int64 { return r.n }

// Max returns the largest number other than [Never], 0 if there are none.
func (r *CompactHistogram) Max() int64 { return r.most }

// Quantile returns the smallest number that at least a share q, in (0, 1], of all do
// not exceed; NaN if there are no numbers.
func (r *CompactHistogram) Quantile(q float64) float64 {
	if r.n == 0 {
		return math.NaN()
	}
	left := rank(q, r.n)
	for i, n := range r.counts {
		if left -= int64(n); left <= 0 {
			bucket := r.first + i
			shift := max(bucket>>roughBits-1, 0)
			low := int64(bucket-shift<<roughBits) << shift
			high := min(low+1<<shift-1, r.most)
			return float64(low) + float64(high-low)/2
		}
	}
	return math.Inf(1)
}
