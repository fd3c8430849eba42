package input

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
)

// TotalRow means that the row of key Name has Count records, which seems to be a sum of other rows.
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
	confirmed  bool   // the next row has the same key and one record, which marks it as a real key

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
		c.confirmed = c.confirmed || n == c.largestRow+1 && r.records == 1 && bytes.Equal(r.key, c.largestKey)
		return
	}
	c.confirmed = false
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
	totalLabel      = regexp.MustCompile(`(?i)(^\W*|\s)(sub|grand)?[-_]?totals?(\W*$|\s)|^\W*sum\W*$`)
	maybeTotalLabel = regexp.MustCompile(`(?i)total|\b(sum|all\b)|^\W*$`)
)

// total returns a finding if the largest row is labelled as a total, or equals the sum of the others. Spreadsheets and
// GROUP BY ROLLUP add such rows, which look like hot keys. No key is larger than the total that includes it.
func (c *rowCounts) total(rows int64) (_ finding.Finding, found bool) {
	if !c.present || rows < 3 || c.largest < 2 || c.confirmed {
		return finding.Finding{}, false
	}
	f := finding.Finding{Code: TotalRow, Count: c.largest}
	if c.largestKey != nil {
		f.Name = partition.KeyName(string(c.largestKey))
	}
	others := c.records - c.largest
	const fewRows = 5
	withSubtotals := others == 2*c.largest && rows > fewRows && maybeTotalLabel.Match(c.largestKey)
	if withSubtotals || totalLabel.Match(c.largestKey) {
		f.Severity = finding.Blocker
		return f, true
	}
	if others != c.largest {
		return finding.Finding{}, false
	}
	// A real key can have exactly half of the records. That is likely if it has a digit, as IDs do and labels do not,
	// and if there are few keys, with shares such as 50%, 30% and 20%.
	unlikelyKey := !bytes.ContainsAny(c.largestKey, "0123456789") && (rows > fewRows || rows > 3 && c.largestRow == rows)
	if unlikelyKey || maybeTotalLabel.Match(c.largestKey) {
		f.Severity = finding.Blocker
		return f, true
	}
	const tiny = 10 // Counts such as 2, 1 and 1 are not even a reason for doubt.
	return f, c.largest >= tiny
}
