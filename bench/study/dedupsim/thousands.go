package dedupsim

import (
	"math"
	"strconv"
)

// thousands writes a whole number as people read it in a sentence: 43,200,000.
func thousands(n int64) string {
	text := strconv.FormatInt(n, 10)
	sign := ""
	if n < 0 {
		sign, text = "-", text[1:]
	}
	for at := len(text) - 3; at > 0; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return sign + text
}

// rounded writes a number that may have a part after the point: whole from 1,000 on.
func rounded(x float64) string {
	if x >= 1000 && x < 1<<53 {
		return thousands(int64(math.Round(x)))
	}
	return strconv.FormatFloat(x, 'g', 4, 64)
}
