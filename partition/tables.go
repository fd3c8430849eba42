package partition

import "sync"

// A tableCache builds and caches one lookup table per partition count. It is safe for concurrent
// use.
type tableCache[T any] struct {
	build func(n int) (table T, size int, err error)

	mutex  sync.RWMutex
	tables map[int]T
	size   int // total entries in the cached tables
}

// maxCacheEntries is the size at which a tableCache is cleared. An entry takes about 16 bytes.
const maxCacheEntries = 1 << 20

func newTableCache[T any](build func(n int) (T, int, error)) *tableCache[T] {
	return &tableCache[T]{build: build, tables: map[int]T{}}
}

// get returns the table for n partitions. It panics if [Client.Allows] would reject n.
func (t *tableCache[T]) get(n int) T {
	t.mutex.RLock()
	table, ok := t.tables[n]
	t.mutex.RUnlock()
	if ok {
		return table
	}
	table, size, err := t.build(n)
	if err != nil {
		panic(err)
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.size += size; t.size > maxCacheEntries {
		clear(t.tables)
		t.size = size
	}
	t.tables[n] = table
	return table
}

// reduction returns a Reduction that looks up hashes in the cached tables.
func (t *tableCache[T]) reduction(name, formula string, bucket func(table T, key uint64) int) Reduction {
	r := newReduction32(name, formula, func(h uint32, n int32) int { return bucket(t.get(int(n)), uint64(h)) })
	r.Prepare = func(n int32) func(h uint32) int {
		table := t.get(int(n))
		return func(h uint32) int { return bucket(table, uint64(h)) }
	}
	return r
}
