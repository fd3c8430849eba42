package partition

import (
	"encoding/binary"
	"unicode/utf16"
)

// javaStringHash returns Java's String.hashCode, which is computed over UTF-16 code units. The key
// must be valid UTF-8.
func javaStringHash(key []byte) uint32 {
	var h uint32
	for _, r := range string(key) {
		if utf16.RuneLen(r) == 2 {
			high, low := utf16.EncodeRune(r)
			h, r = 31*h+uint32(high), low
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
