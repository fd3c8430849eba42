package views

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/salting"
)

// ChosenSalts are the suffixes with which a stock partitioner follows the table of a salted plan.
type ChosenSalts struct {
	For  partition.Topic `json:"for"`  // the salts hold for no other client, key encoding or partition count
	Keys []KeySalts      `json:"keys"` // in the order of the table
}

// KeySalts are the salts of one key, in ascending order. A pinned key has one salt.
type KeySalts struct {
	Key   partition.Name `json:"key"`
	Salts []int          `json:"salts"`
}

// ChooseSalts sets f.Salts for a salted plan with real keys. If any listed key takes no suffix, the plan gets no salts,
// because a part of the table would not give the planned load.
func (f *PlanFile) ChooseSalts() {
	if f.Plan == nil || f.NeedsNames || f.Plans[0].Remedy() != plan.Salted {
		return
	}
	chosen := &ChosenSalts{For: f.Hashing.Resized(f.Plan.Partitions)}
	for _, route := range f.Table {
		key, _ := route.Bytes() // The planner has written the table.
		salts, err := salting.ChooseSalts(chosen.For, key, route.Partitions)
		if err != nil {
			return
		}
		slices.Sort(salts)
		chosen.Keys = append(chosen.Keys, KeySalts{partition.KeyName(chosen.For.Encoding.Text(key)), salts})
	}
	f.Salts = chosen
}

func (s *ChosenSalts) validity() string {
	return fmt.Sprintf("only for client %s on %s", s.For.Client.Name, units.Plural(s.For.Partitions, "partition"))
}

func (k KeySalts) suffixes() (text string) {
	for _, salt := range k.Salts {
		text = words.Join(" ", text, fmt.Sprint("#", salt))
	}
	return text
}

// remedyCell names the remedy of a row. Without "chosen", a reader would expect the row's load from #0, #1, #2 and so on.
// Without "pinned", the reader would expect it from salting alone.
func remedyCell(p *plan.Proposal) reports.Cell {
	switch {
	case p.Choice != plan.Salted:
		return cell.Text("remedy", p.Choice)
	case len(saltedKeys(p)) < len(p.HotKeys):
		return cell.Text("remedy", "salted, pinned")
	}
	return cell.Text("remedy", "salted, chosen")
}

// briefSalts gives the salts of a salted recommendation, or says why it has none.
func (v planView) briefSalts() string {
	const listed = 16 // More salts would not fit on two lines, and a partial list could be taken for the whole.
	switch s := v.Salts; {
	case v.best.Choice != plan.Salted:
		return ""
	case v.Plan == nil || v.NeedsNames:
		return "Salts depend on the text of a key, so only a plan that shows the real keys lists them."
	case s == nil:
		return "A listed key takes no suffix, so producers must name its partitions instead."
	case len(s.Keys) > 1 || len(s.Keys[0].Salts) > listed:
		return fmt.Sprintf("The steps list the salts, which hold %s.", s.validity())
	default:
		return fmt.Sprintf("The salts, %s: %s.", s.validity(), s.Keys[0].suffixes())
	}
}

// stripSalts comes before any producer changes, because a consumer would take user-8831#7 for another user.
func (c change) stripSalts() reports.Step {
	s := reports.Step{Text: fmt.Sprintf("With the keyspread partitioner, skip this step. To keep the stock "+
		"partitioner, producers append the following salts, which hold %s. First deploy consumers that strip the "+
		"salts from these keys, in every group.", c.salts.validity())}
	for _, k := range c.salts.Keys {
		s.Text += fmt.Sprintf(" Key %s: %s.", words.Name(k.Key), k.suffixes())
	}
	s.Text += fmt.Sprintf(" The salts are also under chosenSalts in %s.", c.PlanFile)
	if slices.ContainsFunc(c.salts.Keys, func(k KeySalts) bool { return len(k.Salts) == 1 }) {
		s.Text += " A key with one salt only moves, and keeps its order."
	}
	return s
}

// dropOldSalts is needed because a key with a suffix matches no routing, and hashes elsewhere on another count.
func (c change) dropOldSalts() string {
	if c.deployed() != plan.Salted {
		return ""
	}
	return "Stop appending any salts of the earlier plan, but let the consumers go on stripping them."
}
