package redrivecmd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

const errorWidth = 52 // The other columns of a table take about 48 of the screen's 100.

// describeClasses adds a table with the errors of each class. After an answer of 503 a card may not have been charged,
// and after a dropped connection it may have been, so one error must never stand for a whole class.
func describeClasses(d *document.Document, s *Status, classes [][]*Pending) {
	const maxRows = 3 // For each class. The last row counts the rarer errors.
	table := d.Table("")
	mixed := false
	for _, class := range classes {
		for _, row := range groupErrors(class, maxRows) {
			failed, produced := s.oldest(row.records)
			table.Add(cell.Text("group", class[0].Group), cell.Text("class", class[0].Class),
				cell.Count("records", len(row.records)), cell.Seconds("oldest", failed),
				cell.Seconds("since produced", produced).Verbose(), cell.Text("error", firstLine(row.text, errorWidth)))
		}
		mixed = mixed || slices.ContainsFunc(class, func(p *Pending) bool { return p.Error != class[0].Error })
	}
	if mixed {
		d.Note("A class has several errors, which may need different decisions. --format csv lists them all.")
	}
}

// describeSelection adds a table with the dedup keys and the errors that the outcomes have, in which a mistyped ID stands
// out. A few records get a row each, and more get a row for each error.
func describeSelection(d *document.Document, outcomes []*Outcome) {
	const maxRows = 5 // An odd record stands out among a few rows, but not among many.
	if !slices.ContainsFunc(outcomes, func(o *Outcome) bool { return o.Error != "" }) {
		return // Only a decision about dead letters loads their errors.
	}
	var records []*Pending
	for _, o := range outcomes {
		records = append(records, &Pending{Error: o.Error, Key: partition.KeyName(o.Key)})
	}
	table := d.Table("")
	if len(records) > maxRows {
		for _, row := range groupErrors(records, maxRows) {
			table.Add(cell.Count("records", len(row.records)), knownText("first dedup key", row.records[0].Key.Reveal()),
				knownText("error", firstLine(row.text, errorWidth)))
		}
		return
	}
	for _, p := range records {
		table.Add(knownText("dedup key", p.Key.Reveal()), knownText("error", firstLine(p.Error, errorWidth)))
	}
}

func knownText(column, text string) document.Cell { return cell.Text(column, text).If(text != "") }

// An errorRow has the records whose errors its text describes.
type errorRow struct {
	text    string
	records []*Pending
}

// groupErrors returns a row for each error, the most frequent first. The last of maxRows takes all that remain.
func groupErrors(records []*Pending, maxRows int) (rows []errorRow) {
	pattern := errorPattern(records)
	groups := layout.GroupBy(records, pattern)
	slices.SortStableFunc(groups, func(a, b []*Pending) int { return cmp.Compare(len(b), len(a)) })
	for i, same := range groups {
		switch rest := groups[i:]; {
		case i == maxRows-1 && len(rest) > 1:
			return append(rows, errorRow{"(" + units.Plural(len(rest), "different error") + ")", slices.Concat(rest...)})
		case len(same) == 1:
			rows = append(rows, errorRow{same[0].Error, same})
		default:
			rows = append(rows, errorRow{pattern(same[0]), same})
		}
	}
	return rows
}

// errorPattern returns a function that turns an error such as "charge p17: status 503" into "charge * status 503".
// It replaces each word with a digit that no other record has. So IDs and ports go, and status codes stay.
func errorPattern(records []*Pending) func(*Pending) string {
	wordsOf := func(p *Pending) []string {
		line, _, _ := strings.Cut(p.Error, "\n")
		return strings.Fields(line)
	}
	only := map[string]*Pending{} // by word; nil if several records have the word
	for _, p := range records {
		for _, word := range wordsOf(p) {
			switch first, seen := only[word]; {
			case seen && first != p:
				only[word] = nil
			case strings.ContainsAny(word, "0123456789"):
				only[word] = p
			}
		}
	}
	return func(p *Pending) string {
		words := wordsOf(p)
		for i, word := range words {
			if only[word] == p {
				words[i] = "*"
			}
		}
		return strings.Join(words, " ")
	}
}
