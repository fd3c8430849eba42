package plancmd

import (
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/salting"
)

// chooseSalts sets f.Salts for a salted plan with real keys. If any listed key takes no suffix, the plan gets no salts,
// because a part of the table would not give the planned load.
func (f *File) chooseSalts() {
	if f.Plan == nil || f.NeedsNames || f.Plans[0].Remedy() != plan.Salted {
		return
	}
	chosen := &steps.ChosenSalts{For: f.Hashing.Resized(f.Plan.Partitions)}
	for _, route := range f.Table {
		key, _ := route.Bytes() // The planner has written the table.
		salts, err := salting.ChooseSalts(chosen.For, key, route.Partitions)
		if err != nil {
			return
		}
		slices.Sort(salts)
		chosen.Keys = append(chosen.Keys, steps.KeySalts{Key: partition.KeyName(chosen.For.Encoding.Text(key)), Salts: salts})
	}
	f.Salts = chosen
}

// remedyCell names the remedy of a row, as simulate does. Without "chosen", a reader would expect the row's load from #0, #1,
// #2 and so on.
func remedyCell(p *plan.Proposal) document.Cell {
	if p.Choice == plan.Salted {
		return cell.Text("remedy", "salted, chosen")
	}
	return choiceCell(p)
}

// briefSalts gives the salts of a salted recommendation, or says why it has none.
func (v planView) briefSalts() string {
	const listed = 16 // More salts would not fit on two lines, and a partial list could be taken for the whole.
	switch s := v.Salts; {
	case v.best.Choice != plan.Salted:
		return ""
	case v.Plan == nil || v.NeedsNames:
		return "listed only in a plan that shows the real keys, because they depend on the text"
	case s == nil:
		return "none: a listed key takes no suffix, so producers must name its partitions"
	case len(s.Keys) > 1 || len(s.Keys[0].Salts) > listed:
		return "listed in the steps. " + s.Validity()
	default:
		return s.Keys[0].Suffixes() + ". " + s.Validity()
	}
}
