package partition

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
