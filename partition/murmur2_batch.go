package partition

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
