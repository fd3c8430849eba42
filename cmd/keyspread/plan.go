package main

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/plancmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/reports/document"
)

var planCommand = command{
	name:    "plan",
	args:    "[INPUT]",
	alias:   "review",
	summary: "Recommend partitions and consumers, or the cheapest fix for an overloaded topic",
	help: `Give the topic's peak rate and what one consumer can process. For an existing topic, add -p. plan
compares options such as more consumers, threads, more partitions, salting and isolation.

` + inputHelp + `
Without INPUT, plan assumes that there is no hot key.

-o FILE.html writes a page for a design review, and -o FILE.json saves the plan for check, --base
and keyspread's partitioners. The exit code is 3 if no option meets the target and the limits.

Examples:
  keyspread plan --rate 5k/s --consumer-rate 1k/s
  keyspread plan keys=10k,top-key=1% -p 12 --consumers 6 --rate 7k/s --consumer-rate 1k/s --steps`,
	define: definePlan,
}

type planOptions struct {
	plancmd.Request
	steps bool
}

func definePlan(r *runner) action {
	var o planOptions
	r.out.Decides = true
	o.flags(r)
	return func() (*document.Document, error) { return o.run(r) }
}

func (o *planOptions) flags(r *runner) {
	d := &o.Demand
	r.group = "Traffic and topic"
	trafficFlags(r, d)
	bind(r, &d.Partitions, intRange(0, placement.MaxPartitions), "partitions,p N",
		"partition count today, or 0 for a new topic (default: detected, or 0)")
	bind(r, &o.BasePath, nonEmpty, "base FILE", "the saved plan that is deployed today; it gives the defaults of the other flags")
	bind(r, &d.To, intRange(1, plan.MaxPartitions), "to N", "plan for exactly this partition count")
	bind(r, &d.Consumers, consumerCount, "consumers N", "number of consumers today (default: detected, or one per partition)")
	bind(r, &d.Assignor, assignor.Parse, "assignor NAME",
		"partition assignor of the group, such as range (default: detected, or the client's)")
	r.groupFlags(&o.Watch, "consumer group of a live topic (default: all that read it)")
	r.boolFlag(&d.Compacted, "compacted", "the topic is compacted, so keys must not move (default: detected)")
	r.boolFlag(&d.Joined, "joined", "the topic is joined or has state by partition, so keys must not move")
	bind(r, &o.Name, nonEmpty, "topic NAME", "name of the topic in the steps and in the saved plan (default: from the input)")
	r.clientFlag(&o.Settings)
	r.consumerClientFlag()
	r.encodingFlag(&o.Settings)
	limitFlags(r, d)
	r.comparesKeys = true
	bind(r, &o.OrderedBy, nonEmpty, "ordered-by FIELD",
		"field whose records must stay in order, or none (default: the key); to compare several keys, give --key A,B")
	r.inputFlags()
	r.group = inputGroup
	bind(r, &d.Seed, parseSeed, "seed SEED", "seed for the simulation; sizes do not depend on it").def(1)
	o.brokerFlags(r)
	r.outputFlags()
	r.boolFlag(&o.steps, "steps", "print the steps and commands that carry out the plan")
	r.chartFlags()
	r.redactFlags()
}

func limitFlags(r *runner, d *plan.Demand) {
	r.group = "Target and limits"
	bind(r, &d.Utilisation, positive(units.ParseShare), "utilisation,utilization SHARE",
		"the target: the highest load that a consumer or partition should have, against its capacity").libraryDefault(units.FormatLimit(metrics.UtilisationLimit))
	bind(r, &d.PartitionRate, parsePartitionRate, "partition-rate RATE",
		"the writes that one partition accepts, which can decide the count (default: 10MB/s, if the size of the records is known)")
	r.flag("recover OUTAGE/DRAIN", "30m/2h means that the consumers must catch up within 2h after an outage of 30m",
		func(text string) (err error) {
			outage, drain, _ := strings.Cut(text, "/")
			if d.OutageSeconds, err = parseSeconds(outage); err == nil {
				d.DrainSeconds, err = parseSeconds(drain)
			}
			if err != nil {
				return fmt.Errorf("%q is not OUTAGE/DRAIN; write it like 30m/2h", text)
			}
			return nil
		})
	bind(r, &d.LatencyP99Seconds, parseSeconds, "latency-p99 TIME", "99% of the records must be processed within this time")
	bind(r, &d.MaxPartitions, partitionCount, "max-partitions N",
		"largest partition count to consider").libraryDefault(plan.MaxPartitions)
	bind(r, &d.MaxConsumers, consumerCount, "max-consumers N", "largest consumer group to allow")
	bind(r, &d.MaxThreads, intRange(1, 10_000), "max-threads N",
		"most threads per consumer, with --processing-time").libraryDefault(plan.DefaultMaxThreads)
	r.boolFlag(&d.AllowReorder, "allow-reorder",
		"allow options that give up order: salting the hot keys, and overflow, a partitioner that diverts the excess load "+
			"of any key")
	bind(r, &d.Choice, oneOf(plan.Choices()...), "choice NAME",
		"plan this option instead of the cheapest: "+joinNames(plan.Choices())+"; no-key sends the records with a null key")
}

