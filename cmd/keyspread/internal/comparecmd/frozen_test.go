package comparecmd

import (
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"
)

func TestFrozenLists(t *testing.T) {
	type regression struct{ pkg, name, metric, because string }
	first := []regression{
		{"shop/cart", "Price/currency=eur-2", timeMetric, "prices now include tax"},
		{"shop/cart", "Price/currency=eur-2", "imbalance", "prices now include tax"},
		{"shop/cart", "Price/currency=eur-2", allocsMetric, ""},
		{"shop/cart", "Price/currency=usd-2", timeMetric, ""},
	}
	for commit, regressions := range map[string][]regression{
		"62b1f469": first,
		"51b57908": append([]regression{
			{"shop/stock", "Count-2", allocsMetric, "counts are copied"},
			{"shop/stock", "Count-2", bytesMetric, "counts are copied"},
			{"shop/stock", "Reserve-2", timeMetric, "reservations are locked"},
			{"shop/cart", "Reserve-2", timeMetric, ""},
		}, first...),
	} {
		t.Run(commit, func(t *testing.T) {
			text, err := os.ReadFile("testdata/frozen/" + commit + "/benchmarks.yaml")
			assert.NilError(t, err)
			root := t.TempDir() // The name of the file is part of the format.
			assert.NilError(t, os.WriteFile(filepath.Join(root, ".keyspread-benchmarks.yaml"), text, 0o600))
			list, err := findList(root, ".")
			assert.NilError(t, err)

			var selected [][]string
			for _, s := range list.selections() {
				selected = append(selected, append(s.packages, s.pattern))
			}
			assert.DeepEqual(t, selected, [][]string{{"./cart", "^BenchmarkPrice$"}, {"./stock/...", "."}})
			for _, r := range regressions {
				var because string
				for _, a := range list.Accepted {
					if a.covers(benchmark{pkg: r.pkg, name: r.name}, r.metric) {
						because += a.Because
					}
				}
				assert.Equal(t, because, r.because, "%+v", r)
			}
		})
	}
}
