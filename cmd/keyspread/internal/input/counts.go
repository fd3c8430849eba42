package input

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// TotalRow means that the row of key Name has Count records, which may be a sum of other rows. Other lists the
// totals that were left out, each followed by a comma.
const TotalRow finding.Code = "total-row"

// rowCounts watches the counts of rows. If each row is one record, no single row can change a result. In a table of
// counts, one row can be the hot key.
type rowCounts struct {
	present bool  // the input has counts
	rows    int64 // good rows that have a count
	records int64 // in all good rows

	largest    int64  // count of the largest row
	largestKey []byte // its key before encoding; nil for the null key
	largestRow int64  // its number, from 1

	bad        int64 // records in the bad lines whose counts are known
	uncounted  bool  // some bad line has no known count
	unreadable bool  // and it has a number that could be one
}

// add notes a good row, which is the nth.
func (c *rowCounts) add(r *row, n int64) {
	c.records += r.records
	if r.counted {
		c.rows++
	}
	if r.records <= c.largest {
		return
	}
	c.largest = r.records
	c.largestRow = n
	c.largestKey = nil
	if !r.null {
		c.largestKey = append([]byte{}, r.key...)
	}
}

// addBad notes a bad line.
func (c *rowCounts) addBad(err *ReadError) {
	switch {
	case err.Field == countColumn || err.extraFields:
		c.uncounted = true
		c.unreadable = c.unreadable || strings.ContainsAny(err.Text, "0123456789")
	case err.records == 0:
		c.uncounted = true
	default:
		c.bad = max(c.bad, c.bad+err.records) // The sum can overflow.
	}
}

// negligible reports whether so few records cannot change a result.
func (c *rowCounts) negligible(records int64) bool { return records <= 1+c.records/100 }

// safeToSkip reports whether the given number of bad lines cannot change a result.
func (c *rowCounts) safeToSkip(lines int) bool {
	if !c.present {
		return c.negligible(int64(lines))
	}
	return !c.uncounted && c.negligible(c.bad)
}

// skippedHeavy reports whether the bad lines have a large count, or a number that could be one.
func (c *rowCounts) skippedHeavy() bool { return c.present && (c.unreadable || !c.negligible(c.bad)) }

var (
	totalLabel      = regexp.MustCompile(`(?i)(^\PL*|\s)(sub|grand)?[-_]?totals?(\PL*$|\s)|^\PL*sum\PL*$`)
	maybeTotalLabel = regexp.MustCompile(`(?i)total|\b(sum|all\b)|^[^\pL\pN]*$`)
)

// fewRows is the size up to which a table often has round shares, so that one key has exactly half by chance.
const fewRows = 5

// mayBeTotal reports whether the largest row has two readings: a hot key, or a total that a spreadsheet or GROUP BY
// ROLLUP has added. No key is larger than the total that includes it. Such a row has at least a third of the records,
// so the two readings give different verdicts.
func (c *rowCounts) mayBeTotal(rows int64) bool {
	if !c.present || rows < 3 || c.largest < 2 {
		return false
	}
	others := c.records - c.largest
	switch isLabel := maybeTotalLabel.Match(c.largestKey); {
	case totalLabel.Match(c.largestKey):
		return true
	case isLabel:
		return others == c.largest || others == 2*c.largest && rows > fewRows // Subtotals count every record again.
	case others != c.largest || bytes.ContainsAny(c.largestKey, "0123456789"): // IDs have digits, and labels do not.
		return false
	}
	// The label may be in another language. A total is the first or the last row, but so is the largest of a few keys
	// with shares such as 50%, 30% and 20%.
	return c.largestRow == 1 && rows > fewRows || c.largestRow == rows && rows > 3
}

// warnOfTotal adds a blocker if the largest row may be a total, unless the user has said that none is.
func (in *collector) warnOfTotal(keys *partition.KeyTable) {
	hasNone := in.Totals != nil && len(in.Totals) == 0 || in.format == Uniq // uniq -c writes no total.
	key, records := in.counts.largestKey, in.counts.largest
	mayBeTotal := in.counts.mayBeTotal(in.rows)
	if !mayBeTotal && in.counts.present && in.rows > int64(keys.Len()) {
		// ROLLUP adds a row for each period, without a key. Together these rows have every record again.
		largest := traffic.Largest(1, keys.Len(), keys.Records)[0]
		key, records = keys.Key(largest), keys.Records(largest)
		mayBeTotal = keys.Len() > fewRows && 2*records == in.counts.records && maybeTotalLabel.Match(key)
	}
	if hasNone || !mayBeTotal {
		return
	}
	f := finding.Finding{Code: TotalRow, Severity: finding.Blocker, Count: records}
	if key != nil {
		f.Name = partition.KeyName(string(key))
	}
	for _, label := range in.Totals {
		f.Other += label + ","
	}
	in.warn(f)
}

// isTotal reports whether the user has named the key of a row as that of a total. The key may contain commas.
func (in *collector) isTotal(r *row) bool {
	if len(in.Totals) == 0 {
		return false
	}
	label := string(r.key)
	if r.null {
		label = nullText
	}
	return strings.Contains(","+strings.Join(in.Totals, ",")+",", ","+label+",")
}

// otherKeys is the key of a row that has the rest of a time bucket, as in the query of the guide on inputs. The same
// records are in the rows without a time, by key. So neither a burst nor the long tail needs a row per key and bucket.
const otherKeys = "(other keys)"

// addSum adds a row whose records are also in other rows.
func (in *collector) addSum(r *row) {
	if string(r.key) != otherKeys {
		return
	}
	in.unlisted += r.records
	in.trace = nil // A trace needs the key of every record.
	if in.timeline != nil && r.at.known {
		in.noteTime(-1, 0, r)
	}
}

// finishTimes completes the timeline of a table of counts.
func (in *collector) finishTimes(keys *partition.KeyTable) error {
	t := in.timeline
	if t == nil || !in.counts.present {
		return nil
	}
	// If no key has a second row, an inferred time describes the key, as the day on which a user signed up does.
	if in.reading.inferredTime && in.rows == int64(keys.Len()) && in.unlisted == 0 {
		in.timeline, in.trace = nil, nil
		return nil
	}
	untimed, _ := keys.Total()
	for _, records := range t.Records {
		untimed -= records
	}
	if in.unlisted > 0 && untimed != 0 {
		return &ReadError{
			Name: in.name, Problem: fmt.Sprintf("the rows of %s and those without a time differ in their sums", otherKeys),
			Fix: "export the whole result of the query, without a limit on its rows, and give every record a time",
		}
	}
	// The count of an hour belongs to the whole hour, and not to the narrower bucket in which the hour starts.
	for _, width := range []int64{86400, 3600, 900, 300, 60} {
		if len(t.Records) > 1 && in.timeStep%width == 0 && width%t.Width == 0 {
			in.timeline = &traffic.Timeline{Width: width, Fine: t.Fine}
			return in.timeline.Merge(t)
		}
	}
	return nil
}

// roundedKey matches a long number as a spreadsheet or a data frame writes it, also as a part of a composite key.
var roundedKey = regexp.MustCompile(`(^|:)\d([.,]\d+)?[eE]\+\d\d($|:)`)

func isRounded(key []byte) bool {
	plus := bytes.IndexByte(key, '+') // The regular expression is too slow for every key.
	return plus > 0 && (key[plus-1] == 'E' || key[plus-1] == 'e') && roundedKey.Match(key)
}
