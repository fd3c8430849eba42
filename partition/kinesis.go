package partition

import (
	"crypto/md5"
	"math/big"
	"math/bits"
)

// md5Hash is the Kinesis hash key: the MD5 sum as a 128-bit big-endian number.
var md5Hash = hasher{Name: "md5", Bits: 128, Sum: func(key []byte) Digest {
	return digestOf(md5.Sum(key))
}}

// evenRanges maps a hash key to one of n equal shards, as in a stream that was never resharded.
var evenRanges = reduction{
	Name:    "even-ranges",
	Formula: "min(floor(u / floor(2^128/n)), n-1)",
	Reduce: func(d Digest, n int) int {
		if n == 1 {
			return 0 // A single shard spans 2^128 hashes, which would overflow below.
		}
		// Compute the shard width, floor(2^128/n), by long division.
		hi, r := bits.Div64(1, 0, uint64(n))
		lo, _ := bits.Div64(r, 0, uint64(n))
		// Because the width is rounded down, d·n / 2^128 may be one less than the correct shard.
		q := scale128(d, n)
		if !less128(d, mul128(hi, lo, q+1)) {
			q++
		}
		return int(min(q, uint64(n-1)))
	},
}

// scale128 returns floor(d·n / 2^128).
func scale128(d Digest, n int) uint64 {
	hiHi, hiLo := bits.Mul64(d.Hi, uint64(n))
	loHi, _ := bits.Mul64(d.Lo, uint64(n))
	_, carry := bits.Add64(hiLo, loHi, 0)
	return hiHi + carry
}

// mul128 returns (hi, lo)·q modulo 2^128.
func mul128(hi, lo, q uint64) Digest {
	h, l := bits.Mul64(lo, q)
	return Digest{Hi: hi*q + h, Lo: l}
}

func less128(a, b Digest) bool { return a.Hi < b.Hi || a.Hi == b.Hi && a.Lo < b.Lo }

func (d Digest) bigInt() *big.Int {
	n := new(big.Int).SetUint64(d.Hi)
	return n.Lsh(n, 64).Or(n, new(big.Int).SetUint64(d.Lo))
}
