package steps

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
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

// Validity says for which topic the salts hold.
func (s *ChosenSalts) Validity() string {
	return fmt.Sprintf("only for client %s on %s", s.For.Client.Name, units.Plural(s.For.Partitions, "partition"))
}

// Suffixes lists the salts as producers append them, as in "#0 #7".
func (k KeySalts) Suffixes() (text string) {
	for _, salt := range k.Salts {
		text = words.Join(" ", text, fmt.Sprint("#", salt))
	}
	return text
}

// stripSalts comes before any producer changes, because a consumer would take user-8831#7 for another user.
func (c Change) stripSalts() reports.Step {
	s := reports.Step{Text: fmt.Sprintf("With the keyspread partitioner, skip this step. To keep the stock "+
		"partitioner, producers append the following salts, which hold %s. First deploy consumers that strip the "+
		"salts from these keys, in every group.", c.Salts.Validity())}
	for _, k := range c.Salts.Keys {
		s.Text += fmt.Sprintf(" Key %s: %s.", words.Name(k.Key), k.Suffixes())
	}
	s.Text += fmt.Sprintf(" The salts are also under chosenSalts in %s.", c.PlanFile)
	if slices.ContainsFunc(c.Salts.Keys, func(k KeySalts) bool { return len(k.Salts) == 1 }) {
		s.Text += " A key with one salt only moves, and keeps its order."
	}
	return s
}

// dropOldSalts is needed because a key with a suffix matches no routing, and hashes elsewhere on another count.
func (c Change) dropOldSalts() string {
	if c.deployed() != plan.Salted {
		return ""
	}
	return "Stop appending any salts of the earlier plan, but let the consumers go on stripping them."
}
