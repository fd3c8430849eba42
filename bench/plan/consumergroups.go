package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/assignor"
)

// This file has the question and the answer for a topic that several consumer groups read.

// A Group is one of several consumer groups that read a topic; see [Demand.Groups]. Apart from Name, each field takes the place
// of the one with the same name in the [Demand], and has the same default.
type Group struct {
	// Name is required, and must differ from those of the other groups.
	Name string

	ConsumerRate            float64
	MeasuredRate, PerThread bool
	Consumers, Threads      int
	ConsumerClient          string
	Assignor                assignor.Assignor
	Assignment              *Assignment
	Lag                     *Lag
	Base                    *Deployment

	Utilisation, LatencyP99Seconds float64
	OutageSeconds, DrainSeconds    float64
	MaxConsumers, MaxThreads       int

	// The groups share the routing, so an option that gives up order needs the permission of all. Only a share group needs no
	// more than its own Unordered.
	AllowReorder, AllowSalting, Unordered bool
}

// AsGroup returns the fields of d that describe its consumer group.
func (d *Demand) AsGroup(name string) Group {
	return Group{
		Name: name, ConsumerRate: d.ConsumerRate, MeasuredRate: d.MeasuredRate, PerThread: d.PerThread,
		Consumers: d.Consumers, Threads: d.Threads, ConsumerClient: d.ConsumerClient, Assignor: d.Assignor,
		Assignment: d.Assignment, Lag: d.Lag, Base: d.Base,
		Utilisation: d.Utilisation, LatencyP99Seconds: d.LatencyP99Seconds, OutageSeconds: d.OutageSeconds, DrainSeconds: d.DrainSeconds,
		MaxConsumers: d.MaxConsumers, MaxThreads: d.MaxThreads,
		AllowReorder: d.AllowReorder, AllowSalting: d.AllowSalting, Unordered: d.Unordered || d.AllowSharing,
	}
}

// ofGroups returns a demand for each of d.Groups, with the permissions that all of them give.
func (d *Demand) ofGroups() ([]Demand, error) {
	all := func(permits func(Group) bool) bool {
		return !slices.ContainsFunc(d.Groups, func(g Group) bool { return !permits(g) })
	}
	unordered := all(func(g Group) bool { return g.Unordered })
	reorders := all(func(g Group) bool { return g.Unordered || g.AllowReorder })
	salts := all(func(g Group) bool { return g.Unordered || g.AllowReorder || g.AllowSalting })
	var list []Demand
	for i, g := range d.Groups {
		switch field := fmt.Sprintf("Demand.Groups[%d].Name", i); {
		case g.Name == "":
			return nil, finding.Invalid(field, "give each group a name", "is missing")
		case slices.ContainsFunc(d.Groups[:i], func(other Group) bool { return other.Name == g.Name }):
			return nil, finding.Invalid(field, "give each group its own name", "%q is given twice", g.Name)
		}
		e := *d
		e.Groups, e.Group, e.Readers = nil, g.Name, max(d.Readers, len(d.Groups))
		e.ConsumerRate, e.MeasuredRate, e.PerThread = g.ConsumerRate, g.MeasuredRate, g.PerThread
		e.Consumers, e.Threads, e.ConsumerClient, e.Assignor = g.Consumers, g.Threads, g.ConsumerClient, g.Assignor
		e.Assignment, e.Lag, e.Base = g.Assignment, g.Lag, g.Base
		e.Utilisation, e.LatencyP99Seconds, e.OutageSeconds, e.DrainSeconds = g.Utilisation, g.LatencyP99Seconds, g.OutageSeconds, g.DrainSeconds
		e.MaxConsumers, e.MaxThreads = g.MaxConsumers, g.MaxThreads
		e.Unordered, e.AllowSharing = unordered, g.Unordered && !unordered
		e.AllowReorder, e.AllowSalting = reorders && !unordered, salts && !reorders
		list = append(list, e)
	}
	return list, nil
}

// A GroupError says which of [Demand.Groups] an error is about. The [*finding.FieldError] within names a field of the Demand,
// which that group has replaced.
type GroupError struct {
	Name string
	Err  error
}

// Error returns "group NAME: cause".
func (e *GroupError) Error() string { return fmt.Sprintf("group %s: %v", e.Name, e.Err) }

// Unwrap returns the cause.
func (e *GroupError) Unwrap() error { return e.Err }

// A GroupPlan is what an advice has for one of several consumer groups; see [Advice.ConsumerGroups].
type GroupPlan struct {
	// Name is that of the [Group].
	Name string `json:"name"`

	// Demand, Need and Today are like those of an [Advice] for this group alone.
	Demand Demand    `json:"parameters"`
	Need   Need      `json:"need"`
	Today  *Baseline `json:"today,omitempty"`

	// Plan has the group's size and load on the partitions and the routing of the advice's first plan. It is nil if that plan is
	// infeasible. Only the deciding group is always simulated.
	Plan *Proposal `json:"plan,omitempty"`

	// Alone is the plan that the group would get if no other read the topic. It is nil if there would be none, and for the
	// deciding group.
	Alone *Size `json:"alone,omitempty"`
}

// ForGroup returns the advice for one of a.ConsumerGroups, whose methods such as [Advice.Apply] and [Advice.Experiment] then judge that
// group on the shared topic. The result has only the group's demand, its plan and its limits. It is nil for an unknown name, and
// if there is no feasible plan.
func (a *Advice) ForGroup(name string) *Advice {
	i := slices.IndexFunc(a.ConsumerGroups, func(g *GroupPlan) bool { return g.Name == name })
	if i < 0 || a.ConsumerGroups[i].Plan == nil {
		return nil
	}
	g := a.ConsumerGroups[i]
	own := &Advice{
		Demand: g.Demand, Need: g.Need, Today: g.Today, Plans: []*Proposal{g.Plan},
		Routing: a.Routing, Window: a.Window, AssumedKeys: a.AssumedKeys,
	}
	for _, l := range a.Limits {
		if l.Group == name {
			own.Limits = append(own.Limits, l)
		}
	}
	return own
}

// deployedGroups returns Demand.Groups for [Advice.Deployed].
func (a *Advice) deployedGroups() (groups []Group, _ error) {
	for _, g := range a.ConsumerGroups {
		d, err := cmp.Or(a.ForGroup(g.Name), new(Advice)).Deployed()
		if err != nil {
			return nil, &GroupError{g.Name, err}
		}
		groups = append(groups, d.AsGroup(g.Name))
	}
	return groups, nil
}
