package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/console"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

var lagCommand = command{
	name:    "lag",
	args:    "SOURCE [LATER]",
	summary: "Show how far a consumer group is behind, and why",
	help: `SOURCE is kafka://HOST:PORT for all groups, or kafka://HOST:PORT/TOPIC for those that read a topic.
lag joins no group. It needs the Describe ACL, and Read to name a key. See "keyspread guide lag".

SOURCE can also be the saved output of kafka-consumer-groups.sh --describe or rpk group describe, or
Prometheus metrics. LATER is a second such file. Exit code 0 means that every group keeps up.

Examples:
  keyspread lag kafka://demo --group billing || echo "billing needs attention"`,
	define: defineLag,
}

var hostAndPort = regexp.MustCompile(`^[\w.-]+:\d+$`)

// groupOptions holds the flags that select consumer groups, and say how long to watch them.
type groupOptions struct {
	group   string
	observe time.Duration
}

func (o *groupOptions) groupFlags(r *runner, groupUsage string) {
	bind(r, &o.group, nonEmpty, "group NAME", groupUsage)
	bind(r, &o.observe, units.ParseDuration, "observe TIME", "shortest time to watch live groups; 0s skips it").def("30s")
}

func defineLag(r *runner) action {
	var o groupOptions
	var interval time.Duration
	o.groupFlags(r, "consumer group (default: all)")
	bind(r, &interval, positiveDuration, "interval TIME", "time between two saved tables, which gives rates and times")
	r.connectionFlags()
	r.outputFlags()
	r.redactFlags()
	return func() (_ *reports.Document, err error) {
		report := &views.LagReport{Verbose: r.out.Verbose || r.out.Format != reports.Text}
		var histories []*lag.History
		switch live := slices.ContainsFunc(r.args, source.IsTopic); {
		case live && len(r.args) > 1:
			err = exit.Usagef("a cluster takes no second argument; to select a group, write --group %s", input.ShellQuote(r.args[1]))
		case !live && hostAndPort.MatchString(r.args[0]) && !source.IsFile(r.args[0]):
			err = exit.Usagef("%s is not a file; for a cluster, write %s%[1]s", r.args[0], source.TopicScheme)
		case r.isSet("interval") && len(r.args) == 1:
			err = exit.Usagef("--interval is the time between two saved tables; give a second file, or remove it")
		case live:
			histories, err = o.watchCluster(r, report)
		case r.isSet("observe"):
			err = exit.Usagef("--observe applies only to a live group; for the time between two tables, use --interval")
		default:
			histories, err = r.savedHistories(r.args, o.group, interval)
		}
		if err != nil {
			return nil, err
		}
		report.Groups = groupViews(diagnose(histories))
		return show(r, views.Lag, report), nil
	}
}

// savedHistories reads the consumer groups in one or two saved tables; see [input.Histories].
func (r *runner) savedHistories(paths []string, group string, interval time.Duration) ([]*lag.History, error) {
	if len(paths) == 2 && paths[0] == paths[1] {
		return nil, exit.Usagef("%s is given twice; give one table, or two that were saved at different times", paths[0])
	}
	var tables []*input.Input
	for _, path := range paths {
		if source.IsScenario(path) {
			return nil, exit.Usagef("%s has no consumer lag; %s", path, input.LagFix)
		}
		in, err := r.source.Load(r.ctx, path, input.Settings{}, input.NoTimes)
		if err != nil {
			return nil, input.WantLag(err)
		}
		tables = append(tables, in)
	}
	return input.Histories(tables, group, interval)
}

// watchCluster watches the groups that the argument selects, and shows their first figures meanwhile.
func (o *groupOptions) watchCluster(r *runner, report *views.LagReport) (histories []*lag.History, err error) {
	address, topic := source.SplitTopicURL(r.args[0])
	if source.HasCredentials(r.args[0]) {
		_, _, err = source.ParseTopicURL(r.args[0])
		return nil, err
	}
	report.Cluster = source.TopicScheme + address
	for _, flag := range []string{"group", "command-config"} {
		if r.isSet(flag) {
			report.Flags += fmt.Sprintf(" --%s %s", flag, input.ShellQuote(r.cli.String(flag)))
		}
	}
	options := scan.WatchOptions{Topic: topic, ShareGroups: true}
	if o.observe > 0 && address != source.DemoAddress { // The demo needs no real time.
		options.First = func(histories []*lag.History) {
			// The watch matters more than its preview, so a failed write is left to the final output.
			_ = reports.Encode(r.console.Stderr, reports.Text, show(r, views.FirstFigures, groupViews(diagnose(histories))))
			fmt.Fprintln(r.console.Stderr)
		}
	}
	err = r.source.WithCluster(r.ctx, address, func(c *kafka.Client) (err error) {
		histories, err = o.watch(r, c, options)
		return err
	})
	if err == nil && histories == nil {
		err = fmt.Errorf("found no consumer group on %s that you may describe; name one with --group to see why", r.args[0])
	}
	return histories, err
}

// watch completes the options from the flags, and shows a progress bar.
func (o *groupOptions) watch(r *runner, c *kafka.Client, options scan.WatchOptions) ([]*lag.History, error) {
	options.Group, options.Period, options.Clock = o.group, o.observe, r.source.Clock
	const label = "watching consumers"
	bar := r.console.Timer(label)
	defer func() { bar.Close() }()
	var extended time.Duration
	options.Progress = func(elapsed, limit time.Duration) {
		switch {
		case options.Clock != nil: // The demo's time passes at once.
		case elapsed > o.observe+time.Second && extended == 0:
			extended = limit
			bar.Close()
			r.console.Notef("the evidence is not clear yet; watching for up to %v in all", units.Duration(limit))
			bar = r.console.Timer(label)
		case elapsed > console.BarDelay && !bar.Visible():
			r.console.Notef("watching the consumer groups for %v", units.Duration(o.observe))
		}
		bar.Reach(min(1, elapsed.Seconds()/cmp.Or(extended, o.observe).Seconds()))
	}
	return scan.Watch(r.ctx, c, options)
}

// diagnose returns the groups, the worst first.
func diagnose(histories []*lag.History) (groups []*lag.Group) {
	for _, h := range histories {
		groups = append(groups, h.Diagnose())
	}
	slices.SortStableFunc(groups, lag.WorstFirst)
	return groups
}

func groupViews(groups []*lag.Group) (list views.Groups) {
	for _, g := range groups {
		list.All = append(list.All, &views.Group{Group: g})
	}
	return list
}
