package steps

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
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

// prepareSalts says what the team must build. The guide has the same plan with our partitioner.
func (c Change) prepareSalts() document.Step {
	var list words.Clauses
	list.Add(true, "Build and test producers that append these salts to their key in turn, one to each record, but do not deploy them yet.")
	for _, k := range c.Salts.Keys {
		list.Add(true, "Key %s: %s.", words.Name(k.Key), k.Suffixes())
	}
	list.Add(len(SaltedKeys(c.To)) < len(c.To.HotKeys), "A key with one salt only moves, and keeps its order.")
	list.Add(true, "The salts need the stock partitioner, and hold %s. They are also under chosenSalts in %s.", c.Salts.Validity(), c.PlanFile)
	list.Add(c.deployed().Routes(), "%s", words.Join(" ", c.removePartitioner(), c.dropOldSalts()))
	return document.Step{Text: words.Join(" ", list...)}
}

// stripSalts comes before any producer changes, because a consumer would take user-8831#7 for another user.
func (c Change) stripSalts() document.Step {
	return document.Step{Text: "In every group, deploy consumers that strip those salts from those keys."}
}

func (c Change) appendSalts() document.Step {
	return document.Step{Text: fmt.Sprintf("Deploy the code that appends the salts to %s.", c.everyProducer())}
}

// dropOldSalts is needed because a key with a suffix matches no routing, and hashes elsewhere on another count.
func (c Change) dropOldSalts() string {
	if c.deployed() != plan.Salted {
		return ""
	}
	return "Stop appending any salts of the earlier plan, but let the consumers go on stripping them."
}
