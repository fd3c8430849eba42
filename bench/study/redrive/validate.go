package redrive

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// A FieldError says which field of a scenario is wrong.
type FieldError struct {
	Field   string // as in redrives[1].policy
	Problem string
	Fix     string
	Err     error // what is wrong with a policy, else nil
}

func (e *FieldError) Error() string { return e.Field + ": " + e.Problem + "; " + e.Fix }

// Unwrap returns what is wrong with a policy.
func (e *FieldError) Unwrap() error { return e.Err }

// Validate returns a [*FieldError] for the first field that does not go with the others.
func (s *Scenario) Validate() error {
	for _, check := range []func() *FieldError{s.checkSize, s.checkTraffic, s.checkFailures, s.checkSchema, s.checkRedrives} {
		if wrong := check(); wrong != nil {
			return wrong
		}
	}
	return nil
}

func (s *Scenario) checkSize() *FieldError {
	switch {
	case s.Ticks < 1 || s.Ticks > MaxTicks:
		return &FieldError{Field: "ticks", Problem: fmt.Sprintf("%d is not from 1 to %d", s.Ticks, MaxTicks), Fix: "let a tick stand for more time"}
	case s.Messages.PerTick < 1 || s.Messages.PerTick > MaxMessages/(s.lastMessages()+1):
		return &FieldError{Field: "messages.perTick", Problem: fmt.Sprintf("%d in each of %d ticks are not from 1 to %d messages", s.Messages.PerTick, s.lastMessages()+1, MaxMessages), Fix: "take a sample of the traffic"}
	case s.Messages.Until < 0:
		return &FieldError{Field: "messages.until", Problem: "is below 0", Fix: "leave it out"}
	case s.Messages.Keys < 1 || s.Messages.Keys > MaxMessages:
		return &FieldError{Field: "messages.keys", Problem: fmt.Sprintf("%d is not from 1 to %d", s.Messages.Keys, MaxMessages), Fix: "write how many keys there are"}
	case s.Topic.Partitions < 0 || s.partitions()*s.Ticks > maxLags:
		return &FieldError{Field: "topic.partitions", Problem: fmt.Sprintf("%d partitions in %d ticks are more than %d numbers", s.Topic.Partitions, s.Ticks, maxLags), Fix: "let a tick stand for more time"}
	case s.Topic.Capacity < 0:
		return &FieldError{Field: "topic.capacity", Problem: "is below 0", Fix: "leave it out"}
	}
	return nil
}

func (s *Scenario) checkTraffic() *FieldError {
	if s.Messages.Law != "" {
		if _, err := workload.ParseDistribution(s.Messages.Law); err != nil {
			return &FieldError{Field: "messages.distribution", Problem: err.Error(), Fix: "write for example zipf:1.05, or leave it out"}
		}
	}
	client, err := s.client()
	if err != nil {
		return &FieldError{Field: "topic.client", Problem: err.Error(), Fix: "write for example java"}
	}
	if err := client.Allows(s.partitions()); err != nil {
		return &FieldError{Field: "topic.partitions", Problem: err.Error(), Fix: "take another number, or another client"}
	}
	if !client.Place([]byte(keyName(0)), s.partitions()).Decided() {
		return &FieldError{Field: "topic.client", Problem: client.Name + " does not place messages by their key", Fix: "write for example java"}
	}
	return nil
}

func (s *Scenario) checkFailures() *FieldError {
	for i, f := range s.Failures {
		field := fmt.Sprintf("failures[%d].", i)
		switch {
		case f.From < 0 || f.To < f.From:
			return &FieldError{Field: field + "to", Problem: fmt.Sprintf("%d..%d is no time", f.From, f.To), Fix: "write the first tick and the last"}
		case f.Step != "" && !slices.Contains(s.steps(), f.Step):
			return &FieldError{Field: field + "step", Problem: fmt.Sprintf("%q is none of the steps", f.Step), Fix: "name it in steps, in its order"}
		}
	}
	if len(s.Failures) > maxList {
		return &FieldError{Field: "failures", Problem: fmt.Sprintf("%d are more than %d", len(s.Failures), maxList), Fix: "join some of them"}
	}
	if len(s.steps()) > maxSteps {
		return &FieldError{Field: "steps", Problem: fmt.Sprintf("%d are more than %d", len(s.steps()), maxSteps), Fix: "leave out what never fails"}
	}
	if len(s.LateRetries.Messages) > 0 && s.LateRetries.After < 1 {
		return &FieldError{Field: "lateRetries.after", Problem: "is missing", Fix: "write how many ticks later they come again"}
	}
	return nil
}

