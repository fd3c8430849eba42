package partition

import (
	"fmt"
	"math/big"
	"strconv"
)

// maglevMaxSize is the largest table.
const maglevMaxSize = 1 << 22

// A Maglev is a table of slots that buckets have claimed in turn, each in its own
// order. The buckets' numbers of slots differ by one at most. When a bucket comes or
// goes a few keys move that need not.
//
// Source: Eisenbud et al., "Maglev: a fast and reliable software network load
// balancer", NSDI 2016, section 3.4.
type Maglev struct {
	slots []int32 // bucket of each
}

// NewMaglev returns the table of buckets 0 to buckets-1 with a prime number of
// slots, up to 4,194,304 and at least as many as buckets. It is even, and moves
// little, if it has a hundred times as many.
//
// With a and b the first two numbers of SplitMix64 (see [Draw]) that starts at the
// mixed bucket, its order begins at slot a mod size and goes on in steps of
// b mod (size-1) + 1.
func NewMaglev(buckets, size int) (*Maglev, error) {
	if err := CheckCount(buckets); err != nil {
		return nil, fmt.Errorf("maglev: %w", err)
	}
	if err := checkMaglevSize(size); err != nil {
		return nil, err
	}
	if buckets > size {
		return nil, fmt.Errorf("maglev: %d partitions do not fit in a table of %d slots", buckets, size)
	}
	m := &Maglev{slots: make([]int32, size)}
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

// checkMaglevSize returns an error unless a table may have so many slots: steps of
// any length reach all of them only if their number is prime.
func checkMaglevSize(size int) error {
	if size < 2 || size > maglevMaxSize {
		return fmt.Errorf("maglev: table size %d is out of range: want a prime from 2 to %d", size, maglevMaxSize)
	}
	if isPrime := func(n int) bool { return big.NewInt(int64(n)).ProbablyPrime(0) }; !isPrime(size) { // certain below 2^64
		near := size
		for !isPrime(near) {
			near++
		}
		return fmt.Errorf("maglev: table size %d must be prime, such as %d", size, near)
	}
	return nil
}

// Bucket returns the bucket of a hashed key: that of slot mix(key) modulo the size.
func (m *Maglev) Bucket(key uint64) int { return int(m.slots[mix(key)%uint64(len(m.slots))]) }

// Shares returns the part of the slots that each of so many buckets has.
func (m *Maglev) Shares(buckets int) []float64 {
	shares := make([]float64, buckets)
	for _, b := range m.slots {
		shares[b] += 1 / float64(len(m.slots))
	}
	return shares
}

// maglevReduction is that to a table of so many slots.
func maglevReduction(size int) Reduction {
	t := newTables(func(n int) (*Maglev, int, error) {
		m, err := NewMaglev(n, size)
		return m, size, err
	})
	r := t.reduction("maglev:"+strconv.Itoa(size), fmt.Sprintf("slot mix(u) mod %d of a table", size), (*Maglev).Bucket)
	r.Shares = func(n int) []float64 { return t.of(n).Shares(n) }
	r.Moved = func(n, m int) (float64, string) {
		before, after, moved := t.of(n).slots, t.of(m).slots, 0
		for i, b := range before {
			if after[i] != b {
				moved++
			}
		}
		return float64(moved) / float64(size), fmt.Sprintf("counted over the %d slots", size)
	}
	return r
}
