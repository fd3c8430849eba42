package partition

import "encoding/binary"

// Murmur2Batch stores the [Murmur2] of keys[i] in hashes[i]. It panics if hashes
// is shorter than keys. A null key hashes as the empty one.
func Murmur2Batch(hashes []uint32, keys [][]byte) {
	// This is the body of Murmur2 once more, because a call costs as much as
	// hashing four bytes. It does not interleave keys by hand: one key's
	// multiplications wait for one another, but the next keys' do not wait for
	// them, and the processor starts those meanwhile. The limit is then the number
	// of multiplications: three a word, one for a tail, one at the end. Four keys
	// in step need as many, run out of registers, and measured no faster for keys
	// of 8, 16, 23, 36 and 64 bytes.
	hashes = hashes[:len(keys)]
	for j, key := range keys {
		h := murmur2Seed ^ uint32(len(key))
		last := len(key) - 4
		if last < 0 {
			hashes[j] = murmur2Short(h, key)
			continue
		}
		i := 0
		for ; i <= last-4; i += 8 {
			pair := binary.LittleEndian.Uint64(key[i : i+8])
			h = murmur2Mix(murmur2Mix(h, uint32(pair)), uint32(pair>>32))
		}
		if i <= last {
			h = murmur2Mix(h, binary.LittleEndian.Uint32(key[i:i+4]))
		}
		if tail := uint(len(key)) & 3; tail != 0 {
			h ^= binary.LittleEndian.Uint32(key[last:]) >> (32 - 8*tail)
			h *= murmur2M
		}
		hashes[j] = murmur2Final(h)
	}
}

// murmur2All stores the [Murmur2] of key i in hashes[i], treating the null key as empty. It uses
// AVX2 where available, unless built with the purego tag.
func (t *KeyTable) murmur2All(hashes []uint32) {
	hashes = hashes[:len(t.ends)]
	t.murmur2Scalar(hashes, t.murmur2SIMD(hashes), len(hashes))
}

// murmur2Scalar hashes the keys in [i, stop) one at a time.
func (t *KeyTable) murmur2Scalar(hashes []uint32, i, stop int) {
	start := 0
	if i > 0 {
		start = t.ends[i-1]
	}
	hashes = hashes[i:stop]
	for j, end := range t.ends[i:stop] {
		hashes[j] = Murmur2(t.arena[start:end])
		start = end
	}
}
