package partition

import (
	"fmt"
	"math/big"
	"strconv"
)

const maglevMaxSize = 1 << 22

// A maglevTable is a lookup table in which all buckets own the same number of slots, to within
// one. Changing the bucket count moves slightly more keys than the minimum.
//
// Source: Eisenbud et al., "Maglev: a fast and reliable software network load balancer", NSDI
// 2016, section 3.4.
type maglevTable struct {
	slots []int32 // bucket per slot
}

// newMaglev builds a table. The size must be prime and at least the bucket count, ideally 100
// times larger.
//
// Buckets take turns claiming free slots. Let a and b be the first two outputs of SplitMix64
// seeded with mix(bucket). The bucket starts at slot a mod size and advances by b mod (size-1) +
// 1.
func newMaglev(buckets, size int) (*maglevTable, error) {
	if err := CheckCount(buckets); err != nil {
		return nil, fmt.Errorf("maglev: %w", err)
	}
	if err := checkMaglevSize(size); err != nil {
		return nil, err
	}
	if buckets > size {
		return nil, fmt.Errorf("maglev: %d partitions do not fit in a table of %d slots", buckets, size)
	}
	m := &maglevTable{slots: make([]int32, size)}
	for i := range m.slots {
		m.slots[i] = -1
	}
	at, step := make([]uint64, buckets), make([]uint64, buckets)
	for b := range buckets {
		state := mix(uint64(b)) + goldenGamma
		at[b] = mix(state) % uint64(size)
		step[b] = mix(state+goldenGamma)%uint64(size-1) + 1
	}
	for claimed := 0; ; {
		for b := range buckets {
			for m.slots[at[b]] >= 0 {
				at[b] = (at[b] + step[b]) % uint64(size)
			}
			m.slots[at[b]] = int32(b)
			if claimed++; claimed == size {
				return m, nil
			}
		}
	}
}

// checkMaglevSize requires a prime size, so that every step length visits all slots.
func checkMaglevSize(size int) error {
	if size < 2 || size > maglevMaxSize {
		return fmt.Errorf("maglev: table size %d is out of range: want a prime from 2 to %d", size, maglevMaxSize)
	}
	if isPrime := func(n int) bool { return big.NewInt(int64(n)).ProbablyPrime(0) }; !isPrime(size) { // exact below 2^64
		near := size
		for !isPrime(near) {
			near++
		}
		return fmt.Errorf("maglev: table size %d must be prime, such as %d", size, near)
	}
	return nil
}

func (m *maglevTable) Bucket(key uint64) int { return int(m.slots[mix(key)%uint64(len(m.slots))]) }

// Shares returns the fraction of slots that each bucket owns.
func (m *maglevTable) Shares(buckets int) []float64 {
	shares := make([]float64, buckets)
	for _, b := range m.slots {
		shares[b] += 1 / float64(len(m.slots))
	}
	return shares
}

func maglevReduction(size int) Reduction {
	t := newTableCache(func(n int) (*maglevTable, int, error) {
		m, err := newMaglev(n, size)
		return m, size, err
	})
	r := t.reduction("maglev:"+strconv.Itoa(size), fmt.Sprintf("slot mix(u) mod %d of a table", size), (*maglevTable).Bucket)
	r.Shares = func(n int) []float64 { return t.get(n).Shares(n) }
	r.Moved = func(n, m int) (float64, string) {
		before, after, moved := t.get(n).slots, t.get(m).slots, 0
		for i, b := range before {
			if after[i] != b {
				moved++
			}
		}
		return float64(moved) / float64(size), fmt.Sprintf("counted over the %d slots", size)
	}
	return r
}
