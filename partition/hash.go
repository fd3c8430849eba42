package partition

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
	"unicode/utf16"
)

// A hasher turns key bytes into a [Digest].
type hasher struct {
	Name string                  // murmur2, crc32, fnv1a, …
	Bits int                     // width of the digest: 31 (Flink), 32 or 128 (Kinesis)
	Sum  func(key []byte) Digest // must be called only with keys that the client accepts

	family hashFamily
}

// A hashFamily is a set of different hash functions whose results are correlated.
type hashFamily int

const (
	noFamily     hashFamily = iota
	parityFamily            // FNV-1a and Java's hashCode both keep the parity of the input in their lowest bit
	flinkFamily             // murmur3 of a hash code; a small Integer and Long have the same hash code
)

// in returns h as a member of a family.
func (h hasher) in(family hashFamily) hasher {
	h.family = family
	return h
}

// newHashCode returns a hash that is calculated like a hashCode method of Java.
func newHashCode(name string, hashCode func(key []byte) uint32) hasher {
	return newHash32(name, 32, hashCode).in(parityFamily)
}

func newHash32(name string, bits int, sum32 func(key []byte) uint32) hasher {
	return hasher{
		Name: name,
		Bits: bits,
		Sum:  func(key []byte) Digest { return Digest{Lo: uint64(sum32(key))} },
	}
}

var (
	murmur2Hash = newHash32("murmur2", 32, Murmur2)
	crc32Hash   = newHash32("crc32", 32, crc32.ChecksumIEEE)
	fnv1aHash   = newHash32("fnv1a", 32, fnv1a).in(parityFamily)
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

// javaStringHash returns Java's String.hashCode, which is computed over UTF-16 code units. The key
// must be valid UTF-8.
func javaStringHash(key []byte) uint32 {
	var h uint32
	for _, r := range string(key) {
		if utf16.RuneLen(r) == 2 {
			high, low := utf16.EncodeRune(r)
			h = 31*h + uint32(high)
			r = low
		}
		h = 31*h + uint32(r)
	}
	return h
}

// javaLongHash returns Long.hashCode of an 8-byte big-endian key.
func javaLongHash(key []byte) uint32 {
	return binary.BigEndian.Uint32(key) ^ binary.BigEndian.Uint32(key[4:])
}

// javaUUIDHash returns UUID.hashCode of a 16-byte key.
func javaUUIDHash(key []byte) uint32 { return javaLongHash(key[:8]) ^ javaLongHash(key[8:]) }

// javaUUIDTextHash is javaUUIDHash for a UUID in text form. Other text hashes as a String.
func javaUUIDTextHash(key []byte) uint32 {
	id, err := appendUUID(nil, string(key))
	if err != nil {
		return javaStringHash(key)
	}
	return javaUUIDHash(id)
}

// pulsarGoHash reproduces JavaStringHash from the Pulsar Go client. It hashes UTF-8 bytes instead
// of UTF-16 code units, so it differs from Java for non-ASCII keys.
//
// Source: pulsar-client-go, pulsar/internal/hash.go.
func pulsarGoHash(key []byte) uint32 {
	var h uint32
	for _, b := range key {
		h = 31*h + uint32(b)
	}
	return h
}

// kafkaJSFloat reproduces the faulty murmur2 of KafkaJS 1.x. JavaScript rounds its products to 53
// bits, and its main loop also processes the final partial word. The result differs from [Murmur2]
// for most keys.
//
// Source: KafkaJS 1.16, src/producer/partitioners/legacy/murmur2.js;
// https://github.com/tulios/kafkajs/issues/357.
func kafkaJSFloat(key []byte) uint32 {
	const m = float64(murmur2M)
	at := func(i int) int32 { // reading past the end of a Buffer counts as 0
		if i < len(key) {
			return int32(key[i])
		}
		return 0
	}

	seed := uint32(murmur2Seed)
	h := float64(int32(seed ^ uint32(len(key))))
	for i := 0; i < len(key); i += 4 { // includes the final partial word
		// The top byte is shifted as an int32, so the sum can be negative.
		k := float64(at(i)) + float64(at(i+1)<<8) + float64(at(i+2)<<16) + float64(at(i+3)<<24)
		k = float64(k * m)
		k = float64(toInt32(k) ^ shiftRight(k, 24))
		k = float64(k * m)
		h = float64(h * m)
		h = float64(toInt32(h) ^ toInt32(k))
	}

	tail := len(key) &^ 3
	switch len(key) & 3 {
	case 3:
		h = float64(toInt32(h) ^ at(tail+2)<<16)
		fallthrough
	case 2:
		h = float64(toInt32(h) ^ at(tail+1)<<8)
		fallthrough
	case 1:
		h = float64(toInt32(h) ^ at(tail))
		h = float64(h * m)
	}

	h = float64(toInt32(h) ^ shiftRight(h, 13))
	h = float64(h * m)
	return uint32(toInt32(h) ^ shiftRight(h, 15))
}

// toInt32 implements JavaScript's ToInt32 for values that fit in an int64.
func toInt32(f float64) int32 { return int32(int64(f)) }

// shiftRight implements JavaScript's f >>> n, converted to int32.
func shiftRight(f float64, n uint) int32 {
	return int32(uint32(toInt32(f)) >> n)
}
