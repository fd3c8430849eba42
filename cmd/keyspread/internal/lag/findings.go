package lag

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
)

// Findings about a group. All set Subject to its name, and have rates in records per second.
const (
	// SteadyLag means that the members with a backlog process records exactly as fast as they arrive.
	SteadyLag finding.Code = "steady-lag"
	// OtherTopics means that the measured members also read other topics.
	OtherTopics finding.Code = "other-topics"
	// ParallelPartitions means that the members seem to have threads, so that one partition may not be able to use
	// all their throughput. None exceeded the rate Value, but the plan has one with Limit.
	ParallelPartitions finding.Code = "parallel-partitions"
	// OnlyHotMember means that only the member with the hot key Name has shown its capacity, and that the plan moves
	// keys. It is a blocker if another member has reached the much higher rate Limit, where that one has Value.
	OnlyHotMember finding.Code = "only-hot-member"
	// RoughRate means that commits were so rare or irregular that the throughput can be wrong by over 10%.
	// Duration is a time to watch that would do better.
	RoughRate finding.Code = "rough-rate"
	// SlowerThanStated means that a consumer reached the rate Value, but the plan assumes Limit.
	SlowerThanStated finding.Code = "slower-than-stated"
	// BusierThanPlanned means that the topic received the rate Value, but the plan assumes a peak of Limit.
	BusierThanPlanned finding.Code = "busier-than-planned"
	// Unserved means that no number of consumers with the rate Value is enough for a plan that is for another group.
	Unserved finding.Code = "unserved-group"
)

// Doubts returns the findings about advice for this group. The advice has either the measured throughput or a stated one.
func (g *Group) Doubts(a *plan.Advice, measured bool) (list []finding.Finding) {
	d := a.Demand
	if d.By != placement.Records {
		return nil
	}
	if g.ArrivalRate > distinct*d.Rate && g.ArrivalRate*g.WatchedSeconds > 100 { // Fewer records could be chance.
		list = append(list, finding.Finding{Code: BusierThanPlanned, Subject: g.Name, Value: g.ArrivalRate, Limit: d.Rate})
	}
	if best := a.Plans[0]; measured && best.Feasible && g.PartitionRate > 0 && best.HottestRate > g.PartitionRate {
		list = append(list, finding.Finding{
			Code: ParallelPartitions, Subject: g.Name, Value: g.PartitionRate, Limit: best.HottestRate,
		})
	}
	if f, found := g.onlyHotMember(); measured && found && (f.Severity == finding.Blocker || movesKeys(a.Plans[0])) {
		list = append(list, f)
	}
	if measured {
		return append(list, g.Findings...)
	}
	if g.ConsumerRate > 0 && d.ConsumerRate > distinct*g.ConsumerRate {
		list = append(list, finding.Finding{
			Code: SlowerThanStated, Subject: g.Name, Value: g.ConsumerRate, Limit: d.ConsumerRate,
		})
	}
	return list
}

func movesKeys(p *plan.Proposal) bool {
	return p.Feasible && p.KeysMovedShare != nil && *p.KeysMovedShare > 0
}

// onlyHotMember finds a throughput that may describe a costly key, or one thread, and not a consumer.
func (g *Group) onlyHotMember() (f finding.Finding, found bool) {
	i := slices.IndexFunc(g.Causes, func(c Cause) bool { return c.Kind == HotKey })
	if i < 0 {
		return f, false
	}
	hot := g.Causes[i]
	f = finding.Finding{Code: OnlyHotMember, Subject: g.Name, Name: hot.Key, Value: hot.Member.Rate}
	alone := true
	for _, m := range g.Members {
		if m != hot.Member {
			alone = alone && !m.Busy
			f.Limit = max(f.Limit, m.Rate)
		}
	}
	if f.Limit > 1.5*f.Value {
		f.Severity = finding.Blocker
	}
	return f, alone || f.Severity == finding.Blocker
}
