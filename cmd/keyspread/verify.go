package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulation"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

var verifyCommand = command{
	name:    "verify",
	args:    "SCENARIO",
	summary: "Run a scenario with real clients, and compare the result with the simulation",
	help: scenarioHelp + `
verify runs in real time. It creates a temporary topic and group for each strategy, and deletes them
afterwards, also on Ctrl-C. Without -b it uses kfake, which is not a real broker.
See "keyspread guide kafka-model".

Examples:
  keyspread verify bot-among-users -b localhost:9092 --dry-run
  keyspread verify quiet-baseline -s key-hash --set workload.duration=3s -o lag.png`,
	define: defineVerify,
}

func defineVerify(r *runner) action {
	var o simulation.Request
	var address string
	var dryRun bool
	bind(r, &address, nonEmpty, "bootstrap-server,b ADDRESS", "brokers as HOST:PORT,... (default: in-process kfake)")
	r.boolFlag(&dryRun, "dry-run", "show what would be written, without connecting")
	bind(r, &o.Strategies, listOf(nonEmpty), "strategy,s NAME,...|all",
		"strategies to run in turn (default: those in the scenario)")
	bind(r, &o.Partitions, partitionCounts, "partitions,p N,...", "override the partition counts")
	r.overrideFlags(&o.Options)
	r.inputFlags()
	r.outputFlags()
	r.chartFlags()
	return func() (*reports.Document, error) {
		if err := r.out.CheckPath(); err != nil {
			return nil, err
		}
		o.Source = &r.source
		o.Path = r.args[0]
		loaded, err := o.Load(r.ctx)
		if err != nil {
			return nil, err
		}
		simulator := scenario.Runner(r.source.Files.Memory)
		simulation.Announce(r.console, simulator.Estimate(scenario.Experiments(loaded[0].Cases())...))
		report, err := verify.Prepare(r.ctx, loaded[0], simulator)
		if err != nil {
			return nil, err
		}
		report.Broker = address
		if dryRun {
			return show(r, views.VerifyPlan, report), nil
		}
		if err := measure(r, report); err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(report.Comparisons, func(c *verify.Comparison) bool { return c.Measured != nil }) {
			first := report.Comparisons[0]
			return nil, exit.Usagef("cannot measure %s: %s", first.Label, first.Skipped)
		}
		return show(r, views.Verify, report), nil
	}
}

func measure(r *runner, report *verify.Report) (err error) {
	var cluster *verify.Cluster
	if report.Broker != "" {
		if cluster, err = r.cluster(report.Broker); err != nil {
			return err
		}
	}
	for _, c := range report.Comparisons {
		if c.Skipped == "" {
			r.console.Notef("%s: will write %s to the temporary topic %s on %s, for about %s", c.Label,
				describeWorkload(c.Workload), c.Topic, cmp.Or(report.Broker, "kfake"),
				units.FormatSeconds(c.ExpectedSeconds))
		}
	}
	handlesInterrupt.Store(true)
	for _, c := range report.Comparisons {
		bar := r.console.Timer(c.Label) // An estimate would include the time in which the group forms.
		err := c.Measure(r.ctx, cluster, bar.Reach)
		bar.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *runner) cluster(address string) (*verify.Cluster, error) {
	config, err := r.source.KafkaConfig()
	return &verify.Cluster{Config: config, Address: address, Timeout: r.source.Connection.Timeout}, err
}

func describeWorkload(w *verify.Workload) string {
	return fmt.Sprintf("%s (%s, %s)", units.Plural(w.Records, "record"), units.FormatBytes(float64(w.Bytes)),
		units.Plural(w.Partitions, "partition"))
}
