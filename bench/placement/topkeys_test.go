package placement_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// The top keys must be ranked correctly wherever they occur in the input.
func TestHeaviestKeys(outer *testing.T) {
	testmode.Check(outer, func(t *rapid.T) {
		keys := new(keytable.Table)
		counts := rapid.SliceOfN(rapid.Int64Range(0, 50), 1, 100).Draw(t, "counts")
		for i, n := range counts {
			if _, err := keys.Add(fmt.Appendf(nil, "k%d", i), n, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		java, err := partition.Lookup("java")
		if err != nil {
			t.Fatal(err)
		}
		r := spreader(outer, keys, java, partition.Raw).Spread(3)
		for at, k := range r.TopKeys {
			rank := 0
			for i, n := range counts {
				if local := fmt.Sprintf("k%d", i); local != k.Key.Reveal() &&
					(n > k.Records || n == k.Records && indexOf(local) < indexOf(k.Key.Reveal())) {
					rank++
				}
			}
			if rank != at {
				t.Fatalf("key %s with %d records is at %d, want %d of %v", k.Key.Reveal(), k.Records, at, rank, counts)
			}
		}
	})
}

func indexOf(key string) (i int) {
	fmt.Sscanf(key, "k%d", &i)
	return i
}
