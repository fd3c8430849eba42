package config

import (
	"math"
	"strings"

	"github.com/xrash/smetrics"
)

// IsTypo reports whether one text is probably another one with a slip in it: up to
// two letters, or the case or hyphens.
func IsTypo(written, name string) bool {
	plain := func(s string) string { return strings.ToLower(strings.NewReplacer("-", "", "_", "").Replace(s)) }
	return len(written) <= len(name)+2 && smetrics.WagnerFischer(plain(written), plain(name), 1, 1, 1) <= min(2, len(name)/3)
}

// Suggest says which of some names was probably meant, or lists them all.
func Suggest(written string, names []string) string {
	plain := func(s string) string { return strings.ToLower(strings.NewReplacer("-", "", "_", "").Replace(s)) }
	best, distance := "", math.MaxInt
	written = plain(written)
	written = written[:min(len(written), 64)] // no name is longer, and the comparison takes time
	for _, name := range names {
		if edits := smetrics.WagnerFischer(written, plain(name), 1, 1, 1); edits < distance {
			best, distance = name, edits
		}
	}
	if distance <= max(3, len(written), len(best))/3 {
		return "did you mean " + best + "?"
	}
	if len(names) == 0 {
		return "there are none"
	}
	return "there are " + strings.Join(names, ", ")
}
