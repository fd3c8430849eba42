package main

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// liveGroups are the consumer groups of the topic that a plan reads.
type liveGroups struct {
	liveTopic string
	groups    []*lag.Group // the worst first
	planned   *lag.Group   // the one that the plan is for; nil without groups
}

// watchGroups diagnoses the groups of a live topic, and completes the demand with the slowest. It leaves the throughput
// at 0 if that is neither stated nor measured, but there is a group to report on.
func (o *planOptions) watchGroups(r *runner) error {
	d := &o.demand
	stated := d.ConsumerRate > 0
	switch live := len(r.args) > 0 && source.IsTopic(r.args[0]); {
	case !live && r.isSet("group", "observe"):
		return exit.Usagef("--group and --observe apply only to a topic, such as kafka://localhost:9092/orders; remove them")
	case !stated && (!live || o.observe == 0):
		return exit.Usagef(giveRate)
	case !stated && d.By == placement.Bytes:
		return exit.Usagef("groups are measured in records; give --rate in records, or add --consumer-rate in bytes")
	case !live:
		return nil
	}
	streams, err := o.diagnoseGroups(r, stated)
	switch {
	case err != nil:
		return err
	case o.groups == nil && !stated:
		return exit.Usagef("found no consumer group on %s that you may describe; %s", r.args[0], giveRate)
	case o.groups == nil:
		return nil
	}
	o.planned = slices.MinFunc(o.groups, o.slowestFirst)
	if newTopic := r.isSet("partitions") && d.Partitions == 0; !newTopic {
		d.Consumers = cmp.Or(d.Consumers, o.planned.Readers(o.liveTopic))
	}
	d.Assignor = cmp.Or(d.Assignor, o.planned.Assignor)
	if !stated {
		d.ConsumerRate = units.Round(o.planned.Capacity(o.liveTopic), 3)
		d.MeasuredRate = true
	}
	// An application with state does not start again after partitions have been added, whichever group the plan is for.
	inherit(r, &d.Joined, d.Joined || streams, "joined")
	if o.planned.Streams && !r.isSet("consumer-client") {
		d.ConsumerClient = partition.KafkaStreams.Name
	}
	return nil
}

// diagnoseGroups fills in the groups. It also reports whether any Kafka Streams application reads the topic.
func (o *planOptions) diagnoseGroups(r *runner, lagOnly bool) (streams bool, err error) {
	address, topic, err := source.ParseTopicURL(r.args[0])
	if err != nil {
		return false, err
	}
	o.liveTopic = topic
	err = r.source.WithCluster(r.ctx, address, func(c *kafka.Client) error {
		histories, err := o.watch(r, c, scan.WatchOptions{Topic: topic, LagOnly: lagOnly})
		o.groups = diagnose(histories)
		if o.group != "" && err == nil {
			// A user with rights for only one group can still plan for it, so a failure here is no error.
			others, _ := scan.Watch(r.ctx, c, scan.WatchOptions{Topic: topic, Clock: r.source.Clock})
			histories = append(histories, others...)
		}
		streams = slices.ContainsFunc(histories, func(h *lag.History) bool { return h.Streams })
		return err
	})
	return streams, err
}

// slowestFirst orders the running groups by their capacity. Those without one follow, and then the stopped ones.
func (l *liveGroups) slowestFirst(a, b *lag.Group) int {
	return cmp.Or(
		oneIf(a.Readers(l.liveTopic) == 0)-oneIf(b.Readers(l.liveTopic) == 0),
		oneIf(a.Capacity(l.liveTopic) == 0)-oneIf(b.Capacity(l.liveTopic) == 0),
		cmp.Compare(a.Capacity(l.liveTopic), b.Capacity(l.liveTopic)),
		oneIf(b.HasOffsets())-oneIf(a.HasOffsets()), // A console consumer has none.
		lag.WorstFirst(a, b),
	)
}

// plannedGroups returns the groups with the consumers that each needs under the first plan. It adds the doubts that
// their measurements raise to the advice.
func (o *planOptions) plannedGroups(r *runner, a *plan.Advice) (views.Groups, error) {
	result := o.measuredGroups(r)
	for _, g := range result.All {
		g.Consumers = g.Readers
		switch capacity := g.Capacity(o.liveTopic); {
		case !a.Plans[0].Feasible:
			g.Consumers = 0
		case g.Planned:
			g.Consumers = a.Plans[0].Consumers
		case capacity > 0 && a.Demand.By == placement.Records:
			n, err := a.ConsumersFor(o.traffic, o.topic, capacity, g.Readers)
			if err != nil {
				return result, err
			}
			g.Consumers = n
			if n == 0 {
				a.AddFindings(finding.Finding{Code: lag.Unserved, Subject: g.Name, Value: capacity})
			}
		}
	}
	if o.planned != nil {
		a.AddFindings(o.planned.Doubts(a, o.liveTopic, result.Measured)...)
	}
	return result, nil
}

// measuredGroups returns the groups for a view.
func (o *planOptions) measuredGroups(r *runner) views.Groups {
	result := groupViews(o.groups)
	result.Measured = r.measuresThroughput()
	for _, g := range result.All {
		g.Planned = g.Group == o.planned
		g.Readers = g.Group.Readers(o.liveTopic)
	}
	return result
}

// noPlan shows the diagnosis instead of a plan. The demand is set if only the keys are missing.
func (o *planOptions) noPlan(r *runner, unkeyed *plan.Demand) *reports.Document {
	report := views.LagReport{Groups: o.measuredGroups(r), Verbose: r.out.Verbose}
	return show(r, views.NoPlan, &views.Unplanned{Topic: o.liveTopic, LagReport: report, Unkeyed: unkeyed})
}

// measuresThroughput reports whether nothing states how fast a consumer is.
func (r *runner) measuresThroughput() bool {
	return !r.isSet("consumer-rate", "processing-time", "base")
}

// decodeHotKeys gives the keys in the causes the same text as the keys of the input.
func (o *planOptions) decodeHotKeys() {
	for _, g := range o.groups {
		for i, c := range g.Causes {
			if !c.Key.IsZero() && o.input.Scan.KeyField == "" {
				g.Causes[i].Key = partition.KeyName(o.topic.Encoding.Text([]byte(c.Key.Reveal())))
			}
		}
	}
}
