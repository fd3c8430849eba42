package tabular

import (
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
)

// This file recognises a table whose header has data: the keys, as in the export of a dashboard's panel, or the times.

// A Pivot says how such a table becomes one with a row for each cell. That row has a label, the cell, and the kept columns.
type Pivot struct {
	Separator byte
	Header    []string
	Labels    []Label
	Kept      []int
	Unused    []string // the names of the columns with the totals or the numbers of the rows
	HasKeys   bool     // the labels are keys, and not times
}

// A Label is what the name of a column says about its cells.
type Label struct {
	Column int
	Text   string
}

// FindPivot reports whether the first row of a table has keys or times. The user's selection of a count or a time rules that out.
func (t Table) FindPivot(c Columns) (Pivot, bool) {
	if len(t.Rows) < 2 || len(t.First()) < 3 || c.Count != "" && c.Counter != c.Count || c.Time != "" || c.Template != nil && c.ByPosition() {
		return Pivot{}, false
	}
	p, ok := t.keysPivot()
	if !ok || c.Key != "" {
		p, ok = t.timesPivot()
	}
	return p, ok && (c.Count == "" || c.Count == p.Header[1]) // The user can say that the cells are running totals.
}

// panelColumn names the cells of a panel. A panel does not say whether a plain number is per second or per period, so its name is one
// that gives only proportions.
const panelColumn = "rate"

func (t Table) keysPivot() (p Pivot, ok bool) {
	header, period := t.First(), t.periodOfKeyColumns()
	if period < 0 || IsNumberOrTime(header[period]) {
		return p, false
	}
	p = Pivot{Separator: t.Separator, Header: []string{remarks.KeyColumn, panelColumn, header[period]}, Kept: []int{period}, HasKeys: true}
	var names []string
	for i, name := range header {
		switch name = strings.TrimSpace(name); {
		case i == period:
		case name == "" && len(t.values(i)) == 0: // A spreadsheet also saves the unused columns beside a table.
		case i == 0 && t.numbersRows(i):
			p.Unused = append(p.Unused, name)
		default:
			names, p.Labels = append(names, name), append(p.Labels, Label{Column: i})
		}
	}
	keys := keysOfSeries(names)
	for i, name := range names {
		role, _ := new(Columns).Role(name)
		isTotal := strings.EqualFold(name, "total")
		if keys == nil || role != Unused || name == "" || keys[i] == name && !isTotal && isAmountName(name) {
			return p, false
		}
		p.Labels[i].Text = keys[i]
	}
	return p, len(keys) > 1 && celltext.Distinct(keys) == len(keys)
}

var seriesLabel = regexp.MustCompile(`(\w+)="([^"\\]*)"`)

// keysOfSeries returns the names of columns as keys. If they are those of series, such as requests{shop="a",job="x"}, the key is the
// one label in which they differ. The result is nil if there is no such label.
func keysOfSeries(names []string) []string {
	if !slices.ContainsFunc(names, seriesName.MatchString) {
		return names
	}
	for _, label := range seriesLabel.FindAllStringSubmatch(names[0], -1) {
		var keys, rest []string
		pattern := regexp.MustCompile(`\b` + label[1] + `="([^"\\]*)"`)
		for _, name := range names {
			if m := pattern.FindStringSubmatch(name); m != nil {
				keys, rest = append(keys, m[1]), append(rest, pattern.ReplaceAllString(name, ""))
			}
		}
		if len(keys) == len(names) && celltext.Distinct(rest) == 1 {
			return keys
		}
	}
	return nil
}

// numberedPeriod matches the name of a column such as hour_17 or min17.
var numberedPeriod = regexp.MustCompile(`(?i)^(?:(hour|hr|h)|(minute|min)|(day))[-_ ]?(\d+)$`)

func (t Table) timesPivot() (p Pivot, ok bool) {
	p = Pivot{Separator: t.Separator, Header: []string{remarks.TimeColumn, remarks.CountColumn}}
	for i, name := range t.First() {
		name = strings.TrimSpace(name)
		if m := numberedPeriod.FindStringSubmatch(name); m != nil {
			p.Header[0] = []string{"hour", "minute", "day"}[slices.IndexFunc(m[1:], func(word string) bool { return word != "" })]
			name = m[4]
		} else if weekdayNumber(name) >= 0 {
			p.Header[0] = "weekday"
		} else if !namesTime(name) {
			if role, _ := new(Columns).Role(name); role == CountRole || role == BytesRole {
				p.Unused = append(p.Unused, name)
			} else {
				p.Kept, p.Header = append(p.Kept, i), append(p.Header, name)
			}
			continue
		}
		p.Labels = append(p.Labels, Label{i, name})
	}
	// A row of data can have two times as well, and then has them above other times.
	hasCounts := celltext.Every(p.Labels, func(l Label) bool {
		return celltext.Every(t.values(l.Column), func(cell string) bool { return celltext.Numeric.MatchString(cell) && !LooksLikeTime(cell) })
	})
	return p, len(p.Labels) > 1 && len(p.Kept) > 0 && hasCounts
}

func namesTime(name string) bool {
	_, isClock := celltext.ParseClock(name)
	return isClock || celltext.UnixTime.MatchString(name) || celltext.AnyDate.MatchString(name) && isReadable(name) || celltext.IsDateTime([]byte(name))
}
