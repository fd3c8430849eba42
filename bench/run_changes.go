package bench

import "github.com/keyspread/keyspread/bench/sim"

// A ChangeCost is what a change during the run costs. Old records are those that were
// sent before and are not done by then.
type ChangeCost struct {
	AtSeconds  float64  `json:"atSeconds"`
	Partitions int      `json:"partitions,omitempty"` // from then on; 0: as before
	Members    int      `json:"members,omitempty"`
	Assignor   Assignor `json:"assignor,omitempty"`

	Backlog        int64   `json:"backlog"`        // old records
	BacklogSeconds float64 `json:"backlogSeconds"` // until they are all done; for so long a new topic is read beside the old one
	Reordered      int     `json:"reordered"`      // old records that a later one of their key overtook; without a change some would be, too, where the strategy splits keys
	Held           int     `json:"held"`           // later records that had to wait for old ones, for the sake of order
	PauseSeconds   float64 `json:"pauseSeconds"`   // for so long producers sent nothing, or records of a key waited for its old ones
}

// setChangeCosts fills in what the changes of the scenario cost.
func (c *trial) setChangeCosts(r *Result) {
	for i, m := range c.migrations {
		change := c.scenario.Changes[i]
		cost := ChangeCost{
			AtSeconds: seconds(m.At()), Partitions: change.Partitions, Members: change.Members, Assignor: change.Assignor,
			Backlog: m.Backlog(), BacklogSeconds: seconds(m.Gone() - m.At()), Reordered: int(m.Overtaken()),
		}
		switch migration := c.spec.Migration.Mode(); {
		case change.Partitions == 0: // nobody waits
		case migration == sim.DrainFirst:
			cost.Held, cost.PauseSeconds = int(m.During()), cost.BacklogSeconds
		case migration == sim.NewTopic:
			held, longest := m.Behind()
			cost.Held, cost.PauseSeconds = int(held), seconds(longest)
		}
		r.Changes = append(r.Changes, cost)
		r.ChangeBacklogSeconds, r.ChangeReordered = maxOptional(r.ChangeBacklogSeconds, cost.BacklogSeconds), maxOptional(r.ChangeReordered, cost.Reordered)
		r.ChangeHeld, r.ChangePauseSeconds = maxOptional(r.ChangeHeld, cost.Held), maxOptional(r.ChangePauseSeconds, cost.PauseSeconds)
	}
}

// maxOptional returns the larger figure; nil is none.
func maxOptional[T int | float64](a *T, b T) *T {
	if a != nil {
		b = max(*a, b)
	}
	return &b
}
