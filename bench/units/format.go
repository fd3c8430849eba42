package units

import (
	"math"
	"strconv"
	"strings"
)

// A Kind is the unit of a reported value. It determines how the value is formatted.
type Kind string

// The supported kinds.
const (
	KindNumber  Kind = "number"
	KindCount   Kind = "count"
	KindShare   Kind = "share"
	KindRatio   Kind = "ratio"
	KindSeconds Kind = "seconds"
	KindBytes   Kind = "bytes"
	KindRate    Kind = "records/s"
)

// Format formats x according to its kind, for example with [FormatPercent] for KindShare. It returns "n/a" for NaN.
func (k Kind) Format(x float64) string {
	switch k {
	case KindCount:
		return fixed(x, 0)
	case KindShare:
		return FormatPercent(x)
	case KindRatio:
		return FormatRatio(x)
	case KindSeconds:
		return FormatSeconds(x)
	case KindBytes:
		return FormatBytes(x)
	case KindRate:
		return FormatRate(x)
	}
	return FormatNumber(x)
}

const notAvailable = "n/a"

// FormatCount formats n with thousands separators: "79,046".
func FormatCount(n int64) string { return groupThousands(strconv.FormatInt(n, 10)) }

// Plural formats a count with a regular English noun: "1 key", "1,200 keys", "2 entries".
func Plural[N ~int | ~int32 | ~int64 | ~uint32 | ~uint64](n N, noun string) string {
	switch stem, endsInY := strings.CutSuffix(noun, "y"); {
	case n == 1:
	case endsInY && strings.TrimRight(stem, "aeiou") == stem:
		noun = stem + "ies"
	case strings.HasSuffix(noun, "s"), strings.HasSuffix(noun, "ch"), strings.HasSuffix(noun, "sh"):
		noun += "es"
	default:
		noun += "s"
	}
	return FormatCount(int64(n)) + " " + noun
}

// FormatNumber rounds x to three significant digits but keeps all integer digits: "0.0123", "2.5", "79,046".
func FormatNumber(x float64) string { return significant(x, 3) }

// FormatRate formats a rate per second: "2,500/s".
func FormatRate(perSecond float64) string { return withUnit(FormatNumber(perSecond), "/s") }

// FormatPercent formats a fraction as a percentage, with one decimal below 10% and as a whole number from there:
// "7.1%", "42%". Only 0 and 1 become "0%" and "100%". Values near them keep their digits, as in "99.7%" and "100.3%",
// or become "<0.1%" and ">99.9%", so that they are not mistaken for none or all. It returns "n/a" for NaN.
func FormatPercent(share float64) string { return FormatUtilisation(share, 0) }

// FormatUtilisation is like [FormatPercent], but adds the digits that keep a share on its side of a limit, as
// [FormatLimit] prints that limit. Both are fractions, and a limit of 0 means none. With a limit of 0.8, the share
// 0.804 is "80.4%", and 0.796 is "80%". With a limit of 0.667, the share 0.666 is "66.6%". An excess of up to 10⁻⁹
// counts as a rounding error.
func FormatUtilisation(share, limit float64) string { return withUnit(BarePercent(share, limit), "%") }

// BarePercent is like [FormatUtilisation] without the percent sign, for the ends of a range such as "180% (166-226)".
func BarePercent(share, limit float64) string {
	// The script reports/html/whatif.js has the same rules, and must change together with this function.
	const rounding = 1e-9
	const maxDecimals = 12 // Further digits of a percentage would be floating-point error.
	tenths := roundPercent(share, 1)
	switch { // A bound would not show the side of a limit that lies within that bound.
	case share > 0 && tenths == 0 && !(0 < limit && limit < 0.001):
		return "<0.1"
	case share < 1-rounding && tenths == 100 && !(0.999 < limit && limit < 1):
		return ">99.9"
	case share <= 0 && tenths == 0:
		return "0"
	}
	decimals := 0
	if math.Abs(tenths) < 10 {
		decimals = 1
	}
	isAbove, isFull := share > limit+rounding, math.Abs(share-1) <= rounding
	shownLimit := limitPercent(limit)
	if !isAbove { // Rounding error must not show as an excess.
		share = min(share, limit)
	}
	for ; decimals <= maxDecimals; decimals++ {
		shown := roundPercent(share, decimals)
		if (shown > shownLimit) == isAbove && (shown == 100) == isFull && shown != 0 {
			return fixed(shown, decimals)
		}
	}
	if isAbove { // The limit was rounded up beyond the share, so the share must be rounded up further.
		return fixed(shownLimit+0.01, 2)
	}
	return BarePercent(share, 0)
}

// roundPercent returns a share in percent. A half is rounded up, as readers expect, whereas strconv would round 62.5
// to 62. The first rounding removes floating-point error, which would otherwise decide a half.
func roundPercent(share float64, decimals int) float64 {
	scale := math.Pow10(decimals)
	return math.Round(Round(100*share*scale, 12)) / scale
}