func (o *planOptions) brokerFlags(r *runner) {
	d := &o.Demand
	r.group = brokersGroup
	bind(r, &o.Brokers, nonEmpty, "brokers N|FILE", "number of brokers, or the output of kafka-topics --describe")
	bind(r, &d.Replication, partitionCount, "replication,replication-factor N", "replication factor").
		libraryDefault(plan.DefaultReplication)
	bind(r, &d.RetentionSeconds, parseSeconds, "retention TIME", "retention time, such as 7d, which gives the disk space")
}

// prepare checks the flags, and completes the request from them.
func (o *planOptions) prepare(r *runner) error {
	err := cmp.Or(r.describeDraft(&o.Draft), r.conflict("to", "max-partitions"))
	if err != nil {
		return err
	}
	if !r.isSet("since", "until", "sample") {
		o.Source = o.Source.With(func(options *input.Options) { options.Topics.Scan.Recent = scan.RecentRecords })
	}
	o.Keys = r.keys
	o.ConsumerAlias = r.consumerClient()
	if err := o.Prepare(r.ctx); err != nil {
		return err
	}
	if o.Base != nil {
		if err := o.inheritBase(r); err != nil {
			return err
		}
	}
	hasCharts := r.out.IsImage() || r.out.Figures != ""
	o.Review = hasCharts || r.writesReview()
	o.OnePlan = hasCharts || o.steps
	o.FullPlan = o.steps || r.out.Format == document.JSON
	o.Redacted = r.out.Redacted
	o.Output = r.out.Path
	o.SavesPlan = r.out.Format == document.JSON && r.out.ToFile()
	o.Command = r.commandLine()
	return nil
}

// inheritBase takes from --base whatever no flag states. The group and the rate come later, because the input can show
// them.
func (o *planOptions) inheritBase(r *runner) error {
	source, err := r.readAsPlanned(o.Source, o.BasePath, r.args[0])
	if err != nil {
		return err
	}
	o.Source = source
	o.Keys = r.keys // The plan may have selected the key.
	d, base := &o.Demand, o.Base.Demand
	inherit(r, &o.Settings.Clients, []*partition.Client{o.Base.Client}, "client")
	if r.isSet("growth") { // The user has set a new horizon.
		d.Base.HorizonRate = 0
	}
	inherit(r, &d.Partitions, base.Partitions, "partitions")
	inherit(r, &d.ConsumerClient, base.ConsumerClient, "consumer-client")
	inherit(r, &d.ConsumerRate, base.ConsumerRate, "consumer-rate", "processing-time")
	inherit(r, &d.MeasuredRate, base.MeasuredRate, "consumer-rate", "processing-time")
	inherit(r, &d.PerThread, base.PerThread, "consumer-rate", "processing-time")
	inherit(r, &d.WindowSeconds, base.WindowSeconds, "peak-window")
	if o.Mean != "" || !r.isSet("rate") { // A stated peak says nothing about the mean.
		d.PeakFactor = base.PeakFactor
	}
	if d.Choice != plan.Quota { // Quotas are for today's rate.
		inherit(r, &d.GrowthPerYear, base.GrowthPerYear, "growth")
		inherit(r, &d.HorizonYears, base.HorizonYears, "growth")
	}
	inherit(r, &d.Compacted, base.Compacted, "compacted")
	inherit(r, &d.Joined, base.Joined || d.Joined, "joined")
	inherit(r, &d.Utilisation, base.Utilisation, "utilisation")
	inherit(r, &d.PartitionRate, base.PartitionRate, "partition-rate")
	inherit(r, &d.OutageSeconds, base.OutageSeconds, "recover")
	inherit(r, &d.DrainSeconds, base.DrainSeconds, "recover")
	inherit(r, &d.LatencyP99Seconds, base.LatencyP99Seconds, "latency-p99")
	inherit(r, &d.MaxPartitions, base.MaxPartitions, "max-partitions")
	inherit(r, &d.MaxConsumers, base.MaxConsumers, "max-consumers")
	inherit(r, &d.MaxThreads, base.MaxThreads, "max-threads")
	inherit(r, &d.AllowReorder, base.AllowReorder, "allow-reorder")
	inherit(r, &d.AllowSalting, base.AllowSalting, "allow-reorder")
	inherit(r, &d.Unordered, base.Unordered, "ordered-by")
	choosing := []string{"choice"}
	if base.Choice == plan.Quota { // These flags ask for capacity, which quotas do not add.
		choosing = append(choosing, "to", "growth", "max-threads")
	}
	inherit(r, &d.Choice, base.Choice, choosing...)
	inherit(r, &d.Replication, base.Replication, "replication")
	return nil
}

