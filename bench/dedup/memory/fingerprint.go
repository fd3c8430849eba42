package memory

import (
	"encoding/binary"

	"github.com/dchest/siphash"
)

// A fingerprint is a keyed 128-bit hash that represents a key in the table.
type fingerprint struct {
	// The upper bits of hi select the segment, and its lower 32 bits select the first block.
	hi uint64
	// The upper 18 bits of lo are a tag that lookups compare first. Its lower 32 bits select the
	// second candidate block. The other bits are not stored.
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
	hi, lo := siphash.Hash128(s.k0, s.k1, key)
	return fingerprint{hi, lo}
}
