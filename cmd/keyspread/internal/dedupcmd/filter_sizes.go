package dedupcmd

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/dedup/filter"
)

// cuckooBucket is the number of fingerprints in a bucket of a cuckoo filter.
const cuckooBucket = 4

// bloomSize sizes a Bloom filter for n keys at a rate p of false positives (Bloom,
// 1970; Broder and Mitzenmacher, 2004):
//
//	bits per key b = −ln p / ln²2      k = round(b · ln 2) hashes
//	rate at whole k = (1 − e^(−k/b))ᵏ
func bloomSize(n int64, p float64) FilterSize {
	bits := -math.Log(p) / (math.Ln2 * math.Ln2)
	k := max(1, int(math.Round(bits*math.Ln2)))
	return FilterSize{
		Kind: "bloom", Target: p, BitsPerKey: bits, Hashes: k,
		FalsePositive: math.Pow(-math.Expm1(-float64(k)/bits), float64(k)),
		Formula:       "b = −ln p / ln²2 bits/key, k = round(b·ln 2), rate (1 − e^(−k/b))ᵏ",
	}.sized(n, 1, 2)
}

// blockBits is the length of a block of the split-block filter.
const blockBits = 256

// splitBlockSize sizes the split-block Bloom filter of package filter. Bits per key barely depend
// on the key count, so they are computed for at most 2³⁰ keys.
func splitBlockSize(n int64, p float64) FilterSize {
	keys := int(min(n, 1<<30))
	blocks := filter.BloomBlocks(keys, p)
	f := FilterSize{
		Kind: "split-block-bloom", Target: p, Hashes: splitBlockLanes,
		BitsPerKey: filter.BloomBits(keys, p), FalsePositive: filter.BloomRate(keys, blocks),
		Constructor: "NewBloom",
		Formula:     "Σⱼ C(8,j) (−1)ʲ (1 − (1 − (31/32)ʲ)/blocks)ᵏᵉʸˢ",
	}
	return f.sized(n, blockBits/8, 2)
}

// splitBlockLanes is the number of bits set per key.
const splitBlockLanes = 8

// cuckooSize sizes a cuckoo filter with f-bit fingerprints:
//
//	bits per key = f / load
//	rate ≤ 2 · 4 / 2ᶠ
func cuckooSize(n int64, target float64, fingerprint int) FilterSize {
	f := FilterSize{
		Kind: "cuckoo", Target: target, BitsPerKey: float64(fingerprint) / filter.CuckooLoad, Fingerprint: fingerprint,
		FalsePositive: 2 * cuckooBucket / math.Exp2(float64(fingerprint)), CanDelete: true,
		Constructor: "NewCuckoo",
		Formula:     fmt.Sprintf("f/%g bits/key, rate ≤ 2·%d/2ᶠ", filter.CuckooLoad, cuckooBucket),
	}
	f = f.sized(n, 1, 1)
	f.DroppedPerTTL = float64(n) * min(f.FalsePositive, target)
	return f
}

// sized completes a filter for n keys, whose size is a multiple of blockBytes.
func (f FilterSize) sized(n, blockBytes, generations int64) FilterSize {
	bytes := int64(math.Ceil(float64(n) * f.BitsPerKey / 8))
	f.Bytes = (bytes + blockBytes - 1) / blockBytes * blockBytes
	f.TwoGenerationsBytes = generations * f.Bytes
	f.MB = mb(f.Bytes)
	f.TwoGenerationsMB = mb(f.TwoGenerationsBytes)
	f.DroppedPerTTL = float64(n) * f.Target
	return f
}

// filterSizes sizes each kind of filter for 1% and 0.1% false positives. A cuckoo filter reaches them
// with the two fingerprint sizes of package filter.
func filterSizes(n int64) []FilterSize {
	return []FilterSize{
		bloomSize(n, 0.01), splitBlockSize(n, 0.01), cuckooSize(n, 0.01, 12),
		bloomSize(n, 0.001), splitBlockSize(n, 0.001), cuckooSize(n, 0.001, 16),
	}
}
