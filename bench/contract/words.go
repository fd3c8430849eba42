package contract

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// Numbers and names in the sentences of a verdict.

// formatAgainstLimit returns an observed figure and its limit, times a factor and with a unit.
// The limit is as it was written; the figure has one or two decimals, or as many
// as it takes to be seen on its side of the limit, and not as 0 if it is more.
func formatAgainstLimit(observed, limit, factor float64, unit string) (string, string) {
	written := strconv.FormatFloat(limit*factor, 'g', 12, 64)
	limit, _ = strconv.ParseFloat(written, 64)
	observed *= factor
	if math.Abs(observed-limit) <= 1e-11*limit {
		return written + unit, written + unit
	}
	decimals := 1
	if factor == 1 && observed < 9.995 {
		decimals = 2
	}
	for ; ; decimals++ {
		text := strconv.FormatFloat(observed, 'f', decimals, 64)
		if shown, _ := strconv.ParseFloat(text, 64); cmp.Compare(shown, limit) == cmp.Compare(observed, limit) && (shown > 0 || observed <= 0) || decimals == 15 {
			return text + unit, written + unit
		}
	}
}

// count is a number of things as reports write it: "1,234".
func count(n int) string { return units.FormatCount(int64(n)) }

func countNames(counts []int) (names []string) {
	for _, n := range counts {
		names = append(names, count(n))
	}
	return names
}

// join lists names: a, b or c.
func join(names []string, conjunction string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " " + conjunction + " " + names[last]
}