// FormatLimit formats a fraction that a user may have typed as an exact percentage: "80%", "82.5%", "0.01%". A fraction
// with more than ten significant digits counts as calculated, and is rounded to three, unless that gives "100%":
// 2/3 is "66.7%".
func FormatLimit(limit float64) string { return decimal(limitPercent(limit)) + "%" }

// limitPercent returns the number that [FormatLimit] prints.
func limitPercent(limit float64) float64 {
	exact, short := Round(100*limit, 10), Round(100*limit, 3)
	isTyped := exact == Round(100*limit, 14) // Later digits are floating-point error.
	if isTyped || short == 100 {
		return exact
	}
	return short
}

// FormatRatio formats a multiplier: "2.10×", "12.0×", "1,200×".
func FormatRatio(x float64) string { return withUnit(BareRatio(x), "×") }

// BareRatio is like [FormatRatio] without the multiplication sign, for the ends of a range such as "2.10× (1.90-2.40)".
func BareRatio(x float64) string {
	decimals := 0
	if math.Abs(x) < 9.995 {
		decimals = 2
	} else if math.Abs(x) < 99.95 {
		decimals = 1
	}
	return fixed(x, decimals)
}

// FormatSeconds formats a duration to about two significant digits: "6.9 ms", "30 s", "2.5 h", "7 d".
func FormatSeconds(s float64) string { return FormatSecondsTo(s, 2) }

// FormatSecondsTo is like [FormatSeconds], with so many significant digits.
func FormatSecondsTo(s float64, digits int) string {
	if s == 0 {
		return "0 s"
	}
	for _, unit := range []struct {
		name  string
		limit float64 // values that round to the limit use the next unit
	}{{"ns", 1000}, {"µs", 1000}, {"ms", 1000}, {"s", 120}, {"min", 120}, {"h", 48}, {"d", 730}} {
		if x := s / timeUnits[unit.name].Seconds(); math.Round(math.Abs(x)) < unit.limit {
			return significant(x, digits) + " " + unit.name
		}
	}
	return withUnit(significant(s/Year.Seconds(), digits), " y")
}

// FormatBytes formats a size in decimal units: "512 B", "1.5 MB". Exact multiples of a binary
// unit are usually configured values and keep that unit: "16 KiB".
func FormatBytes(n float64) string {
	for _, unit := range []string{"TiB", "GiB", "MiB", "KiB"} {
		x := n / float64(sizeUnits[unit])
		if x >= 1 && x < 1024 && x == math.Trunc(x) && math.Mod(n, 1000) != 0 {
			return FormatNumber(x) + " " + unit
		}
	}
	names := []string{"B", "kB", "MB", "GB", "TB", "PB"}
	for math.Abs(n) >= 999.5 && len(names) > 1 {
		n, names = n/1000, names[1:]
	}
	return withUnit(FormatNumber(n), " "+names[0])
}

func withUnit(number, unit string) string {
	if number == notAvailable {
		return number
	}
	return number + unit
}

// Round rounds x to the given number of significant digits, which must be positive.
func Round(x float64, digits int) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', digits, 64), 64) // It parses every formatted number.
	return rounded
}

// RoundDown is like [Round], but rounds a number other than 0 towards minus infinity. It forgives the rounding errors of
// earlier arithmetic, so 99.99999999999999 gives 100.
func RoundDown(x float64, digits int) float64 {
	const slack = 1e-9 // of the last digit
	last := math.Pow10(int(math.Floor(math.Log10(math.Abs(x)))) + 1 - digits)
	return Round(math.Floor(x/last+slack)*last, digits)
}

// RoundUp is like [RoundDown], for a value that must not be too low.
func RoundUp(x float64, digits int) float64 { return -RoundDown(-x, digits) }

// significant rounds x to the given number of significant digits, but keeps all integer digits.
func significant(x float64, digits int) string {
	size := math.Abs(x)
	if !(size > 0 && size < math.Pow10(digits-1)) {
		return fixed(x, 0)
	}
	return strconv.FormatFloat(x, 'g', digits, 64)
}

func fixed(x float64, decimals int) string {
	switch {
	case math.IsNaN(x):
		return notAvailable
	case math.Abs(x) >= 1e18:
		return strings.TrimPrefix(strconv.FormatFloat(x, 'g', 3, 64), "+")
	}
	text := strconv.FormatFloat(x, 'f', decimals, 64)
	if strings.Trim(text, "-0.") == "" {
		text = strings.TrimPrefix(text, "-")
	}
	return groupThousands(text)
}

func groupThousands(number string) string {
	whole, _, _ := strings.Cut(number, ".")
	for i := len(whole) - 3; i > 0 && number[i-1] != '-'; i -= 3 {
		number = number[:i] + "," + number[i:]
	}
	return number
}
