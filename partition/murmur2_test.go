package partition

import (
	"slices"
	"testing"
	_ "unsafe"
)

// textbookMurmur2 is an unoptimised reference implementation.
func textbookMurmur2(key []byte) uint32 {
	const m = 1540483477
	h := uint32(2538058380) ^ uint32(len(key))
	words := len(key) / 4
	for i := range words {
		k := uint32(key[4*i]) + uint32(key[4*i+1])<<8 + uint32(key[4*i+2])<<16 + uint32(key[4*i+3])<<24
		k *= m
		k ^= k >> 24
		k *= m
		h *= m
		h ^= k
	}
	tail := key[4*words:]
	for i := len(tail) - 1; i >= 0; i-- {
		h ^= uint32(tail[i]) << (8 * i)
		if i == 0 {
			h *= m
		}
	}
	h ^= h >> 13
	h *= m
	h ^= h >> 15
	return h
}

// TestMurmur2Lengths covers lengths 0 to 64, with fill bytes that expose sign extension and
// out-of-bounds reads.
func TestMurmur2Lengths(t *testing.T) {
	for length := range 65 {
		for _, fill := range []byte{0x00, 0x5a, 0x80, 0xff} {
			around := slices.Repeat([]byte{^fill}, length+16)
			key := around[8 : 8+length]
			for i := range key {
				key[i] = fill
			}
			if got, want := Murmur2(key), textbookMurmur2(key); got != want {
				t.Errorf("%d bytes %02x: got %08x, want %08x", length, fill, got, want)
			}
		}
	}
}

// franzMurmur2 links to franz-go's unexported hash, so that comparisons exclude partitioner
// overhead. The tests fail to link if franz-go renames it.
//
//go:linkname franzMurmur2 github.com/twmb/franz-go/pkg/kgo.murmur2
func franzMurmur2(b []byte) uint32

func TestPlaceDoesNotAllocate(t *testing.T) {
	key := []byte("user-000000001042")
	for _, c := range Clients() {
		if n := testing.AllocsPerRun(10, func() { c.Place(key, 12) }); n != 0 {
			t.Errorf("%s: %v allocations", c.Name, n)
		}
	}
}
