// Package bulkhash hashes many keys at once, which is faster than one call for each key.
package bulkhash

import "github.com/keyspread/keyspread/partition"

// Murmur2 stores the [partition.Murmur2] of key i in hashes[i]. The keys lie one after another in the arena, and key i
// ends at ends[i]. Murmur2 panics if hashes has no room for all keys. It uses AVX2 where available, unless built with
// the purego tag.
func Murmur2(hashes []uint32, arena []byte, ends []int) {
	hashes = hashes[:len(ends)]
	keys := packedKeys{arena, ends}
	done := keys.murmur2SIMD(hashes)
	keys.murmur2Scalar(hashes, done, len(hashes))
}

// packedKeys holds keys one after another.
type packedKeys struct {
	arena []byte
	ends  []int // end of key i in the arena
}

// murmur2Scalar hashes the keys in [i, stop) one at a time.
func (k *packedKeys) murmur2Scalar(hashes []uint32, i, stop int) {
	start := 0
	if i > 0 {
		start = k.ends[i-1]
	}
	hashes = hashes[i:stop]
	for j, end := range k.ends[i:stop] {
		hashes[j] = partition.Murmur2(k.arena[start:end])
		start = end
	}
}
