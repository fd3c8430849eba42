package hot

import (
	"encoding/binary"
	"math/bits"
)

// A fingerprint is a keyed 128-bit hash that represents a key in the table.
type fingerprint struct {
	// The upper bits of hi select the segment, and its lower 32 bits select the first block.
	hi uint64
	// The upper 18 bits of lo are the tag, and its lower 32 bits select the second block. The rest
	// is not stored.
	lo uint64
}

// A secret is the SipHash key of a table.
type secret struct{ k0, k1 uint64 }

func secretOf(b [16]byte) secret {
	return secret{binary.LittleEndian.Uint64(b[:8]), binary.LittleEndian.Uint64(b[8:])}
}

// fingerprint returns the 128-bit SipHash-2-4 of key. A seeded hash such as murmur3 is not enough:
// it has seed-independent collisions, so a client that chooses IDs could suppress another client's
// effect.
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