// inherit sets a field, unless the user has given one of its flags.
func inherit[T any](r *runner, field *T, value T, flags ...string) {
	if !slices.ContainsFunc(flags, r.isGiven) { // Unlike isSet, this counts --joined=false.
		*field = value
	}
}

func (o *planOptions) run(r *runner) (*document.Document, error) {
	if err := o.prepare(r); err != nil {
		return nil, err
	}
	answer, err := o.Run(r.ctx)
	r.findings = o.InputFindings
	switch {
	case err != nil:
		return nil, err
	case answer.Keys != nil:
		return nil, writeKeys(r, answer.Keys)
	case answer.Times != nil:
		return show(r, plancmd.TimesView, answer.Times), nil
	case answer.Writes != nil:
		return show(r, plancmd.WritesView, answer.Writes), nil
	case answer.Unplanned != nil:
		answer.Unplanned.Verbose = r.out.Verbose
		return show(r, plancmd.UnplannedView, answer.Unplanned), nil
	}
	return nil, o.write(r, answer.Plan)
}

// write writes a plan in the format that the user has asked for. If that goes to a file, the terminal still gets its
// screen, because a plan can take minutes to repeat.
func (o *planOptions) write(r *runner, file *plancmd.File) (err error) {
	screen := &plancmd.PlanScreen{File: file, WithSteps: o.steps, WithBrokers: o.Brokers != "", Verbose: r.out.Verbose}
	r.out.ShowsFindings = r.out.ToFile()
	switch {
	case r.writesReview():
		err = o.writeReview(r, file)
	case r.out.Format == document.Text:
		d := show(r, plancmd.Screen, screen)
		d.Charts = show(r, plancmd.View, file).Charts
		err = r.emit(d)
	default:
		err = r.emit(show(r, plancmd.View, file))
	}
	screen.SavedIn = r.out.Path
	return alsoOnScreen(r, err, plancmd.Screen, screen)
}

// writeKeys is like write for a choice of key.
func writeKeys(r *runner, keys *plancmd.KeyChoice) error {
	r.out.ShowsFindings = r.out.ToFile()
	view := plancmd.KeysView
	if r.out.Format == document.Text {
		view = plancmd.KeysScreen
	}
	return alsoOnScreen(r, r.emitWithFigures(show(r, view, keys)), plancmd.KeysScreen, keys)
}

// alsoOnScreen prints a result if it has been written to a file. The error is that of writing the file.
func alsoOnScreen[T any](r *runner, err error, view func(T) *document.Document, result T) error {
	if !r.out.ToFile() || err != nil && exit.Code(err) != exit.CheckFailed {
		return err
	}
	d := show(r, view, result)
	d.Verbose = r.out.Verbose
	return errors.Join(err, document.Encode(r.out.Stdout, document.Text, d))
}

// writesReview reports whether the output is a page for the people who approve a plan.
func (r *runner) writesReview() bool {
	return r.out.Format == document.HTML || r.out.Format == document.Markdown
}

// writeReview writes the review.
func (o *planOptions) writeReview(r *runner, file *plancmd.File) error {
	view := plancmd.Review
	if r.out.Format == document.Markdown {
		view = plancmd.ShortReview
	}
	return r.emitWithFigures(show(r, view, o.ReviewPage(file, version())))
}

// emitWithFigures writes a document, with the figures that Markdown links to.
func (r *runner) emitWithFigures(d *document.Document) error {
	if r.out.ToFile() && r.out.Format == document.Markdown && r.out.Figures == "" {
		dir := strings.TrimSuffix(r.out.Path, filepath.Ext(r.out.Path)) + "-figures"
		if err := r.out.SaveFigures(d, dir, document.SVG); err != nil {
			return err
		}
	}
	return r.emit(d)
}
