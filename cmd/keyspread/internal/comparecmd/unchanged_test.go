package comparecmd

import (
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"
)

func TestFilesThatMayAffectAnything(t *testing.T) {
	for file, want := range map[string]bool{
		"price/price.go": false, "README.md": false, "go.mod": true, "price/sum.s": true, "lint/testdata/input.go": true,
	} {
		assert.Equal(t, mayAffectAnything(file), want, file)
	}
}

func TestFilesThatADependencyUses(t *testing.T) {
	ours := &struct{ Main bool }{true}
	plain := dependency{Dir: "price", Module: ours}
	embeds := dependency{Dir: "price", Module: ours, EmbedPatterns: []string{"pages"}}
	startsPrograms := dependency{Dir: "price", Module: ours, Imports: []string{"os/exec"}}
	library := dependency{Dir: "cache", Imports: []string{"os/exec"}}
	for file, want := range map[string][4]bool{
		"price/price.go":      {true, true, true, false},
		"price/price_test.go": {false, true, false, false},
		"price/pages/help.md": {false, true, false, false},
		"cmd/shop/main.go":    {false, false, true, false},
	} {
		for i, d := range []dependency{plain, embeds, startsPrograms, library} {
			assert.Check(t, d.uses(filepath.FromSlash(file)) == want[i], "%s in %+v", file, d)
		}
	}
}

func TestSelectsFunction(t *testing.T) {
	for pattern, want := range map[string]bool{
		".": true, "Work": true, "Wrok": false, "Other/Work": false, "Other/a|Work/b": true, "^Benchmark(Other|Work)$/a": true,
		"Other/(a|Work)": false, "[/W]ork": true, "/a": true,
	} {
		assert.Equal(t, selectsFunction(pattern, "BenchmarkWork"), want, pattern)
	}
}
