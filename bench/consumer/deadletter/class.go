package deadletter

import "errors"

// A Class is the kind of failure that put a message into the queue, in the words that
// the consumer's metrics and alerts use for it, too.
type Class string

// Classes that most consumers have.
const (
	DependencyDown Class = "dependency-down" // a service that the consumer needs did not answer
	Undecodable    Class = "undecodable"     // the payload cannot be read
	Rejected       Class = "rejected"        // a rule of the business says no
	Defect         Class = "defect"          // the consumer itself is wrong
	// Unclassified is what no rule knows. No policy replays it.
	Unclassified Class = "unclassified"
)

// A Classifier says which class an error is of. The first rule that matches decides.
type Classifier []Rule

// A Rule gives a class to errors that are, or wrap, Err.
type Rule struct {
	Err   error
	Class Class
}

// Classify returns the class of an error, [Unclassified] if no rule knows it.
func (c Classifier) Classify(err error) Class {
	for _, rule := range c {
		if errors.Is(err, rule.Err) {
			return rule.Class
		}
	}
	return Unclassified
}
