package partition

import (
	"math"
)

// A Change describes a change of partition count, client or key encoding. Its methods predict the
// effect analytically, without sample keys.
type Change struct {
	From, To Topic // the topic before and after the change
}

func samePartitioner(a, b *Client) bool {
	return a.hash.Name == b.hash.Name && a.reduction.Name == b.reduction.Name && a.Keyed == b.Keyed &&
		a.function == b.function
}

// Expected returns the fraction of keys that move, assuming uniform hashes.
// It returns NaN if no formula applies, as for a client that ignores keys, for [FromFunc] or for correlated hashes.
// N and M below are the old and new partition counts.
//
// If both sides take the same hash modulo the count, the result is accurate to lcm(N, M)/2^31. The
// factor f is 1 unless the sides treat negative hashes differently:
//
//	moved = 1 − f·min(N, M) / lcm(N, M)
//
// If the sides are independent, for example because they use unrelated hashes:
//
//	moved = 1 − 1/max(N, M)
//
// Kinesis uses the overlap of the old and new ranges, and Flink's key groups are enumerated. Jump
// consistent hashing reaches [Change.Optimum].
func (c Change) Expected() float64 {
	from, to := c.From.client(), c.To.client()
	n, m := c.From.Partitions, c.To.Partitions
	independent := 1 - 1/float64(max(n, m))
	if from.IgnoresKey() || to.IgnoresKey() {
		return math.NaN()
	}
	if c.From == c.To {
		return 0
	}
	if from.IsFunc() || to.IsFunc() {
		return math.NaN()
	}
	if c.From.Encoding != c.To.Encoding || from.hash.Name != to.hash.Name {
		if correlated(from.hash, to.hash) {
			return math.NaN()
		}
		return independent
	}
	if f, ok := c.moduloFactor(); ok {
		return 1 - f*float64(min(n, m))/lcm(n, m)
	}
	if from.reduction.Name == to.reduction.Name {
		switch from.reduction.Name {
		case jumpReduction.Name:
			return c.Optimum()
		case evenRanges.Name:
			return 1 - commonRanges(min(n, m), max(n, m))
		case flinkSubtask.Name:
			return countMoved(from.reduction, max(flinkKeyGroups(n), flinkKeyGroups(m)), n, m)
		}
	}
	if from.Custom != to.Custom {
		return independent
	}
	return math.NaN()
}

// A signRule describes how a client makes a negative hash non-negative before taking the modulo.
// Below, x is the low 31 bits of the hash.
type signRule uint8

const (
	clearSign signRule = iota // x
	keepSign                  // 2^31 + x
	negate                    // 2^31 − x
)

var signRules = map[string]signRule{
	mask.Name: clearSign, unsigned.Name: keepSign,
	absAfter.Name: negate, absBefore.Name: negate, zeroMinAbs.Name: negate, // these differ only at -2^31
}

// moduloFactor returns the factor f in [Change.Expected]. It reports false unless both sides take
// the same hash modulo the partition count.
//
// A key stays on partition a if its dividends are congruent to a modulo N and modulo M. By the
// Chinese remainder theorem, this has one solution per lcm(N, M) hashes if the congruences agree
// modulo g = gcd(N, M), and none otherwise. They always agree for non-negative hashes. For the
// negative half, it depends on the sign rules:
//
//	same rule            always agree                    f = 1
//	clear and keep       agree if g divides 2^31         f = 1, otherwise 1/2
//	negate and another   agree for gcd(2, g) in g cases  f = (1 + gcd(2, g)/g)/2
func (c Change) moduloFactor() (f float64, ok bool) {
	from, to := c.From.client(), c.To.client()
	a, known := signRules[from.reduction.Name]
	b, also := signRules[to.reduction.Name]
	if !known || !also || c.From.Encoding != c.To.Encoding || from.hash.Name != to.hash.Name {
		return 0, false
	}
	g := gcd(c.From.Partitions, c.To.Partitions)
	agree := 1.0 // fraction of partitions for which the congruences agree
	switch {
	case a == b:
	case a != negate && b != negate:
		if g&(g-1) != 0 { // not a power of two
			agree = 0
		}
	default:
		agree = float64(gcd(2, g)) / float64(g)
	}
	return (1 + agree) / 2, true
}

// commonRanges returns the fraction of keys that keep their shard number when n equal hash ranges
// become m ≥ n:
//
//	Σ ((p+1)/m − p/n) for p < n/(m−n)
func commonRanges(n, m int) float64 {
	if n == m {
		return 1
	}
	d := m - n
	count := float64((n + d - 1) / d)
	return (count*float64(n) - float64(d)*count*(count-1)/2) / float64(n) / float64(m)
}

// countMoved returns the fraction of the hashes in [0, size) that move when n partitions become m.
func countMoved(r reduction, size, n, m int) float64 {
	moved := 0
	for h := range size {
		if r.Reduce32(uint32(h), int32(n)) != r.Reduce32(uint32(h), int32(m)) {
			moved++
		}
	}
	return float64(moved) / float64(size)
}

// correlated reports whether two hashes are related despite a different hash function or encoding.
//
// CRC-32 is linear, so changing a prefix flips the same hash bits for all keys of one length.
func correlated(a, b hasher) bool {
	if a.Name == b.Name {
		return !mixesWell(a)
	}
	return a.family != noFamily && a.family == b.family
}

func mixesWell(h hasher) bool {
	switch h.Name {
	case murmur2Hash.Name, "kafkajs-float", md5Hash.Name, "murmur3(javahash)":
		return true
	}
	return false
}

// Optimum returns the smallest fraction of keys that must move to restore an even load: |N−M| /
// max(N, M).
func (c Change) Optimum() float64 {
	n, m := c.From.Partitions, c.To.Partitions
	return float64(max(n, m)-min(n, m)) / float64(max(n, m))
}

// CleanSplit reports whether M = kN and each new partition receives keys from exactly one old
// partition. Partition p splits into p, p+N, …, p+(k−1)N for modulo reductions, and into kp,
// …, kp+k−1 for ranges.
//
// A change that moves no keys is a clean split. For Flink, CleanSplit is conservatively false if
// the number of key groups changes. It is also false if the answer depends on the function of [FromFunc].
func (c Change) CleanSplit() bool {
	few, many := c.From.Partitions, c.To.Partitions
	if many%few != 0 || c.From.client().IgnoresKey() || c.To.client().IgnoresKey() {
		return false
	}
	if few == 1 {
		return true
	}
	if f, ok := c.moduloFactor(); ok {
		return f == 1
	}
	if !c.From.SameMapping(c.To) {
		return false
	}
	if from := c.From.client(); from.Custom || from.IsFunc() {
		return few == many
	}
	return c.From.client().reduction.Name != flinkSubtask.Name || flinkKeyGroups(few) == flinkKeyGroups(many)
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// lcm returns a float64 because the result can overflow a 32-bit int. It is exact below 2^53.
func lcm(a, b int) float64 { return float64(a/gcd(a, b)) * float64(b) }
