package document

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"
)

func encodeCSV(w io.Writer, d *Document) error {
	if d.Rows == nil {
		return errors.New("this result has no CSV form; use JSON")
	}
	out := csv.NewWriter(w)
	var record []string
	blockers := strings.Join(d.Blockers(), " ")
	err := d.Rows(func(cells ...Cell) bool {
		if blockers != "" { // CSV has no comments, so every row says that it is unreliable.
			cells = append([]Cell{{Column: "blocker", Value: blockers}}, cells...)
		}
		if record == nil {
			for _, c := range cells {
				record = append(record, csvValue(c.Column))
			}
			out.Write(record)
		}
		record = record[:0]
		for _, c := range cells {
			record = append(record, csvValue(c.Value))
		}
		return out.Write(record) == nil
	})
	if err != nil {
		return err
	}
	out.Flush()
	return out.Error()
}

func csvValue(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case float64:
		return formatFloat(v, -1)
	case Interval:
		return formatFloat(v.Median, -1)
	}
	return escapeFormula(EscapeControls(fmt.Sprint(value))) // A value of any type can hold a key.
}

// formatFloat writes whole numbers in full, and other numbers with the given significant digits.
func formatFloat(x float64, digits int) string {
	if x == math.Trunc(x) && math.Abs(x) < 1<<53 {
		return strconv.FormatInt(int64(x), 10)
	}
	return strconv.FormatFloat(x, 'g', digits, 64)
}

// escapeFormula puts an apostrophe before text that a spreadsheet would evaluate.
// See https://owasp.org/www-community/attacks/CSV_Injection.
func escapeFormula(s string) string {
	if formula.MatchString(s) && !number.MatchString(strings.TrimLeft(s, "'")) {
		return "'" + s
	}
	return s
}

var (
	formula = regexp.MustCompile("^'*[=+\\-@\t\r\n＝＋－＠]")
	number  = regexp.MustCompile(`^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][+-]?[0-9]+)?$`)
)
