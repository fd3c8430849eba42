package partition

// A reduction maps the digest of a key to one of n partitions.
type reduction struct {
	Name         string                      // mask, unsigned, abs-after, …
	Formula      string                      // for display; i is the signed hash and u the unsigned hash
	Reduce       func(d Digest, n int) int   // n must be positive
	Reduce32     func(h uint32, n int32) int // like Reduce; nil for hashes wider than 32 bits
	Intermediate func(d Digest, n int) int   // optional value to show instead of the hash, such as a key group

	// Dividend is set only for modulo reductions. The partition is then Dividend(h) mod n.
	Dividend func(h uint32) uint32
}

func newReduction32(name, formula string, reduce32 func(h uint32, n int32) int) reduction {
	return reduction{
		Name:     name,
		Formula:  formula,
		Reduce32: reduce32,
		Reduce:   func(d Digest, n int) int { return reduce32(uint32(d.Lo), int32(n)) },
	}
}

// newModulo returns the reduction dividend(h) mod n.
func newModulo(name, formula string, dividend func(h uint32) uint32) reduction {
	r := newReduction32(name, formula, func(h uint32, n int32) int { return int(dividend(h) % uint32(n)) })
	r.Dividend = dividend
	return r
}

// These reductions differ only for negative hashes, and mask equals unsigned when n is a power of
// two. A wrong reduction is therefore easy to miss in tests.
var (
	// mask clears the sign bit, like Java's Utils.toPositive. It does not take the absolute value.
	mask = newModulo("mask", "(u & 0x7fffffff) mod n", func(h uint32) uint32 { return h & 0x7fffffff })

	unsigned = newModulo("unsigned", "u mod n", func(h uint32) uint32 { return h })

	// Sarama and kafka-go take the absolute value of the signed remainder.
	absAfter = newModulo("abs-after", "|i rem n|", absolute)

	// librdkafka's fnv1a takes the absolute value first. The result always equals absAfter.
	absBefore = newModulo("abs-before", "uint32(|i|) mod n", absolute)

	// Spring maps -2^31 to 0, because its absolute value overflows.
	zeroMinAbs = newModulo("zero-min-abs", "i = -2^31: 0, else |i| mod n", func(h uint32) uint32 {
		return absolute(h) & 0x7fffffff
	})
)

// absolute returns |int32(h)|, which is 2^31 for -2^31.
func absolute(h uint32) uint32 {
	if int32(h) < 0 {
		return -h
	}
	return h
}
