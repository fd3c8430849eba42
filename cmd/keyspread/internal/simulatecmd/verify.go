package simulatecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// Live is a request that may write to a broker.
type Live struct {
	study.Study
	Address string // of the brokers, as HOST:PORT,...
	DryRun  bool

	// HandlesInterrupt is set before the first write. From then on, the program must wait for Run after a signal, so that
	// Run can report what was written and delete its temporary topics.
	HandlesInterrupt *atomic.Bool
}

// A Verification says which scenario or saved plan to run with real clients. Without an Address, the broker is kfake.
type Verification struct{ Live }

// Run simulates each strategy, and then measures it. The report of a dry run has no measurements.
func (o *Verification) Run(ctx context.Context) (*verify.Report, error) {
	loaded, s, err := o.Study.Scenario(ctx)
	if err != nil {
		return nil, err
	}
	o.Findings = s.Findings
	simulator := scenario.Runner(o.Reader.Options().Files.Memory)
	study.Announce(o.Reader.Console, simulator.Estimate(scenario.Experiments(loaded.Cases())...))
	report, err := verify.Prepare(ctx, loaded, simulator)
	if err != nil {
		return nil, err
	}
	report.Broker = o.Address
	if o.DryRun {
		return report, nil
	}
	if err := o.measure(ctx, report); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(report.Comparisons, func(c *verify.Comparison) bool { return c.Measured != nil }) {
		first := report.Comparisons[0]
		return nil, exit.Usagef("cannot measure %s: %s", first.Label, first.Skipped)
	}
	return report, nil
}

func (o *Verification) measure(ctx context.Context, report *verify.Report) (err error) {
	var cluster *verify.Cluster
	if report.Broker != "" {
		if cluster, err = o.cluster(); err != nil {
			return err
		}
	}
	for _, c := range report.Comparisons {
		if c.Skipped == "" {
			o.Reader.Console.Notef("%s: will write %s to the temporary topic %s on %s, for about %s", c.Label,
				describeWorkload(c.Workload), c.Topic, cmp.Or(report.Broker, "kfake"),
				units.FormatSeconds(c.ExpectedSeconds))
		}
	}
	o.HandlesInterrupt.Store(true)
	for _, c := range report.Comparisons {
		bar := o.Reader.Console.Timer(c.Label) // An estimate would include the time in which the group forms.
		err := c.Measure(ctx, cluster, bar.Reach)
		bar.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (o *Live) cluster() (*verify.Cluster, error) {
	config, err := o.Reader.KafkaConfig()
	return &verify.Cluster{Config: config, Address: o.Address, Timeout: o.Reader.Options().Topics.Connection.Timeout}, err
}

func describeWorkload(w *verify.Workload) string {
	return fmt.Sprintf("%s (%s, %s)", units.Plural(w.Records, "record"), units.FormatBytes(float64(w.Bytes)),
		units.Plural(w.Partitions, "partition"))
}
