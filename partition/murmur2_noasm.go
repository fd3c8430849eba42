//go:build !amd64 || purego

package partition

// murmur2SIMD leaves all keys to the scalar code in builds without assembly.
func (t *KeyTable) murmur2SIMD([]uint32) (done int) { return 0 }
