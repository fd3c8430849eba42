package steps

import (
	"slices"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

// Groups holds the diagnoses of consumer groups.
type Groups struct {
	All      []*Group `json:"groups,omitempty"` // the worst first
	Measured bool     `json:"-"`                // a plan's throughput was not stated by the user
}

// A Group is a diagnosed group, with its part of a plan if there is one.
type Group struct {
	*lag.Group
	Planned bool `json:"planned,omitempty"` // the plan is for this group
	// Readers is the number of members that read the plan's topic today, and Consumers the number under the first
	// plan. Consumers is 0 if that plan is infeasible, or does not serve the group.
	Readers   int `json:"-"`
	Consumers int `json:"consumers,omitempty"`
}

// Planned returns the group that the plan is for, or nil if that is none of the live groups.
func (groups Groups) Planned() *Group {
	if i := slices.IndexFunc(groups.All, func(g *Group) bool { return g.Planned }); i >= 0 {
		return groups.All[i]
	}
	return nil
}

// Others returns the running groups that the plan is not for.
func (groups Groups) Others() []*Group {
	return slices.DeleteFunc(slices.Clone(groups.All), func(g *Group) bool { return g.Planned || g.Readers == 0 })
}

// NeedsRepair reports whether a running group has a fault that no plan cures.
func (g *Group) NeedsRepair() bool {
	return g.Readers > 0 && slices.ContainsFunc(g.Causes, func(c lag.Cause) bool {
		return c.Kind.IsFault() && c.Kind != lag.NoMembers // Those partitions belong to another topic.
	})
}

// NeedsRepair reports whether any of the groups needs a repair.
func (groups Groups) NeedsRepair() bool { return slices.ContainsFunc(groups.All, (*Group).NeedsRepair) }

// drainSeconds returns the time in which the groups that the plan is not for would clear their lag without new records. It
// returns false if that is unknown for any group.
func (groups Groups) drainSeconds() (longest float64, known bool) {
	for _, g := range groups.All {
		if g.Readers > 0 && g.LagIsPartial || g.NeedsRepair() {
			return 0, false
		}
		for _, m := range g.Members {
			if !g.Planned && m.Busy && m.Rate > 0 {
				longest = max(longest, float64(m.Lag)/m.Rate)
			}
		}
	}
	return longest, true
}
