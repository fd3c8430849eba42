package traffic

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func TestLargest(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		weights := rapid.SliceOf(rapid.IntRange(0, 9)).Draw(t, "weights")
		k := rapid.IntRange(0, 8).Draw(t, "k")
		var want []int
		for i := range weights {
			want = append(want, i)
		}
		slices.SortStableFunc(want, func(a, b int) int { return weights[b] - weights[a] })
		want = want[:min(k, len(want))]
		if got := Largest(k, len(weights), func(i int) int { return weights[i] }); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
