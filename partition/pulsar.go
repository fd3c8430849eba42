package partition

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