func (s *Scenario) checkSchema() *FieldError {
	if n := len(s.Schema.Changes); n > maxList {
		return &FieldError{Field: "schema.changes", Problem: fmt.Sprintf("%d are more than %d", n, maxList), Fix: "leave out compatible ones"}
	}
	for i, c := range s.Schema.Changes {
		if i > 0 && c.At < s.Schema.Changes[i-1].At {
			return &FieldError{Field: fmt.Sprintf("schema.changes[%d].at", i), Problem: "comes before the change above it", Fix: "write them in their order"}
		}
	}
	for i, old := range s.Schema.Old {
		if s.version(old.First/s.Messages.PerTick) < 2 {
			return &FieldError{Field: fmt.Sprintf("schema.old[%d]", i), Problem: "there is no older version by then", Fix: "write a change before it, as in changes: [{at: 0, kind: breaks}]"}
		}
	}
	return nil
}

func (s *Scenario) checkRedrives() *FieldError {
	for i := range s.Redrives {
		r := &s.Redrives[i]
		field := fmt.Sprintf("redrives[%d]", i)
		if slices.ContainsFunc(s.Redrives[:i], func(before Redrive) bool { return before.Name == r.Name }) {
			return &FieldError{Field: field + ".name", Problem: "another one is called that", Fix: "choose another name"}
		}
		if r.Rate != Unlimited && !(r.Rate >= 0 && r.Rate <= MaxMessages) {
			return &FieldError{Field: field + ".rate", Problem: fmt.Sprintf("%g is not above 0 and up to %d messages a tick", float64(r.Rate), MaxMessages), Fix: "write for example 20, or unlimited"}
		}
		if r.Policy != nil && r.OlderThan > 0 {
			return &FieldError{Field: field + ".olderThan", Problem: "stands beside a policy", Fix: "leave one or the other out"}
		}
		policy := s.policy(r)
		if policy == nil {
			continue
		}
		if wrong := (*deadletter.PolicyError)(nil); errors.As(policy.Validate(), &wrong) {
			if r.Policy != nil {
				field += ".policy"
			}
			return &FieldError{Field: field + "." + wrong.Field, Problem: wrong.Problem, Fix: wrong.Fix, Err: wrong}
		}
	}
	return nil
}

// policy returns the policy that approves, nil where a person does.
func (s *Scenario) policy(r *Redrive) *deadletter.Policy {
	p := &deadletter.Policy{Name: r.Name, ApprovedBy: "the scenario", Unsafe: s.Unsafe}
	switch {
	case r.OlderThan > 0:
		p.OlderThan = time.Duration(r.OlderThan)
	case r.Policy != nil:
		p.Service, p.Class, p.Max = r.Policy.Service, r.Policy.Class, r.Policy.Max
		p.From, p.To = clock(r.Policy.From), clock(min(r.Policy.To, math.MaxInt-1))
	default:
		return nil
	}
	return p
}

// clock is a tick as the queue and the store have it: 0 means there that no time is given.
func clock(tick int) deadletter.Time { return deadletter.Time(tick + 1) }

func (s *Scenario) client() (*partition.Client, error) {
	if s.Topic.Client == "" {
		return partition.Lookup("java")
	}
	return partition.Lookup(s.Topic.Client)
}

func (s *Scenario) partitions() int { return max(1, s.Topic.Partitions) }

// lastMessages is the last tick in which new messages arrive.
func (s *Scenario) lastMessages() int {
	if s.Messages.Until > 0 {
		return min(s.Messages.Until, s.Ticks-1)
	}
	return s.Ticks - 1
}

// steps are the effects of a message.
func (s *Scenario) steps() []string {
	if len(s.Steps) == 0 {
		return []string{"effect"}
	}
	return s.Steps
}

// version returns the version of the schema at a tick, from 1.
func (s *Scenario) version(tick int) int {
	version := 1
	for _, c := range s.Schema.Changes {
		if c.At <= tick {
			version++
		}
	}
	return version
}
