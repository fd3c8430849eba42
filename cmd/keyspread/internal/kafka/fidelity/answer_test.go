package fidelity

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gonum.org/v1/gonum/floats/scalar"
)

const (
	cannotTell = "cannot-tell"
	// maxOpen is the number of situations that may get cannotTell instead of their right answer.
	maxOpen = 2
	// rateTolerance is the relative error that a measured rate may have, as in TestKafkaLoop.
	rateTolerance = 0.1
)

// An answer has the fields of a group in the JSON of the commands lag and plan that a user acts on.
type answer struct {
	Name, Status      string
	Lag               int64
	Causes            []answerCause
	ConsumerRate      float64
	ArrivalRate, Rate float64
	WatchedSeconds    float64
}

type answerCause struct {
	Cause, Key  string
	Member      struct{ ID string }
	Partitions  []struct{ Partition int }
	Transaction struct{ TransactionalID string }
	Candidates  []string
	Deleted     int64
}

func (a answer) String() string {
	var causes []string
	for _, c := range a.Causes {
		details := slices.Concat(strings.Fields(c.Key), strings.Fields(c.Transaction.TransactionalID))
		if c.Deleted > 0 {
			details = append(details, fmt.Sprint(c.Deleted))
		}
		for _, candidate := range c.Candidates {
			details = append(details, "perhaps "+candidate)
		}
		if details == nil {
			causes = append(causes, c.Cause)
		} else {
			causes = append(causes, fmt.Sprintf("%s (%s)", c.Cause, strings.Join(details, ", ")))
		}
	}
	text := a.Status
	if causes != nil {
		text += ": " + strings.Join(causes, ", ")
	}
	if a.ConsumerRate > 0 {
		text += fmt.Sprintf(", at %.1f/s per member", a.ConsumerRate)
	}
	return text
}

// judge reports whether an answer is right. An answer that cannot tell is neither right nor an error.
func (s situation) judge(a answer) (right bool, err error) {
	e, capacity := s.want, 1/cmp.Or(s.slowTime, handlerTime).Seconds()
	lost := false
	if e.lost > 0 && len(a.Causes) > 0 && a.Causes[0].Deleted > 0 {
		if c := a.Causes[0]; c.Cause != "records-lost" ||
			!scalar.EqualWithinAbs(float64(c.Deleted)/float64(e.lost), 1, rateTolerance) {
			return false, fmt.Errorf("%v: %d records were lost", a, e.lost)
		}
		lost, a.Causes = true, a.Causes[1:]
	}
	switch {
	// The growth is the difference of two rates, so its relative error is larger than theirs.
	case e.growth > 0 && a.Status == "behind" && !scalar.EqualWithinAbs((a.ArrivalRate-a.Rate)/e.growth, 1, 2*rateTolerance):
		return false, fmt.Errorf("%v: the lag grows by %.0f/s, and not by %.0f/s", a, e.growth, a.ArrivalRate-a.Rate)
	case a.ConsumerRate > 0 && !e.capacity:
		return false, fmt.Errorf("%v: that rate is not a capacity", a)
	case a.ConsumerRate > 0 && !scalar.EqualWithinAbs(a.ConsumerRate/capacity, 1, rateTolerance):
		return false, fmt.Errorf("%v: the capacity is %.0f/s", a, capacity)
	case e.cause == "" && a.Status != "keeps-up" && a.Status != "unknown":
		return false, fmt.Errorf("%v: the group keeps up", a)
	case e.cause != "" && a.Status != "behind" && a.Status != "unknown":
		return false, fmt.Errorf("%v: that is a false all-clear", a)
	case len(a.Causes) == 0 && a.Status != "keeps-up":
		return false, fmt.Errorf("%v: there is no cause, not even %s", a, cannotTell)
	}
	named, candidate := false, false
	for _, c := range a.Causes {
		if c.Cause == cannotTell {
			named = named || e.open && slices.Contains(c.Candidates, e.cause) && (e.growth == 0 || a.Status == "behind")
			candidate = candidate || slices.Contains(c.Candidates, e.cause)
			continue
		}
		if err := e.judgeCause(a.Name, c); err != nil {
			return false, fmt.Errorf("%v: %w", a, err)
		}
		named = true
	}
	switch {
	case e.cause == "":
		return a.Status == "keeps-up", nil
	case !named && !candidate:
		return false, fmt.Errorf("%v: the candidates leave out %s", a, e.cause)
	}
	return named && e.capacity == (a.ConsumerRate > 0) && lost == (e.lost > 0), nil
}

func (e expectation) judgeCause(group string, c answerCause) error {
	switch {
	case c.Cause != e.cause:
		return fmt.Errorf("%s is a wrong cause", c.Cause)
	case e.key != "" && c.Key != e.key: // Any slow member has a top key, which is named however small it is.
		return fmt.Errorf("the key is %q, want %q", c.Key, e.key)
	case c.Transaction.TransactionalID != e.transaction:
		return fmt.Errorf("the transaction is %q, want %q", c.Transaction.TransactionalID, e.transaction)
	case e.partition && (len(c.Partitions) != 1 || c.Partitions[0].Partition != faulty):
		return fmt.Errorf("the partitions are %v, want only %d", c.Partitions, faulty)
	case e.member && !strings.HasPrefix(c.Member.ID, clientID(group, faulty)):
		return fmt.Errorf("the member is %s, want %s", c.Member.ID, clientID(group, faulty))
	}
	return nil
}

// judgeGroups judges the groups on the topic of a situation, in the order in which they are reported.
func (s situation) judgeGroups(answers []answer) (right bool, err error) {
	var names []string
	for _, a := range answers {
		names = append(names, a.Name)
	}
	if !slices.Equal(names, s.groups()) {
		return false, fmt.Errorf("the groups are %v, want %v", names, s.groups())
	}
	right, err = s.judge(answers[0])
	if err != nil || len(answers) == 1 {
		return right, err
	}
	healthy, err := situation{}.judge(answers[1])
	return right && healthy, err
}
