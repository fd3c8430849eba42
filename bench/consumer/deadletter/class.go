package deadletter

import "errors"

// A Class categorises the failure that sent a message to the queue. Use the same names as in the
// consumer's metrics and alerts.
type Class string

// Common failure classes.
const (
	DependencyDown Class = "dependency-down" // a required service was unavailable
	Undecodable    Class = "undecodable"     // the payload cannot be decoded
	Rejected       Class = "rejected"        // a business rule rejected the message
	Defect         Class = "defect"          // the consumer has a bug
	// Unclassified is the class of errors that match no rule. A policy cannot name it.
	Unclassified Class = "unclassified"
)

// A Classifier maps errors to classes. The first matching rule wins.
type Classifier []Rule

// A Rule assigns Class to errors that match Err, as reported by [errors.Is].
type Rule struct {
	Err   error
	Class Class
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
