package partition

import "sync"

// tables makes the tables of a consistent hash, one for each partition count, and
// keeps those that were used last: a command places key after key at a few counts.
// It may be used by several goroutines.
type tables[T any] struct {
	make func(n int) (table T, size int, err error)

	mutex sync.RWMutex
	kept  map[int]T
	size  int // of those that are kept
}

// tablesSize is the size of tables that are kept together, in entries of some 16
// bytes, unless one alone is larger.
const tablesSize = 1 << 20

func newTables[T any](make func(n int) (T, int, error)) *tables[T] {
	return &tables[T]{make: make, kept: map[int]T{}}
}

// of returns the table for n partitions. It panics if there can be none: whoever
// chooses the count asks [Client.Allows].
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

// reduction returns that of a 32-bit hash through a table.
func (t *tables[T]) reduction(name, formula string, bucket func(table T, key uint64) int) Reduction {
	r := narrow(name, formula, func(h uint32, n int32) int { return bucket(t.of(int(n)), uint64(h)) })
	r.Prepare = func(n int32) func(h uint32) int {
		table := t.of(int(n))
		return func(h uint32) int { return bucket(table, uint64(h)) }
	}
	return r
}
