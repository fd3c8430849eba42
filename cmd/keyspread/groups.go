package main

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
)

// groupOptions holds the flags that select the consumer groups of a live topic, and what was measured.
type groupOptions struct {
	group   string
	observe time.Duration

	groups   []*lag.Group // the active ones; the plan is for the first
	inactive []*lag.Group
}

func (o *groupOptions) groupFlags(r *runner) {
	bind(r, &o.group, nonEmpty, "group NAME", "consumer group of a live topic (default: all that read it)")
	bind(r, &o.observe, units.ParseDuration, "observe TIME", "time to watch the groups for; 0s skips it").def("30s")
}

// watchGroups measures the groups of a live topic, and completes the demand with the slowest. It leaves the throughput
// at 0 if that is neither stated nor measured, but there is a group to report on.
func (o *planOptions) watchGroups(r *runner) error {
	d := &o.demand
	stated := d.ConsumerRate > 0
	switch live := len(r.args) > 0 && isTopic(r.args[0]); {
	case !live && r.isSet("group", "observe"):
		return usagef("--group and --observe apply only to a topic, such as kafka://localhost:9092/orders; remove them")
	case !stated && (!live || o.observe == 0):
		return usagef(giveRate)
	case !stated && d.By == placement.Bytes:
		return usagef("groups are measured in records; give --rate in records, or add --consumer-rate in bytes")
	case !live:
		return nil
	}
	groups, err := o.watch(r, stated)
	if err != nil {
		return err
	}
	slices.SortStableFunc(groups, slowestFirst)
	for _, g := range groups {
		if g.Active() || o.groups == nil { // If none runs, that is the answer.
			o.groups = append(o.groups, g)
		} else {
			o.inactive = append(o.inactive, g)
		}
	}
	if o.groups == nil && !stated {
		return usagef("found no consumer group on %s that you may describe; %s", r.args[0], giveRate)
	}
	if o.groups == nil {
		return nil
	}
	slowest := o.groups[0]
	if newTopic := r.isSet("partitions") && d.Partitions == 0; !newTopic {
		d.Consumers = cmp.Or(d.Consumers, len(slowest.Members))
	}
	d.Assignor = cmp.Or(d.Assignor, slowest.Assignor)
	if !stated {
		d.ConsumerRate = units.Round(slowest.ConsumerRate, 3)
	}
	return nil
}

func (o *planOptions) watch(r *runner, lagOnly bool) (groups []*lag.Group, _ error) {
	address, topic, err := parseTopicURL(r.args[0])
	if err != nil {
		return nil, err
	}
	bar := r.progress("watching consumers", shareSteps)
	bar.note = nil // The time is known, and announced below.
	defer func() { bar.close() }()
	extended := false
	progress := func(elapsed, limit time.Duration) {
		if elapsed > o.observe+time.Second && !extended {
			extended = true
			bar.close()
			r.notef("some offsets move rarely or not at all; watching for up to %v in all", units.Duration(limit))
			bar = r.progress("watching consumers", shareSteps)
			bar.note = nil
		}
		if extended {
			bar.reach(elapsed.Seconds() / limit.Seconds())
			return
		}
		if elapsed > progressDelay && bar.terminal == nil && address != demoAddress {
			r.notef("watching the consumer groups for %v", units.Duration(o.observe))
		}
		bar.reach(min(1, elapsed.Seconds()/o.observe.Seconds()))
	}
	err = r.withCluster(address, func(c *kafka.Client) (err error) {
		groups, err = scan.Watch(r.ctx, c, topic, scan.WatchOptions{
			Group: o.group, Period: o.observe, LagOnly: lagOnly, Clock: r.kafka.clock, Progress: progress,
		})
		return err
	})
	return groups, err
}

// slowestFirst orders groups by their throughput. Those without one follow, the one that needs help most first.
func slowestFirst(a, b *lag.Group) int {
	backlog := func(g *lag.Group) int64 { return g.Lag * int64(oneIf(g.Behind())) }
	return cmp.Or(
		oneIf(b.Active())-oneIf(a.Active()),
		oneIf(a.ConsumerRate == 0)-oneIf(b.ConsumerRate == 0),
		cmp.Compare(a.ConsumerRate, b.ConsumerRate),
		oneIf(a.NoOffsets)-oneIf(b.NoOffsets),
		cmp.Compare(backlog(b), backlog(a)),
		len(b.Members)-len(a.Members),
		cmp.Compare(a.Lag, b.Lag)*oneIf(!a.Active()), // The group that stopped last is least likely to be abandoned.
	)
}

// plannedGroups returns the groups with the consumers that each needs under the first plan. It adds the doubts that
// their measurements raise to the advice.
func (o *planOptions) plannedGroups(r *runner, a *plan.Advice) (views.Groups, error) {
	result := o.measuredGroups(r)
	for i, g := range result.Active {
		g.Consumers = len(g.Members)
		switch {
		case !a.Plans[0].Feasible:
			g.Consumers = 0
		case i == 0:
			g.Consumers = a.Plans[0].Consumers
		case g.ConsumerRate > 0 && a.Demand.By == placement.Records:
			n, err := a.ConsumersFor(o.traffic, o.topic, g.ConsumerRate, g.Consumers)
			if err != nil {
				return result, err
			}
			g.Consumers = n
			if n == 0 {
				a.AddFindings(finding.Finding{Code: lag.Unserved, Subject: g.Name, Value: g.ConsumerRate})
			}
		}
	}
	if result.Active != nil {
		a.AddFindings(o.groups[0].Doubts(a, result.Measured)...)
	}
	return result, nil
}

// measuredGroups returns the groups for a view.
func (o *planOptions) measuredGroups(r *runner) views.Groups {
	result := views.Groups{Inactive: o.inactive, Measured: r.measuresThroughput()}
	for _, g := range o.groups {
		result.Active = append(result.Active, &views.Group{Group: g})
	}
	return result
}

// measuresThroughput reports whether nothing states how fast a consumer is.
func (r *runner) measuresThroughput() bool {
	return !r.isSet("consumer-rate", "processing-time", "base")
}

// decodeHotKeys gives the hot keys of the groups the same text as the keys of the input.
func (o *planOptions) decodeHotKeys() {
	for _, g := range o.groups {
		for i, c := range g.Causes {
			if c.Kind == lag.HotKey && o.input.Scan.KeyField == "" {
				g.Causes[i].Key = partition.KeyName(o.topic.Encoding.Text([]byte(c.Key.Reveal())))
			}
		}
	}
}
