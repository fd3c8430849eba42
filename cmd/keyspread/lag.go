package main

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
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

func (r *runner) groupFlags(o *source.Groups, groupUsage string) {
	bind(r, &o.Group, nonEmpty, "group NAME", groupUsage)
	bind(r, &o.Observe, units.ParseDuration, "observe TIME", "shortest time to watch live groups; 0s skips it").def("30s")
}

func defineLag(r *runner) action {
	var o source.Groups
	var interval time.Duration
	r.groupFlags(&o, "consumer group (default: all)")
	bind(r, &interval, positiveDuration, "interval TIME", "time between two saved tables, which gives rates and times")
	r.connectionFlags()
	r.outputFlags()
	r.redactFlags()
	return func() (_ *reports.Document, err error) {
		report := &views.LagReport{Verbose: r.out.Verbose || r.out.Format != reports.Text}
		var found []*lag.Group
		switch live := slices.ContainsFunc(r.args, source.IsTopic); {
		case live && len(r.args) > 1:
			err = exit.Usagef("a cluster takes no second argument; to select a group, write --group %s", words.ShellQuote(r.args[1]))
		case !live && hostAndPort.MatchString(r.args[0]) && !source.IsFile(r.args[0]):
			err = exit.Usagef("%s is not a file; for a cluster, write %s%[1]s", r.args[0], source.TopicScheme)
		case r.isSet("interval") && len(r.args) == 1:
			err = exit.Usagef("--interval is the time between two saved tables; give a second file, or remove it")
		case live:
			address, _ := source.SplitTopicURL(r.args[0])
			report.Cluster = source.TopicScheme + address
			report.Flags = r.commandLine().Only("group", "command-config")
			found, err = o.OnCluster(r.ctx, &r.source, r.args[0], func(first []*lag.Group) {
				// The watch matters more than its preview, so a failed write is left to the final output.
				_ = reports.Encode(r.console.Stderr, reports.Text, show(r, views.FirstFigures, source.GroupsView(first)))
				fmt.Fprintln(r.console.Stderr)
			})
		case r.isSet("observe"):
			err = exit.Usagef("--observe applies only to a live group; for the time between two tables, use --interval")
		default:
			found, err = o.InTables(r.ctx, &r.source, r.args, interval)
		}
		if err != nil {
			return nil, err
		}
		report.Groups = source.GroupsView(found)
		return show(r, views.Lag, report), nil
	}
}
