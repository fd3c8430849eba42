package traffic

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition/keytable"
)

func hintFor(f *Finder, key, tenant []byte) Hint {
	hints := make([]Hint, 1)
	f.Find(hints, func(int) ([]byte, []byte) { return key, tenant })
	return hints[0]
}

// Finders run several batches ahead, so the index grows and shrinks between finding and adding.
func TestFindersChangeNoResult(t *testing.T) {
	const ahead, size, limit = 5, 300, 200_000
	batches := make([]struct {
		keys, tenants [size][]byte
		hints         [size]Hint
		found         sync.WaitGroup
	}, 90)
	random := rand.New(rand.NewPCG(1, 2))
	got, want := NewCounter(), NewCounter()
	useful := 0
	for n := range batches {
		next, finder := &batches[n], got.Finder()
		for i := range size {
			next.keys[i] = fmt.Append(nil, random.IntN(1<<random.IntN(20)))
			next.tenants[i] = fmt.Append(nil, random.IntN(10)/8)
		}
		next.keys[random.IntN(size)] = nil
		next.keys[random.IntN(size)] = []byte{}
		next.found.Go(func() {
			finder.Find(next.hints[:], func(i int) ([]byte, []byte) { return next.keys[i], next.tenants[i] })
		})
		defer next.found.Wait()
		if n < ahead {
			continue
		}
		b := &batches[n-ahead]
		b.found.Wait()
		got.Prefetch(b.hints[:])
		for i, hint := range b.hints {
			if hint.key > 0 && hint.epoch == got.epoch {
				useful++
			}
			index, err := got.PutFound(hint, b.keys[i], 1, int64(i), b.tenants[i])
			wantIndex, _ := want.Put(b.keys[i], 1, int64(i), b.tenants[i], keytable.Extra{})
			if err != nil || index != wantIndex {
				t.Fatalf("batch %d: index %d, %v; want %d", n, index, err, wantIndex)
			}
			got.Shrink(limit)
			want.Shrink(limit)
		}
	}
	assert.Assert(t, got.epoch > 3 && useful > 3000, "%d epochs, %d useful hints", got.epoch, useful)
	assert.Assert(t, slices.Equal(content(got.Table()), content(want.Table())))
	for i := range want.Len() {
		assert.Assert(t, slices.Equal(slices.Collect(got.table.Tenants(i)), slices.Collect(want.table.Tenants(i))))
	}
}

func TestFinderComparesKeys(t *testing.T) {
	c := NewCounter()
	_, err := c.add([]byte("a"), hashKey(c.seed, []byte("b")), 1, 0, nil)
	assert.NilError(t, err)
	for range 2 {
		index, err := c.PutFound(hintFor(c.Finder(), []byte("b"), nil), []byte("b"), 1, 0, nil)
		assert.NilError(t, err)
		assert.Equal(t, index, 1, "a key with the same hash is another key")
	}
}
