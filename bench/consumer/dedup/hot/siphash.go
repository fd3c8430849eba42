package hot

import (
	"encoding/binary"
	"math/bits"
)

// A fingerprint stands for a key in the table: 128 bits that nobody can predict or
// make collide without the table's secret.
type fingerprint struct {
	// hi is kept whole. Its upper bits name the segment, its lower 32 bits the
	// first of a key's two blocks.
	hi uint64
	// lo is kept but for 14 bits: the upper 18 as the tag beside the state, the
	// lower 32, which name the second block, beside the body.
	lo uint64
}

// A secret keys the fingerprints of one table.
type secret struct{ k0, k1 uint64 }

func secretOf(b [16]byte) secret {
	return secret{binary.LittleEndian.Uint64(b[:8]), binary.LittleEndian.Uint64(b[8:])}
}

// fingerprint returns SipHash-2-4 with 128 bits of output: J.-P. Aumasson and
// D. J. Bernstein, "SipHash: a fast short-input PRF", INDOCRYPT 2012; the longer
// output is the authors' extension, defined by their reference code and its vectors.
// A pseudorandom function is needed, not just a hash with a seed: murmur3 has pairs
// of keys that collide under every seed, and whoever picks ids (a client that makes
// its own payment ids) could suppress another's effect with them.
func (s secret) fingerprint(key []byte) fingerprint {
	v0 := s.k0 ^ 0x736f6d6570736575
	v1 := s.k1 ^ 0x646f72616e646f6d ^ 0xee
	v2 := s.k0 ^ 0x6c7967656e657261
	v3 := s.k1 ^ 0x7465646279746573

	last := uint64(len(key)) << 56
	for ; len(key) >= 8; key = key[8:] {
		m := binary.LittleEndian.Uint64(key)
		v3 ^= m
		v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
		v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
		v0 ^= m
	}
	if len(key) >= 4 {
		last |= uint64(binary.LittleEndian.Uint32(key))
		key = key[4:]
		for i, b := range key {
			last |= uint64(b) << (32 + 8*i)
		}
	} else {
		for i, b := range key {
			last |= uint64(b) << (8 * i)
		}
	}
	v3 ^= last
	v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
	v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
	v0 ^= last

	v2 ^= 0xee
	for range 4 {
		v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
	}
	f := fingerprint{hi: v0 ^ v1 ^ v2 ^ v3}
	v1 ^= 0xdd
	for range 4 {
		v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
	}
	f.lo = v0 ^ v1 ^ v2 ^ v3
	return f
}

// sipRound is one SipRound.
func sipRound(v0, v1, v2, v3 uint64) (uint64, uint64, uint64, uint64) {
	v0 += v1
	v2 += v3
	v1 = bits.RotateLeft64(v1, 13) ^ v0
	v3 = bits.RotateLeft64(v3, 16) ^ v2
	v0 = bits.RotateLeft64(v0, 32)
	v2 += v1
	v0 += v3
	v1 = bits.RotateLeft64(v1, 17) ^ v2
	v3 = bits.RotateLeft64(v3, 21) ^ v0
	v2 = bits.RotateLeft64(v2, 32)
	return v0, v1, v2, v3
}
