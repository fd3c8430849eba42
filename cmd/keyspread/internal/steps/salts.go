package steps

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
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

// Validity is a sentence that says for which topic the salts hold.
func (s *ChosenSalts) Validity() string {
	return fmt.Sprintf("The salts hold only for %s on %s.", reports.Partitioner(s.For.Client.Name),
		units.Plural(s.For.Partitions, "partition"))
}

// Suffixes lists the salts as producers append them, as in "#0 #7".
func (k KeySalts) Suffixes() string {
	var suffixes []string
	for _, salt := range k.Salts {
		suffixes = append(suffixes, fmt.Sprint("#", salt))
	}
	return strings.Join(suffixes, " ")
}

// prepareSalts says what the team must build. The guide has the same plan with our partitioner.
func (c Change) prepareSalts() document.Step {
	list := []string{"Build and test producers that append these salts to their key in turn, one to each record, but do not " +
		"deploy them yet."}
	for _, k := range c.Salts.Keys {
		list = append(list, fmt.Sprintf("Key %s: %s.", wording.Name(k.Key), k.Suffixes()))
	}
	if len(SaltedKeys(c.To)) < len(c.To.HotKeys) {
		list = append(list, "A key with one salt only moves to another partition, and keeps its order.")
	}
	list = append(list, c.Salts.Validity(), fmt.Sprintf("They are also under chosenSalts in %s.", c.PlanFile))
	if c.deployed().Routes() {
		list = append(list, c.removePartitioner(), c.dropOldSalts())
	}
	return document.Step{Text: words.Paragraph(list...)}
}

// stripSalts comes before any producer changes, because a consumer would take user-8831#7 for another user.
func (c Change) stripSalts() document.Step {
	return document.Step{Text: "In every group, deploy consumers that strip those salts from those keys."}
}

func (c Change) appendSalts() document.Step {
	if c.rollsOut() {
		return document.Step{Text: "Deploy the code that appends the salts to every producer, one at a time."}
	}
	return document.Step{Text: "Deploy the code that appends the salts to every producer."}
}

// dropOldSalts is needed because a key with a suffix matches no routing, and hashes elsewhere on another count.
func (c Change) dropOldSalts() string {
	if c.deployed() != plan.Salted {
		return ""
	}
	return "Stop appending any salts of the earlier plan, but let the consumers go on stripping them."
}
