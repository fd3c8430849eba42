package partition

import (
	"fmt"
	"math"
	"strings"
)

// A Change describes a change of partition count, client or key encoding. Its methods predict the
// effect analytically, without sample keys.
type Change struct{ From, To Topic }

func samePartitioner(a, b *Client) bool {
	return a.Hash.Name == b.Hash.Name && a.Reduction.Name == b.Reduction.Name && a.Keyed == b.Keyed
}

// Expected returns the fraction of keys that move, assuming uniform hashes, and the formula used.
// If no formula applies, it returns NaN and the reason. N and M below are the old and new
// partition counts.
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
func (c Change) Expected() (share float64, reason string) {
	from, to := c.From.client(), c.To.client()
	n, m := c.From.Partitions, c.To.Partitions
	for _, side := range []*Client{from, to} {
		if side.IgnoresKey() {
			return math.NaN(), side.Name + " ignores the key"
		}
	}
	if c.From == c.To {
		return 0, "nothing changes"
	}
	if c.From.Encoding != c.To.Encoding || from.Hash.Name != to.Hash.Name {
		if why := correlation(from, to); why != "" {
			return math.NaN(), why
		}
		return c.expectedIndependent("independent hashes")
	}
	if f, ok := c.moduloFactor(); ok {
		formula := "1 − min(N, M)/lcm(N, M)"
		if f < 1 {
			formula = fmt.Sprintf("1 − f·min(N, M)/lcm(N, M), f = %.4g because %s and %s differ for negative hashes",
				f, from.Reduction.Name, to.Reduction.Name)
		}
		return 1 - f*float64(min(n, m))/lcm(n, m), formula
	}
	if from.Reduction.Name == to.Reduction.Name {
		switch from.Reduction.Name {
		case jumpReduction.Name:
			return c.Optimum(), "|N − M|/max(N, M): keys move only to added or from removed partitions"
		case evenRanges.Name:
			return 1 - commonRanges(min(n, m), max(n, m)), "1 − overlap of the old and new ranges"
		case flinkSubtask.Name:
			groups := max(FlinkKeyGroups(n), FlinkKeyGroups(m))
			return countMoved(from.Reduction, groups, n, m), fmt.Sprintf("counted over %d key groups", groups)
		}
	}
	if from.Custom != to.Custom {
		return c.expectedIndependent("independent mappings")
	}
	return math.NaN(), fmt.Sprintf("no formula for %s to %s", from.Reduction.Name, to.Reduction.Name)
}

