package partition

import (
	"encoding/binary"
	"unicode/utf8"
)

// javaStringHash returns Java's String.hashCode, which is computed over UTF-16 code units. The key
// must be valid UTF-8.
func javaStringHash(key []byte) uint32 {
	var h uint32
	for len(key) > 0 {
		r, size := utf8.DecodeRune(key)
		key = key[size:]
		if r >= 0x10000 { // a surrogate pair
			r -= 0x10000
			h = 31*h + 0xd800 + uint32(r>>10)
			r = 0xdc00 + r&0x3ff
		}
		h = 31*h + uint32(r)
	}
	return h
}

// javaIntegerHash returns Integer.hashCode of a 4-byte big-endian key.
func javaIntegerHash(key []byte) uint32 { return binary.BigEndian.Uint32(key) }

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
