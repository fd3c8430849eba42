//go:build !purego

package bulkhash

import "golang.org/x/sys/cpu"

const (
	murmur2Lanes     = 8
	murmur2CallMax   = 1 << 12 // limit on groups of keys per call, because assembly cannot be preempted
	murmur2SingleMax = 64      // maximum keys hashed by scalar code before SIMD is retried
)

var murmur2AVX2 = cpu.X86.HasAVX2

// murmur2Groups hashes consecutive keys in groups of eight with AVX2, and returns the number of
// groups completed. The groups argument must be positive. *ends is the offset of the first key and
// must be at least 4; the end offsets of the keys follow it.
//
// It stops at a group that would read past the arena or exceeds 2³¹-1 bytes. It also stops if 4
// × longest key > total + 256 bytes, where scalar code was measured to be faster.
//
// It avoids VPGATHERDD, which was no faster and is slowed by the Downfall mitigation
// (CVE-2022-40982).
//
//go:noescape
func murmur2Groups(hashes *uint32, arena []byte, ends *int, groups int) (done int)

// murmur2SIMD hashes keys from the start of the arena and returns how many. With AVX2 it leaves
// fewer than eight for the caller, and without AVX2 it hashes none.
func (k *packedKeys) murmur2SIMD(hashes []uint32) (done int) {
	if !murmur2AVX2 {
		return 0
	}
	single := 1 // start with scalar code, because the assembly needs four preceding bytes
	for {
		groups := min((len(hashes)-done)/murmur2Lanes, murmur2CallMax)
		if groups == 0 {
			return done
		}
		n := 0
		if done > 0 && k.ends[done-1] >= 4 {
			n = murmur2Groups(&hashes[done], k.arena, &k.ends[done-1], groups)
			done += n * murmur2Lanes
		}
		// The assembly refuses groups with very unequal key lengths, and each attempt costs about
		// 10% extra. Such groups tend to cluster, so double the scalar stretch after each refusal.
		if n*murmur2Lanes >= single {
			single = murmur2Lanes
		}
		if n < groups {
			stop := min(done+single, len(hashes))
			k.murmur2Scalar(hashes, done, stop)
			done = stop
			single = min(2*single, murmur2SingleMax)
		}
	}
}
