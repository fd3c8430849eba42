package formats

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/itlightning/dateparse"
)

// This file reads dates as spreadsheets and logs spell them, and watches for a column of times that has two meanings. Only the
// whole column can show that: 04/01/2027 is in January once a later row has 19/01/2027.

// A dateOrder says which number comes first in a date such as 04/01/2027.
type dateOrder uint8

const (
	eitherOrder dateOrder = iota // the day, unless that gives no date
	dayFirst
	monthFirst
)

// unswappable is the value of timestamp.swap for a date that has only one reading, and so settles the order.
const unswappable = math.MinInt16

var (
	errDateOrder = errors.New("the day and the month are in another order than in other rows")
	errZoneName  = errors.New("the abbreviation of a time zone does not tell its offset")

	// logSyntax removes what Kibana and web servers put into a time, and the narrow space that Windows puts before PM.
	logSyntax = strings.NewReplacer(" @ ", " ", "[", "", "]", "", "\u202f", " ", "\u00a0", " ")
)

// respellings rewrite what the library does not know: the dots in the clock of Oracle and Db2, the basic format of ISO 8601, and
// the JSON of Windows PowerShell.
var respellings = []struct {
	*regexp.Regexp
	as string
}{
	{regexp.MustCompile(`^(\S{8,})[- ](\d\d?)\.(\d\d)\.(\d\d)\b`), "$1 $2:$3:$4"},
	{regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)`), "$1-$2-${3}T$4:$5:$6"},
	{regexp.MustCompile(`^/Date\((\d+)([-+]\d{4})?\)/$`), "$1"},
}

// parseSpelledDate parses any date that is not written like RFC 3339.
func parseSpelledDate(text []byte, order dateOrder) (timestamp, error) {
	if bytes.IndexByte(text, ':') < 0 {
		for _, r := range respellings {
			if r.Match(text) {
				return parseTimeIn(r.ReplaceAll(text, []byte(r.as)), order)
			}
		}
	}
	spelled := string(text)
	first, second, separator, year := cutDayAndMonth(text)
	switch {
	case separator == 0 && anyDate.Match(text):
		spelled = logSyntax.Replace(spelled)
	case separator == 0:
		return timestamp{}, errTime
	case separator == '.': // No country puts the month first in this form.
		order = dayFirst
		fallthrough
	default:
		if order == monthFirst || order == eitherOrder && second > 12 {
			first, second = second, first
		}
		if second > 12 && first <= 12 && separator != '.' {
			return timestamp{}, errDateOrder
		}
		spelled = fmt.Sprintf("%02d/%02d/%s", second, first, logSyntax.Replace(string(year)))
	}
	t, err := dateparse.ParseIn(spelled, time.UTC, dateparse.SimpleErrorMessages(true))
	if err != nil {
		return timestamp{}, errTime
	}
	// CET and CEST would both pass for UTC, so one hour of a night in October would have twice the records.
	if zone, offset := t.Zone(); offset == 0 && zone != "UTC" && zone != "GMT" && zone != "" {
		return timestamp{}, errZoneName
	}
	at, err := newTimestamp(t.Unix(), int64(t.Nanosecond()))
	switch {
	case separator == 0 || separator == '.':
	case first > 12:
		at.swap = unswappable
	default:
		swapped := time.Date(t.Year(), time.Month(first), second, 0, 0, 0, 0, time.UTC)
		at.swap = int16(swapped.YearDay() - t.YearDay())
	}
	return at, err
}

// cutDayAndMonth splits a date that starts with two short numbers. The separator is 0 for any other text.
func cutDayAndMonth(text []byte) (first, second int, separator byte, year []byte) {
	var numbers [2]int
	for i := range numbers {
		digits, rest := cutNumber(text)
		n, _ := parseUint(digits)
		if len(digits) > 2 || n == 0 || len(rest) == 0 || strings.IndexByte("/-.", rest[0]) < 0 || i > 0 && rest[0] != separator {
			return 0, 0, 0, nil
		}
		numbers[i], separator, text = int(n), rest[0], rest[1:]
	}
	// A version such as 1.2.10 and the address 10.1.22.3 are no dates.
	digits, rest := cutNumber(text)
	if len(digits) != 4 && (len(digits) != 2 || separator != '/' && !bytes.Contains(rest, []byte(":"))) {
		return 0, 0, 0, nil
	}
	return numbers[0], numbers[1], separator, text
}

// A dateColumn watches whether the dates of a table could also be read with day and month swapped.
type dateColumn struct {
	stated    dateOrder // see Options.dateOrder
	order     dateOrder
	guessed   bool // the first rows do not settle the order
	shortYear bool

	settled bool  // some date has only one reading
	first   int16 // timestamp.swap of the first date
	varies  bool  // swapping would change the gaps between the rows
	seen    bool
}

// guessOrder chooses the order from the first rows of a table. All columns count, because one program has written them.
func (d *dateColumn) guessOrder(t table) {
	likely := dayFirst
	d.order = d.stated
	for _, row := range t.rows {
		for _, cell := range row {
			first, second, separator, year := cutDayAndMonth(bytes.TrimSpace([]byte(cell)))
			if separator == 0 {
				continue
			}
			digits, _ := cutNumber(year)
			d.shortYear = d.shortYear || len(digits) == 2
			switch {
			case d.order != eitherOrder || separator == '.':
			case first > 12:
				d.order = dayFirst
			case second > 12:
				d.order = monthFirst
			// American programs write 1/4/2027 9:00 AM, and most others 04/01/2027 09:00.
			case len(strings.TrimSpace(cell))-len(year) < len("04/01/") || bytes.HasSuffix(year, []byte("M")):
				d.guessed, likely = true, monthFirst
			default:
				d.guessed = true
			}
		}
	}
	if d.order == eitherOrder {
		d.order = likely
	}
}

func (d *dateColumn) add(at timestamp) {
	if !d.seen {
		d.seen, d.first = true, at.swap
	}
	d.settled = d.settled || at.swap == unswappable
	d.varies = d.varies || at.swap != d.first
}

// disprovesGuess reports whether a bad row only shows that the table must be read again in the other order.
func (d *dateColumn) disprovesGuess(err *ReadError) bool {
	return errors.Is(err, errDateOrder) && !d.settled && d.stated == eitherOrder
}

// A spreadsheet stores a date as the days since 1899. These are the years 2000 to 2064. As seconds, they would be a trace that
// starts only after ten hours, and ends within another seven.
const firstSerialDate, lastSerialDate = 36_526, 60_000

// serialDate matches such a number, and serialTime one with a time of day, which hardly any amount looks like.
var (
	serialDate = regexp.MustCompile(`^(3[7-9]|[45]\d)\d{3}([.,]\d+)?$`)
	serialTime = regexp.MustCompile(`^4\d{4}[.,]\d{5,}$`)
)
