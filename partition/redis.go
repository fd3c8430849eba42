package partition

import "bytes"

// redisSlots is the number of hash slots of a Redis Cluster.
const redisSlots = 1 << 14

// redisSlot returns the hash slot of a key in a Redis Cluster: CRC-16/XMODEM of
// its hash tag, modulo 16384.
//
// Source: the Redis Cluster specification, section "Key distribution model".
func redisSlot(key []byte) uint32 {
	return uint32(crc16(hashTag(key))) & (redisSlots - 1)
}

// hashTag returns the text between the first { and the next }. If that is missing or empty, it
// returns the whole key.
func hashTag(key []byte) []byte {
	_, rest, _ := bytes.Cut(key, []byte("{"))
	if tag, _, closed := bytes.Cut(rest, []byte("}")); closed && len(tag) > 0 {
		return tag
	}
	return key
}

// crc16 is CRC-16/XMODEM: polynomial 0x1021, initial value 0, not reflected.
func crc16(data []byte) uint16 {
	var crc uint16
	for _, b := range data {
		crc ^= uint16(b) << 8
		for range 8 {
			crc = crc<<1 ^ (crc>>15)*0x1021
		}
	}
	return crc
}

// evenSlots assumes that n nodes own equal slot ranges. Real clusters may be configured
// differently.
var evenSlots = newReduction32("even-slots", "floor(slot·n / 16384)", func(h uint32, n int32) int {
	return int(uint64(h) * uint64(n) / redisSlots)
})
