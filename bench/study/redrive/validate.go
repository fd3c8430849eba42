package redrive

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

type fieldError struct {
	Field   string // e.g. redrives[1].policy
	Problem string
	Fix     string
	Err     error // the underlying policy error, if any
}

func invalidField(field, problem, fix string) *fieldError {
	return &fieldError{Field: field, Problem: problem, Fix: fix}
}

func (e *fieldError) Error() string { return e.Field + ": " + e.Problem + "; " + e.Fix }

func (e *fieldError) Unwrap() error { return e.Err }

// Validate returns an error for the first invalid field.
func (s *Scenario) Validate() error {
	checks := []func() *fieldError{s.checkSize, s.checkTraffic, s.checkFailures, s.checkSchema, s.checkRedrives}
	for _, check := range checks {
		if invalid := check(); invalid != nil {
			return invalid
		}
	}
	return nil
}

func (s *Scenario) checkSize() *fieldError {
	switch {
	case s.Ticks < 1 || s.Ticks > MaxTicks:
		return invalidField("ticks", fmt.Sprintf("%d is not between 1 and %d", s.Ticks, MaxTicks), "use fewer, longer ticks")
	case s.Messages.PerTick < 1 || s.Messages.PerTick > MaxMessages/(s.lastArrival()+1):
		return invalidField("messages.perTick",
			fmt.Sprintf("%d per tick for %d ticks is not between 1 and %d messages",
				s.Messages.PerTick, s.lastArrival()+1, MaxMessages), "scale down the traffic")
	case s.Messages.Until < 0:
		return invalidField("messages.until", "is negative", "remove it")
	case s.Messages.Keys < 1 || s.Messages.Keys > MaxMessages:
		return invalidField("messages.keys", fmt.Sprintf("%d is not between 1 and %d", s.Messages.Keys, MaxMessages),
			"set the number of distinct keys")
	case s.Topic.Partitions < 0 || s.partitions()*s.Ticks > maxLags:
		return invalidField("topic.partitions",
			fmt.Sprintf("%d partitions × %d ticks exceeds %d samples", s.Topic.Partitions, s.Ticks, maxLags),
			"use fewer, longer ticks")
	case s.Topic.Capacity < 0:
		return invalidField("topic.capacity", "is negative", "remove it")
	}
	return nil
}

func (s *Scenario) checkTraffic() *fieldError {
	if s.Messages.Distribution != "" {
		if _, err := workload.ParseDistribution(s.Messages.Distribution); err != nil {
			return invalidField("messages.distribution", err.Error(), "use e.g. zipf:1.05, or remove it")
		}
	}
	client, err := s.client()
	if err != nil {
		return invalidField("topic.client", err.Error(), "use e.g. java")
	}
	if err := client.Allows(s.partitions()); err != nil {
		return invalidField("topic.partitions", err.Error(), "change the partition count or the client")
	}
	if !client.Place([]byte(keyName(0)), s.partitions()).Decided() {
		return invalidField("topic.client", client.Name+" does not partition by key", "use e.g. java")
	}
	return nil
}

func (s *Scenario) checkFailures() *fieldError {
	for i, f := range s.Failures {
		field := fmt.Sprintf("failures[%d].", i)
		switch {
		case f.From < 0 || f.To < f.From:
			return invalidField(field+"to", fmt.Sprintf("%d..%d is not a valid range", f.From, f.To),
				"set the first and last tick")
		case f.Step != "" && !slices.Contains(s.steps(), f.Step):
			return invalidField(field+"step", fmt.Sprintf("unknown step %q", f.Step), "add it to steps")
		}
	}
	if len(s.Failures) > maxList {
		return invalidField("failures", fmt.Sprintf("%d entries exceed the limit of %d", len(s.Failures), maxList),
			"merge some failures")
	}
	if len(s.steps()) > maxSteps {
		return invalidField("steps", fmt.Sprintf("%d entries exceed the limit of %d", len(s.steps()), maxSteps),
			"remove steps that never fail")
	}
	if len(s.LateRetries.Messages) > 0 && s.LateRetries.After < 1 {
		return invalidField("lateRetries.after", "is missing", "set the delay in ticks")
	}
	return nil
}

func (s *Scenario) checkSchema() *fieldError {
	if n := len(s.Schema.Changes); n > maxList {
		return invalidField("schema.changes", fmt.Sprintf("%d entries exceed the limit of %d", n, maxList),
			"remove compatible changes")
	}
	for i, c := range s.Schema.Changes {
		if i > 0 && c.At < s.Schema.Changes[i-1].At {
			return invalidField(fmt.Sprintf("schema.changes[%d].at", i), "is earlier than the previous change",
				"sort the changes by time")
		}
	}
	for i, old := range s.Schema.Old {
		if s.version(old.First/s.Messages.PerTick) < 2 {
			return invalidField(fmt.Sprintf("schema.old[%d]", i), "no older version exists at that time",
				"add an earlier change, e.g. changes: [{at: 0, kind: breaks}]")
		}
	}
	return nil
}

func (s *Scenario) checkRedrives() *fieldError {
	for i := range s.Redrives {
		r := &s.Redrives[i]
		field := fmt.Sprintf("redrives[%d]", i)
		if slices.ContainsFunc(s.Redrives[:i], func(before Redrive) bool { return before.Name == r.Name }) {
			return invalidField(field+".name", "is used twice", "choose another name")
		}
		if r.Rate != Unlimited && !(r.Rate >= 0 && r.Rate <= MaxMessages) {
			return invalidField(field+".rate",
				fmt.Sprintf("%g is not between 0 and %d messages per tick", float64(r.Rate), MaxMessages),
				"use e.g. 20 or unlimited")
		}
		if r.Policy != nil && r.OlderThan > 0 {
			return invalidField(field+".olderThan", "cannot be combined with policy", "remove one of them")
		}
		policy := s.policy(r)
		if policy == nil {
			continue
		}
		if invalid := (*deadletter.PolicyError)(nil); errors.As(policy.Validate(), &invalid) {
			if r.Policy != nil {
				field += ".policy"
			}
			return &fieldError{Field: field + "." + invalid.Field, Problem: invalid.Problem, Fix: invalid.Fix, Err: invalid}
		}
	}
	return nil
}

// policy returns the redrive's approval policy, or nil for manual approval.
func (s *Scenario) policy(r *Redrive) *deadletter.Policy {
	p := &deadletter.Policy{Name: r.Name, ApprovedBy: "the scenario", Unsafe: s.Unsafe}
	switch {
	case r.OlderThan > 0:
		p.OlderThan = units.Duration(r.OlderThan)
	case r.Policy != nil:
		p.Service, p.Class, p.Max = r.Policy.Service, r.Policy.Class, r.Policy.Max
		p.From = deadletter.Timestamp(clock(r.Policy.From))
		p.To = deadletter.Timestamp(clock(min(r.Policy.To, math.MaxInt-1)))
	default:
		return nil
	}
	return p
}

// clock converts a tick to a timestamp. It adds 1 because a zero timestamp means unset.
func clock(tick int) deadletter.Time { return deadletter.Time(tick + 1) }

func (s *Scenario) client() (*partition.Client, error) {
	return partition.Lookup(cmp.Or(s.Topic.Client, "java"))
}

func (s *Scenario) partitions() int { return max(1, s.Topic.Partitions) }

// lastArrival returns the last tick with new messages.
func (s *Scenario) lastArrival() int {
	if s.Messages.Until > 0 {
		return min(s.Messages.Until, s.Ticks-1)
	}
	return s.Ticks - 1
}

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
