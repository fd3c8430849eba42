package plancmd

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/wording"
)

// watchGroups diagnoses the groups of a live topic, and completes the demand with the slowest. It leaves the throughput
// at 0 if that is neither stated nor measured, but there is a group to report on.
func (o *Draft) watchGroups(ctx context.Context) error {
	d := &o.Demand
	stated := d.ConsumerRate > 0
	switch live := input.IsTopic(o.Path); {
	case !live && o.Stated.Watch:
		return exit.Usagef("--group and --observe apply only to a topic, such as kafka://localhost:9092/orders; remove them")
	case !stated && (!live || o.Watch.Observe == 0):
		return exit.Usagef(demand.GiveRate)
	case !stated && d.By == placement.Bytes:
		return exit.Usagef("groups are measured in records; give --rate in records, or add --consumer-rate in bytes")
	case !live:
		return nil
	}
	address, topic, err := input.ParseTopicURL(o.Path)
	if err != nil {
		return err
	}
	found, streams, err := o.diagnoseGroups(ctx, address, topic, stated)
	o.liveTopic = topic
	o.groups = found
	switch {
	case err != nil:
		return err
	case o.groups == nil && !stated:
		return exit.Usagef("found no consumer group on %s that you may describe; %s", o.Path, demand.GiveRate)
	case o.groups == nil:
		return nil
	}
	slowest := slices.MinFunc(o.groups, o.slowestFirst)
	if slowest.Share && !o.plansShareGroup() {
		return nil
	}
	o.planned = slowest
	if newTopic := o.Stated.Partitions && d.Partitions == 0; !newTopic {
		d.Consumers = cmp.Or(d.Consumers, o.planned.Readers(o.liveTopic))
		d.Lag = lagOn(o.planned, o.liveTopic)
	}
	d.Assignor = cmp.Or(d.Assignor, o.planned.Assignor)
	if !stated {
		d.ConsumerRate = units.Round(o.planned.Capacity(o.liveTopic), 3)
		d.MeasuredRate = true
	}
	// An application with state does not start again after partitions have been added, whichever group the plan is for.
	if streams && !o.Stated.Joined {
		d.Joined = true
	}
	if o.planned.Streams && !o.Stated.ConsumerClient {
		d.ConsumerClient = clientlib.KafkaStreams.Name
	}
	if o.Stated.ConsumerClient {
		o.planned.Clients = []string{wording.Library(d.ConsumerClient).Name}
	}
	return nil
}

// plansShareGroup reports whether today's group is a share group. Only a deployed plan can describe such a group to the
// planner, because a watch shows nothing but its lag.
func (o *Draft) plansShareGroup() bool {
	return o.Demand.Base != nil && o.Demand.Base.Remedy == plan.ShareGroup
}

// diagnoseGroups diagnoses the groups of a topic, and sets shareGroups. It also reports whether any Kafka Streams
// application reads the topic. With lagOnly, it does not wait for their throughput.
func (o *Draft) diagnoseGroups(
	ctx context.Context, address, topic string, lagOnly bool,
) (groups []*lag.Group, streams bool, err error) {
	err = o.Source.WithCluster(ctx, address, func(c input.Cluster) error {
		options := scan.WatchOptions{Topic: topic, LagOnly: lagOnly, ShareGroups: o.Watch.Group == "" || o.plansShareGroup()}
		histories, err := o.Watch.Collect(ctx, o.Source, c, options)
		groups = lag.Diagnose(histories)
		isStreams := func(h *lag.History) bool { return h.Streams }
		streams = slices.ContainsFunc(histories, isStreams)
		if err == nil && o.Watch.Group != "" { // Added partitions also affect the groups that are not selected.
			histories, err = scan.AllGroups(ctx, c.Client, topic)
			streams = streams || slices.ContainsFunc(histories, isStreams)
		}
		for _, h := range histories {
			if h.Share {
				o.shareGroups = append(o.shareGroups, h.Name)
			}
		}
		return err
	})
	return groups, streams, err
}

// lagOn returns the lag of a group by partition, or nil unless all of it is known.
func lagOn(g *lag.Group, topic string) *plan.Lag {
	if g.LagIsPartial || !g.HasOffsets() {
		return nil
	}
	byPartition := map[int]int64{}
	for _, p := range g.Partitions {
		if p.Topic == topic {
			byPartition[p.Partition] = p.Lag
		}
	}
	return &plan.Lag{Records: byPartition}
}

// slowestFirst orders the running groups by their capacity. Those without one follow, and then the stopped ones.
// Groups of another type than the plan's come last.
func (o *Draft) slowestFirst(a, b *lag.Group) int {
	return cmp.Or(
		falseFirst(a.Share != o.plansShareGroup(), b.Share != o.plansShareGroup()),
		falseFirst(a.Readers(o.liveTopic) == 0, b.Readers(o.liveTopic) == 0),
		falseFirst(a.Capacity(o.liveTopic) == 0, b.Capacity(o.liveTopic) == 0),
		cmp.Compare(a.Capacity(o.liveTopic), b.Capacity(o.liveTopic)),
		falseFirst(b.HasOffsets(), a.HasOffsets()), // A console consumer has none.
		lag.WorstFirst(a, b),
	)
}

// decodeHotKeys gives the keys in the causes the same text as the keys of the input.
func (o *Draft) decodeHotKeys() {
	for _, g := range o.groups {
		for i, c := range g.Causes {
			if !c.Key.IsZero() && o.input.Scan.KeyField == "" {
				g.Causes[i].Key = partition.KeyName(o.topic.Encoding.Text([]byte(c.Key.Reveal())))
			}
		}
	}
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
