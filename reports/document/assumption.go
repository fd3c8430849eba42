package document

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
)

// An Assumption is a [finding.Assumption] in words.
type Assumption struct {
	finding.Assumption
	Text   string // continues "assuming", as in "a partition accepts 10 MB/s of writes"
	Change string // how to give another value, such as a flag; may be empty
}

// A Method says how the figures of a result were obtained.
type Method string

// Simulated is the method of figures that come from a simulation.
const Simulated Method = "Simulated"

// A Term explains a column or a mark of a table, in one line.
type Term struct{ Name, Meaning string }

// AssumptionTable returns the table with which every format for people shows the assumptions. It has no rows if there is
// nothing to show. Minor assumptions come last, and only in verbose output.
func (d *Document) AssumptionTable(verbose bool) *Table {
	heading := "Assuming"
	if d.Method != "" {
		heading = string(d.Method) + ", assuming"
	}
	t := &Table{Indented: true}
	for _, minor := range []bool{false, true} {
		for _, a := range d.Assumptions {
			if a.Minor == minor && (verbose || !minor) {
				t.Add(Cell{Column: heading, Value: a.Text}, Cell{Column: "To change it", Value: a.Change}.If(a.Change != ""))
			}
		}
	}
	return t
}

// allAssumptions returns the assumptions of d and its sections, once each.
func (d *Document) allAssumptions() []Assumption {
	all := slices.Clone(d.Assumptions)
	for _, section := range d.Sections {
		for _, a := range section.allAssumptions() {
			if !slices.ContainsFunc(all, func(other Assumption) bool { return other.Text == a.Text }) {
				all = append(all, a)
			}
		}
	}
	return all
}
