// Package remedy says what a user can do about an error or a finding.
//
// Commands share readers, stores and findings, but not flags. For example, spread can state the type of the keys with
// --key-encoding, and check cannot, because it takes that type from its contract. So shared code lists every remedy that it
// knows, each with the flag that it needs, and the [Flags] of the running command select those that the user can follow.
package remedy

import (
	"fmt"
	"strings"
)

// A Remedy is one thing that the user can do.
type Remedy struct {
	// Text is a clause that can stand inside a sentence, such as "use --key-encoding int64". It has no full stop.
	Text string
	// Flag is the flag that Text asks for, without dashes. It is empty if the remedy needs none.
	Flag string
	// Command is the program that Flag belongs to, such as "keyspread plan" or "kcat". Empty means the running command.
	Command string
	// Or makes this remedy an alternative to the one before, in the same sentence.
	Or bool
}

// Flags is the set of flags of a command, without dashes.
type Flags map[string]bool

// All is the nil set, which stands for every flag. It is for findings whose remedies were written for the one command
// that shows them.
var All Flags

// allow reports whether the user of a command with these flags can follow a remedy.
func (f Flags) allow(r Remedy) bool {
	return f == nil || r.Flag == "" || r.Command != "" || f[r.Flag]
}

// Fix returns an error in the form "problem; remedy, or remedy", with the remedies that the flags allow. The result
// wraps the problem.
func (f Flags) Fix(problem error, remedies ...Remedy) error {
	clauses := f.clauses(remedies)
	if clauses == nil {
		return problem
	}
	return fmt.Errorf("%w; %s", problem, strings.Join(clauses, "; "))
}

// Text returns the remedies that the flags allow, in the form that [Flags.Fix] appends.
func (f Flags) Text(remedies ...Remedy) string { return strings.Join(f.clauses(remedies), "; ") }

// Sentences returns the remedies that the flags allow, as complete sentences.
func (f Flags) Sentences(remedies ...Remedy) string {
	var sentences []string
	for _, clause := range f.clauses(remedies) {
		sentences = append(sentences, strings.ToUpper(clause[:1])+clause[1:]+".")
	}
	return strings.Join(sentences, " ")
}

// clauses joins each remedy with its alternatives. It leaves out those that are not allowed or have no text.
func (f Flags) clauses(remedies []Remedy) (clauses []string) {
	open := false // The last clause belongs to the current group of alternatives.
	for _, r := range remedies {
		open = open && r.Or
		switch {
		case r.Text == "" || !f.allow(r):
		case open:
			clauses[len(clauses)-1] += ", or " + r.Text
		default:
			clauses = append(clauses, r.Text)
			open = true
		}
	}
	return clauses
}
