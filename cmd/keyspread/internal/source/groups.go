package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
)

// Groups selects consumer groups, and says how long to watch them. Its methods collect their offsets from a cluster or
// from saved tables, and have package lag diagnose them. Every list of groups has the worst first.
type Groups struct {
	Group   string        // "" selects all
	Observe time.Duration // the shortest watch; 0 takes one reading
}

// OnCluster diagnoses the groups of a cluster, or of one topic. Meanwhile, preview gets their first figures.
func (o Groups) OnCluster(
	ctx context.Context, r *Reader, url string, preview func([]*lag.Group),
) (groups []*lag.Group, err error) {
	address, topic := SplitTopicURL(url)
	if HasCredentials(url) {
		_, _, err = ParseTopicURL(url)
		return nil, err
	}
	options := scan.WatchOptions{Topic: topic, ShareGroups: true}
	if o.Observe > 0 && address != DemoAddress { // The demo needs no real time.
		options.First = func(histories []*lag.History) { preview(diagnose(histories)) }
	}
	err = r.WithCluster(ctx, address, func(c *kafka.Client) error {
		histories, err := o.watch(ctx, r, c, options)
		groups = diagnose(histories)
		return err
	})
	if err == nil && groups == nil {
		err = fmt.Errorf("found no consumer group on %s that you may describe; name one with --group to see why", url)
	}
	return groups, err
}

// OnTopic diagnoses the groups of a topic for a plan. It also reports whether any Kafka Streams application reads the
// topic. With lagOnly, it does not wait for their throughput.
func (o Groups) OnTopic(
	ctx context.Context, r *Reader, address, topic string, lagOnly bool,
) (groups []*lag.Group, streams bool, err error) {
	err = r.WithCluster(ctx, address, func(c *kafka.Client) error {
		histories, err := o.watch(ctx, r, c, scan.WatchOptions{Topic: topic, LagOnly: lagOnly})
		groups = diagnose(histories)
		streams = slices.ContainsFunc(histories, func(h *lag.History) bool { return h.Streams })
		if err == nil && o.Group != "" && !streams { // Added partitions would also break another group's application.
			streams, err = scan.ReadByStreams(ctx, c, topic)
		}
		return err
	})
	return groups, streams, err
}

// watch completes the options, and shows a progress bar.
func (o Groups) watch(
	ctx context.Context, r *Reader, c *kafka.Client, options scan.WatchOptions,
) ([]*lag.History, error) {
	options.Group, options.Period, options.Clock = o.Group, o.Observe, r.Clock
	const label = "watching consumers"
	bar := r.Console.Timer(label)
	defer func() { bar.Close() }()
	var extended time.Duration
	options.Progress = func(elapsed, limit time.Duration) {
		switch {
		case options.Clock != nil: // The demo's time passes at once.
		case elapsed > o.Observe+time.Second && extended == 0:
			extended = limit
			bar.Close()
			r.Console.Notef("the evidence is not clear yet; watching for up to %v in all", units.Duration(limit))
			bar = r.Console.Timer(label)
		case elapsed > ui.BarDelay && !bar.Visible():
			r.Console.Notef("watching the consumer groups for %v", units.Duration(o.Observe))
		}
		bar.Reach(min(1, elapsed.Seconds()/cmp.Or(extended, o.Observe).Seconds()))
	}
	return scan.Watch(ctx, c, options)
}

// InTables diagnoses the consumer groups in one or two saved tables; see [input.Histories].
func (o Groups) InTables(ctx context.Context, r *Reader, paths []string, interval time.Duration) ([]*lag.Group, error) {
	if len(paths) == 2 && paths[0] == paths[1] {
		return nil, exit.Usagef("%s is given twice; give one table, or two that were saved at different times", paths[0])
	}
	var tables []*input.Input
	for _, path := range paths {
		if IsScenario(path) {
			return nil, exit.Usagef("%s has no consumer lag; %s", path, input.LagFix)
		}
		in, err := r.Load(ctx, path, input.Settings{}, input.NoTimes)
		if err != nil {
			return nil, input.WantLag(err)
		}
		tables = append(tables, in)
	}
	histories, err := input.Histories(tables, o.Group, interval)
	if err != nil {
		return nil, err
	}
	return diagnose(histories), nil
}

// diagnose returns the groups, the worst first.
func diagnose(histories []*lag.History) (groups []*lag.Group) {
	for _, h := range histories {
		groups = append(groups, h.Diagnose())
	}
	slices.SortStableFunc(groups, lag.WorstFirst)
	return groups
}

// GroupsView returns groups in the form that the views take.
func GroupsView(groups []*lag.Group) (list views.Groups) {
	for _, g := range groups {
		list.All = append(list.All, &views.Group{Group: g})
	}
	return list
}
