package redrivecmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A Refusal says why a run sends nothing: groups that the operator has not named may receive the replays.
type Refusal struct {
	// Unnamed has the groups that are missing from the flag. It is empty if only hidden groups are in question.
	Unnamed []string `json:"unnamedGroups"`
	// Unmatched has the names in the flag that are not among the other groups, and may be misspelled.
	Unmatched []string `json:"unmatchedGroups,omitempty"`
	// Flag lets the run go ahead. It is quoted for a POSIX shell.
	Flag string `json:"flag"`

	// These only select the words of the explanation.
	Topic       string   `json:"-"`
	Undescribed []string `json:"-"` // part of Unnamed
	Hidden      bool     `json:"-"` // as in [Target]
	Anonymous   bool     `json:"-"` // The dead letters do not name their group.
}

// refusalOf returns nil if the named groups cover those of the target. A name that matches no group is allowed, because
// its group may be hidden, or its offsets may have expired since a script was written.
func refusalOf(t *Target, named Groups, anonymous bool) *Refusal {
	all := Groups(slices.Concat(t.OtherGroups, t.UndescribedGroups))
	slices.Sort(all)
	r := &Refusal{
		Unnamed: all.without(named), Unmatched: named.without(all),
		Topic: t.Topic, Undescribed: Groups(t.UndescribedGroups).without(named), Hidden: t.HiddenGroups, Anonymous: anonymous,
	}
	if len(r.Unnamed) == 0 && (!t.HiddenGroups || named != nil) {
		return nil
	}
	r.Flag = "--other-groups " + words.ShellQuote(all.String())
	return r
}

// Error explains the refusal of a run with Execute.
func (r *Refusal) Error() string {
	lines := []string{"nothing was sent, because other groups could process the records a second time"}
	for _, sentence := range append(r.reasons(), r.advice()) {
		lines = append(lines, document.Wrap(sentence, 100, "  "))
	}
	return strings.Join(append(lines, "    "+r.Flag), "\n")
}

// reasons returns sentences that say who may receive the replays.
func (r *Refusal) reasons() (sentences []string) {
	add := func(format string, groups []string) {
		if len(groups) > 0 {
			sentences = append(sentences, fmt.Sprintf(format, r.Topic, quoteEach(groups)))
		}
	}
	reading := Groups(r.Unnamed).without(r.Undescribed)
	add("These groups read topic %s, and would receive the replays: %s.", reading)
	if r.Anonymous && len(r.Unnamed) > 0 {
		sentences = append(sentences, "The dead letters do not say which group failed, so you must name that group too.")
	}
	add("These groups may read topic %s, but are rebalancing, or you lack the Describe ACL on them: %s.", r.Undescribed)
	add("You named groups that are not among the other groups of topic %s, so check their spelling: %s.", r.Unmatched)
	if r.Hidden {
		sentences = append(sentences, fmt.Sprintf("Without the Describe ACL on the cluster, Kafka may hide groups that "+
			"read topic %s. Ask for that ACL, or ask the topic's owner who reads it.", r.Topic))
	}
	return sentences
}

// advice returns the sentences that lead to the flag.
func (r *Refusal) advice() string {
	if len(r.Unnamed) == 0 {
		return "Every group of the topic gets the replays, so name each other one. Only if none exists, repeat the command with this flag:"
	}
	return "A group repeats its effects unless it is idempotent, or is keyspread's consumer. " +
		"Only if a replay is safe for each of them, repeat the command with this flag:"
}

func quoteEach(names []string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, strconv.Quote(name))
	}
	return strings.Join(quoted, ", ")
}
