package lag

import (
	"slices"
	"time"
)

// A membership is how the members of a group changed during a history.
type membership struct {
	// calm has the samples since the last rebalance or offset reset. Rates are measured only in those, because a
	// member that has just received a partition may repeat work that another did not commit.
	calm []Sample
	// members are those of the latest sample that has an assignment. During a rebalance, the broker shows none.
	members []Assignment

	// unsettled means that the last change was less than a period ago. So few samples would show nothing, so calm then
	// has them all, and yields facts but no verdict.
	unsettled bool

	rebalances  int
	rebalancing time.Duration // in all
	// departures counts the members that had joined during the history, and left work behind. Those that leave together
	// count once.
	departures int
	runs       int // of a job: its members joined, processed what was waiting, and left
}

func (h *History) membership() membership {
	m := membership{calm: h.Samples, members: h.first().Members}
	newcomers := map[string]bool{}
	var disturbed, departed time.Time
	var empty *Sample // the latest without members
	for i := 1; i < len(h.Samples); i++ {
		before, s := &h.Samples[i-1], &h.Samples[i]
		changed := !sameMembers(before.Members, s.Members)
		if len(before.Members) == 0 {
			empty = before
		}
		switch left := changed && newcomerLeft(before, s, newcomers); {
		case left && empty != nil && !h.pending(h.everyPartition(), empty, s):
			m.runs++
		case left && (departed.IsZero() || s.Time.Sub(departed) > CommitInterval):
			m.departures++
			departed = s.Time
		}
		if s.Rebalancing {
			m.rebalancing += s.Time.Sub(before.Time)
		} else {
			m.members = s.Members
		}
		if changed || s.Rebalancing {
			// The rounds of one rebalance follow each other within a heartbeat, which is at most a commit interval.
			if disturbed.IsZero() || s.Time.Sub(disturbed) > CommitInterval {
				m.rebalances++
			}
			disturbed = s.Time
		}
		// Two tables are all that there is, so they are compared even across a rebalance.
		if !h.Saved && (changed || s.Rebalancing || wentBack(before, s)) {
			m.calm = h.Samples[i:]
		}
	}
	m.unsettled = len(m.calm) < len(h.Samples) && h.since(&m.calm[0]) < h.Period
	if m.unsettled {
		m.calm = h.Samples
	}
	return m
}

func sameMembers(a, b []Assignment) bool {
	if len(a) > 0 && len(a) == len(b) && &a[0] == &b[0] { // The samples of a stable group share one list.
		return true
	}
	return slices.EqualFunc(a, b, func(a, b Assignment) bool { return a.ID == b.ID && slices.Equal(a.Partitions, b.Partitions) })
}

// newcomerLeft reports whether a newcomer left between two samples, and adds those that joined.
func newcomerLeft(before, after *Sample, newcomers map[string]bool) (left bool) {
	left = slices.ContainsFunc(before.Members, func(a Assignment) bool { return newcomers[a.ID] && !after.has(a.ID) })
	for _, a := range after.Members {
		if !before.has(a.ID) {
			newcomers[a.ID] = true
		}
	}
	return left
}

func (s *Sample) has(id string) bool {
	return slices.ContainsFunc(s.Members, func(a Assignment) bool { return a.ID == id })
}

// wentBack reports whether a committed offset was reset.
func wentBack(before, after *Sample) bool {
	for p, offset := range after.Committed {
		if offset < before.Committed[p] {
			return true
		}
	}
	return false
}
