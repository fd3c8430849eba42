package filter

import (
	"crypto/rand"
	"encoding/binary"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A Set is an approximate set with no false negatives. It is safe for concurrent use.
type Set interface {
	// Add inserts a key. After an error the key is not in the set.
	Add(key dedup.Key) error
	// MayContain returns false only if the key is not in the set.
	MayContain(key dedup.Key) bool
}

type seed [2]uint64

// newSeed returns the given seed, or a random one if that is 0.
func newSeed(given [16]byte) seed {
	if given == ([16]byte{}) {
		rand.Read(given[:])
	}
	return seed{binary.LittleEndian.Uint64(given[:8]), binary.LittleEndian.Uint64(given[8:])}
}

func (s *seed) hash(key dedup.Key) (h1, h2 uint64) {
	return murmur3.SeedSum128(s[0], s[1], key)
}
