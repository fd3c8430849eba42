package partition

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
)

// A Hash turns key bytes into a [Digest].
type Hash struct {
	Name  string                  // murmur2, crc32, fnv1a, …
	Bits  int                     // width of the digest: 14 (Redis slots), 32, 64 or 128
	Sum   func(key []byte) Digest // must be called only with keys that the client accepts
	Sum32 func(key []byte) uint32 // like Sum; nil for hashes wider than 32 bits
}

func newHash32(name string, bits int, sum32 func(key []byte) uint32) Hash {
	return Hash{
		Name:  name,
		Bits:  bits,
		Sum32: sum32,
		Sum:   func(key []byte) Digest { return Digest{Lo: uint64(sum32(key))} },
	}
}

var (
	murmur2Hash = newHash32("murmur2", 32, Murmur2)
	crc32Hash   = newHash32("crc32", 32, crc32.ChecksumIEEE)
	fnv1aHash   = newHash32("fnv1a", 32, fnv1a)
)

func fnv1a(key []byte) uint32 {
	h := fnv.New32a()
	h.Write(key)
	return h.Sum32()
}

// digestOf decodes a 128-bit big-endian number.
func digestOf(b [16]byte) Digest {
	return Digest{Hi: binary.BigEndian.Uint64(b[:8]), Lo: binary.BigEndian.Uint64(b[8:])}
}
