// Package deadletter names the failures that send a record to a dead-letter topic. Give a [Classifier] to the consumer,
// which then writes a [Class] into each dead letter.
//
// Package headers reads and writes dead letters. The command keyspread redrive selects them by class, and replays them.
package deadletter

import (
	"errors"
)

// A Class categorises the failure that sent a message to the queue. Use the same names as in the
// consumer's metrics and alerts.
type Class string

// Common failure classes.
const (
	DependencyDown Class = "dependency-down" // a required service was unavailable
	Undecodable    Class = "undecodable"     // the payload cannot be decoded
	Rejected       Class = "rejected"        // a business rule rejected the message
	Defect         Class = "defect"          // the consumer has a bug
	// UnknownOutcome means that an attempt may have applied the effect, as after a timeout.
	UnknownOutcome Class = "unknown-outcome"
	// IDConflict means that the record was not processed, because a record of another topic had used up its ID.
	IDConflict Class = "id-conflict"
	// Unclassified is the class of errors that match no rule. A policy cannot name it.
	Unclassified Class = "unclassified"
)

// A Classifier maps errors to classes. The first matching rule wins.
type Classifier []Rule

// A Rule assigns Class to errors that match Err, as reported by [errors.Is].
type Rule struct {
	Err   error // a sentinel, such as io.ErrUnexpectedEOF
	Class Class // what the dead letter will say
}

// Classify returns the class of err, or [Unclassified] if no rule matches.
func (c Classifier) Classify(err error) Class {
	for _, rule := range c {
		if errors.Is(err, rule.Err) {
			return rule.Class
		}
	}
	return Unclassified
}
