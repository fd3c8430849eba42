package lag

import (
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
	// ParallelPartitions means that a member's partitions advance together, each at up to the rate Value.
	// Partitions is the number that the topic has.
	ParallelPartitions finding.Code = "parallel-partitions"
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
