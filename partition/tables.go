package partition

import "sync"

// A tableCache builds and caches one lookup table per partition count. It is safe for concurrent
// use.
type tables[T any] struct {
	make func(n int) (table T, size int, err error)

	mutex sync.RWMutex
	kept  map[int]T
	size  int // total entries in the cached tables
}

// maxCacheEntries is the size at which a tableCache is cleared. An entry takes about 16 bytes.
const tablesSize = 1 << 20

func newTables[T any](make func(n int) (T, int, error)) *tables[T] {
	return &tables[T]{make: make, kept: map[int]T{}}
}

// get returns the table for n partitions. It panics if [Client.Allows] would reject n.
func (t *tables[T]) of(n int) T {
	t.mutex.RLock()
	table, ok := t.kept[n]
	t.mutex.RUnlock()
	if ok {
		return table
	}
	table, size, err := t.make(n)
	if err != nil {
		panic(err)
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.size += size; t.size > tablesSize {
		clear(t.kept)
		t.size = size
	}
	t.kept[n] = table
	return table
}

// reduction returns a Reduction that looks up hashes in the cached tables.
func (t *tables[T]) reduction(name, formula string, bucket func(table T, key uint64) int) Reduction {
	r := narrow(name, formula, func(h uint32, n int32) int { return bucket(t.of(int(n)), uint64(h)) })
	r.Prepare = func(n int32) func(h uint32) int {
		table := t.of(int(n))
		return func(h uint32) int { return bucket(table, uint64(h)) }
	}
	return r
}
