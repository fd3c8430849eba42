//go:build !amd64 || purego

package bulkhash

// murmur2SIMD leaves all keys to the scalar code in builds without assembly.
func (k *packedKeys) murmur2SIMD([]uint32) (done int) { return 0 }
