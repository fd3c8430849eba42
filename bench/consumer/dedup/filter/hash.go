package filter

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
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
func newSeed(given [16]byte) (seed, error) {
	if given == ([16]byte{}) {
		if _, err := rand.Read(given[:]); err != nil {
			return seed{}, fmt.Errorf("filter: drawing a seed: %w", err)
		}
	}
	return seed{binary.LittleEndian.Uint64(given[:8]), binary.LittleEndian.Uint64(given[8:])}, nil
}

func (s *seed) hash(key dedup.Key) (h1, h2 uint64) {
	return murmur3.SeedSum128(s[0], s[1], key)
}
