package bulkhash

import (
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"syscall"
	"testing"
	"unsafe"

	"github.com/keyspread/keyspread/partition"
)

// A guardedMemory block lies between two inaccessible pages.
type guardedMemory []byte

func newGuardedMemory(t *testing.T, pages int) guardedMemory {
	t.Helper()
	page := syscall.Getpagesize()
	all, err := syscall.Mmap(-1, 0, (pages+2)*page, syscall.PROT_NONE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal("mmap:", err)
	}
	t.Cleanup(func() {
		if err := syscall.Munmap(all); err != nil {
			t.Error("munmap:", err)
		}
	})
	inner := all[page : (pages+1)*page]
	if err := syscall.Mprotect(inner, syscall.PROT_READ|syscall.PROT_WRITE); err != nil {
		t.Fatal("mprotect:", err)
	}
	return inner
}

// lastOf returns the last n values that fit into the block.
func lastOf[T any](block guardedMemory, n int) []T {
	size := int(unsafe.Sizeof(*new(T)))
	start := len(block) - n*size
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(block[start:]))), n)
}

// TestMurmur2GuardPages places the inputs and outputs next to guard pages to detect out-of-bounds
// access.
func TestMurmur2GuardPages(t *testing.T) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // lets check report the failing lengths
	arena, ends, hashes := newGuardedMemory(t, 4), newGuardedMemory(t, 1), newGuardedMemory(t, 1)
	random := rand.New(rand.NewPCG(7, 5))
	for i := range arena {
		arena[i] = byte(random.Uint32())
	}
	check := func(lengths []int, atEnd bool) {
		defer func() {
			if fault := recover(); fault != nil {
				t.Fatalf("lengths %d, arena at end %t: %v", lengths, atEnd, fault)
			}
		}()
		packed := packedKeys{ends: lastOf[int](ends, len(lengths))}
		size := 0
		for i, length := range lengths {
			size += length
			packed.ends[i] = size
		}
		packed.arena = arena[:size:size]
		if atEnd {
			packed.arena = arena[len(arena)-size:]
		}
		got := lastOf[uint32](hashes, len(lengths))
		Murmur2(got, packed.arena, packed.ends)
		for i, end := range packed.ends {
			if want := partition.Murmur2(packed.arena[end-lengths[i] : end]); got[i] != want {
				t.Fatalf("lengths %d, key %d: got %08x, want %08x", lengths, i, got[i], want)
			}
		}
	}
	for range 5000 {
		lengths := make([]int, 1+random.IntN(40))
		longest := []int{3, 9, 20, 40, 300}[random.IntN(5)]
		for i := range lengths {
			lengths[i] = random.IntN(longest + 1)
		}
		check(lengths, false)
		check(lengths, true)
	}
	for length := range 70 { // equal lengths; some fill the arena and touch both guard pages
		count := min(len(arena)/max(length, 1), len(ends)/int(unsafe.Sizeof(0)))
		lengths := slices.Repeat([]int{length}, count)
		check(lengths, false)
		check(lengths, true)
	}
}