// expectedIndependent implements [Change.Expected] for statistically independent sides.
func (c Change) expectedIndependent(as string) (share float64, reason string) {
	return 1 - 1/float64(max(c.From.Partitions, c.To.Partitions)), "1 − 1/max(N, M), assuming " + as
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
	a, known := signRules[from.Reduction.Name]
	b, also := signRules[to.Reduction.Name]
	if !known || !also || c.From.Encoding != c.To.Encoding || from.Hash.Name != to.Hash.Name {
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
func countMoved(r Reduction, size, n, m int) float64 {
	moved := 0
	for h := range size {
		if r.Reduce32(uint32(h), int32(n)) != r.Reduce32(uint32(h), int32(m)) {
			moved++
		}
	}
	return float64(moved) / float64(size)
}

// correlation explains why two clients' hashes are correlated despite a different hash function or
// encoding. It returns "" if they can be treated as independent.
//
// CRC-32 is linear, so changing a prefix flips the same hash bits for all keys of one length.
// FNV-1a and Java's hashCode both keep the parity of the input in their lowest bit.
func correlation(a, b *Client) string {
	if a.Hash.Name != b.Hash.Name && hashFamily(a.Hash) != hashFamily(b.Hash) {
		return ""
	}
	if a.Hash.Name == b.Hash.Name && mixesWell(a.Hash) {
		return ""
	}
	if a.Hash.Name == b.Hash.Name {
		return fmt.Sprintf("%s does not mix its input well, so the share depends on the keys", a.Hash.Name)
	}
	return fmt.Sprintf("%s and %s are correlated, so the share depends on the keys", a.Hash.Name, b.Hash.Name)
}

// hashFamily returns the same name for hash functions that are correlated.
func hashFamily(h Hash) string {
	switch name := h.Name; {
	case strings.HasPrefix(name, "murmur3("):
		return "murmur3 of a hash code" // a small Integer and Long have the same hash code
	case name == fnv1aHash.Name, strings.HasPrefix(name, "javahash"), strings.HasSuffix(name, ".hashCode"):
		return "parity"
	default:
		return name
	}
}

func mixesWell(h Hash) bool {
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

// Shrinks reports whether the change reduces the partition count.
func (c Change) Shrinks() bool { return c.To.Partitions < c.From.Partitions }

// CleanSplit reports whether M = kN and each new partition receives keys from exactly one old
// partition. Partition p splits into p, p+N, …, p+(k−1)N for modulo reductions, and into kp,
// …, kp+k−1 for ranges.
//
// A change that moves no keys is a clean split. For Flink, CleanSplit is conservatively false if
// the number of key groups changes.
func (c Change) CleanSplit() bool { return c.clean(c.From.Partitions, c.To.Partitions) }

// clean reports whether a key's partition at the larger count determines its partition at the
// smaller count.
func (c Change) clean(few, many int) bool {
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
	if c.From.Client.Custom {
		return few == many
	}
	return c.From.client().Reduction.Name != flinkSubtask.Name || FlinkKeyGroups(few) == FlinkKeyGroups(many)
}

// Split returns a phrase that describes how old partitions map to new ones.
func (c Change) Split() string {
	n, m := c.From.Partitions, c.To.Partitions
	unit := c.To.Client.Unit
	_, modulo := c.moduloFactor()
	switch {
	case c.From.client().IgnoresKey() || c.To.client().IgnoresKey():
		return "records are not placed by their key"
	case n == m && c.CleanSplit():
		return "no key moves"
	case c.CleanSplit() && n == 1:
		return fmt.Sprintf("clean split: %s 0 is divided among all new ones", unit)
	case c.CleanSplit() && modulo:
		return fmt.Sprintf("clean split: %s p splits into %s", unit, formatStride("p", n, m/n))
	case c.CleanSplit():
		return fmt.Sprintf("clean split: %s p splits into %s", unit, formatRange("p", m/n))
	case c.clean(m, n) && m == 1:
		return fmt.Sprintf("clean merge: %s 0 receives all keys", unit)
	case c.clean(m, n) && modulo:
		return fmt.Sprintf("clean merge: %s q combines %s", unit, formatStride("q", m, n/m))
	case c.clean(m, n):
		return fmt.Sprintf("clean merge: %s q combines %s", unit, formatRange("q", n/m))
	case c.From.client().Reduction.Name == jumpReduction.Name && c.From.SameMapping(c.To) && n < m:
		return fmt.Sprintf("keys move only to the new %ss", unit)
	case c.From.client().Reduction.Name == jumpReduction.Name && c.From.SameMapping(c.To):
		return fmt.Sprintf("keys move only from the removed %ss", unit)
	case modulo && c.From.SameMapping(c.To):
		each := lcm(n, m)
		return fmt.Sprintf("no clean split: each old %s sends keys to up to %.0f new ones, "+
			"and each new one receives keys from up to %.0f", unit, each/float64(n), each/float64(m))
	}
	return "no clean split"
}

// formatStride formats the k terms p, p+n, p+2n and so on.
func formatStride(p string, n, k int) string {
	switch k {
	case 2:
		return fmt.Sprintf("%s and %s+%d", p, p, n)
	case 3:
		return fmt.Sprintf("%s, %s+%d and %s+%d", p, p, n, p, 2*n)
	}
	return fmt.Sprintf("%s, %s+%d, …, %s+%d", p, p, n, p, (k-1)*n)
}

// formatRange formats the range from kp to kp+k-1.
func formatRange(p string, k int) string {
	if k == 2 {
		return fmt.Sprintf("2%s and 2%s+1", p, p)
	}
	return fmt.Sprintf("%d%s … %d%s+%d", k, p, k, p, k-1)
}

// A Forecast is the predicted effect of changing to a given partition count.
type Forecast struct {
	Partitions int
	Expected   float64 // share of keys that move, NaN if no formula is known
	Optimum    float64 // lower bound on Expected
	CleanSplit bool
}

// Forecast predicts the effect of the change with m as the new partition count.
func (c Change) Forecast(m int) Forecast {
	c.To.Partitions = m
	expected, _ := c.Expected()
	return Forecast{m, expected, c.Optimum(), c.CleanSplit()}
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// lcm returns a float64 because the result can overflow a 32-bit int. It is exact below 2^53.
func lcm(a, b int) float64 { return float64(a/gcd(a, b)) * float64(b) }
