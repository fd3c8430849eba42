package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/reports"
)

var planCommand = command{
	name:    "plan",
	args:    "[INPUT]",
	alias:   "review",
	summary: "Compare the remedies for a topic, and recommend the cheapest",
	help: inputHelp + `
Without INPUT, load is even. -o x.html writes a review, x.json a plan. Exit code 3 means no plan.

Examples:
  keyspread plan keys=200k,top-key=2% --rate 1000/s --processing-time 5ms -o review.html`,
	define: definePlan,
}

type planOptions struct {
	demand           plan.Demand
	stated           input.Settings
	perTenant, steps bool
	brokers          string
	name             string // of the topic
	orderedBy        string
	basePath         string
	groupOptions
	liveGroups

	base    *basePlan        // nil without --base
	input   *input.Input     // nil without an INPUT
	traffic *traffic.Traffic // likewise
	topic   partition.Topic  // today
}

func definePlan(r *runner) action {
	var o planOptions
	r.out.Decides = true
	o.flags(r)
	return func() (*reports.Document, error) { return o.run(r) }
}

func (o *planOptions) flags(r *runner) {
	d := &o.demand
	r.group = "Traffic and topic"
	trafficFlags(r, d)
	bind(r, &d.Partitions, intRange(0, placement.MaxPartitions), "partitions,p N",
		"partition count today, or 0 for a new topic (default: detected, or 0)")
	bind(r, &o.basePath, nonEmpty, "base FILE", "saved plan that is deployed today; it supplies all that no flag states")
	bind(r, &d.To, intRange(1, plan.MaxPartitions), "to N", "plan for exactly this partition count")
	bind(r, &d.Consumers, consumerCount, "consumers N", "group size today (default: detected, or one per partition)")
	bind(r, &d.Assignor, assignor.Parse, "assignor NAME", "assignor of the group (default: detected, or the client's)")
	o.groupFlags(r, "consumer group of a live topic (default: all that read it)")
	r.boolFlag(&d.Compacted, "compacted", "the topic is compacted, so keys must not move (default: detected)")
	r.boolFlag(&d.Joined, "joined", "the topic is joined or has state by partition, so keys must not move")
	bind(r, &o.name, nonEmpty, "topic NAME", "topic name (default: the file name)")
	r.clientFlag(&o.stated)
	r.consumerClientFlag()
	r.encodingFlag(&o.stated)
	limitFlags(r, d, &o.perTenant)
	o.orderedByFlag(r)
	r.inputFlags()
	r.group = inputGroup
	bind(r, &d.Seed, parseSeed, "seed SEED", "seed for the simulation; sizes do not depend on it").def(1)
	o.brokerFlags(r)
	r.outputFlags()
	r.boolFlag(&o.steps, "steps", "print the steps that carry out the plan")
	r.chartFlags()
	r.redactFlags()
}

func (o *planOptions) checkConflicts(r *runner) error {
	return cmp.Or(
		r.conflict("processing-time", "consumer-rate"), r.conflict("choice", "per-tenant"), r.conflict("to", "max-partitions"),
	)
}

const giveRate = "give the throughput of one consumer, such as --consumer-rate 2500/s or --processing-time 20ms"

// read checks the flags, and reads the input and the cluster.
func (o *planOptions) read(r *runner) error {
	if err := o.checkConflicts(r); err != nil {
		return err
	}
	if o.demand.ConsumerRate == 0 {
		return exit.Usagef(giveRate)
	}
	if err := o.readCluster(r); err != nil {
		return err
	}
	if err := o.readKeys(r); err != nil {
		return err
	}
	o.demand.Compacted = o.demand.Compacted || o.compacted()
	if r.isSet("retention") && o.demand.Cluster == nil {
		return exit.Usagef("--retention also needs --brokers; see %s --help", r.path)
	}
	return nil
}

func (o *planOptions) run(r *runner) (*reports.Document, error) {
	if err := o.checkConflicts(r); err != nil {
		return nil, err
	}
	if !r.isSet("since", "until", "sample") {
		r.source.Scan.Recent = scan.RecentRecords
	}
	if o.orderedBy == noOrder {
		o.demand.Unordered = true
		o.orderedBy = ""
	}
	if c := o.demand.Choice; o.orderedBy != "" && c.IgnoresOrder() {
		return nil, exit.Usagef("--choice %s keeps no order, but --ordered-by %s needs it; remove one of them", c, o.orderedBy)
	}
	if o.perTenant {
		o.demand.Choice = plan.PerTenant
	}
	if consumer := r.consumerLibrary(); consumer != nil {
		o.demand.ConsumerClient = consumer.Name
		// Most Streams applications have state, and those do not start again after partitions have been added.
		inherit(r, &o.demand.Joined, consumer == partition.KafkaStreams, "joined")
	}
	if err := o.readBase(r); err != nil {
		return nil, err
	}
	if err := o.useScenario(r); err != nil {
		return nil, err
	}
	if o.lacksOnlyTime(r) {
		return o.compareTimes(r)
	}
	if err := o.watchGroups(r); err != nil {
		return nil, err
	}
	if o.demand.ConsumerRate == 0 {
		return o.noPlan(r, nil), nil
	}
	if len(r.keys) > 1 || o.orderedBy != "" {
		return o.chooseKey(r)
	}
	return o.advise(r)
}

// advise plans for one key.
func (o *planOptions) advise(r *runner) (*reports.Document, error) {
	// The runner would check the record flags only after this action has written its files.
	if err := cmp.Or(o.read(r), r.source.CheckUnused()); err != nil {
		return nil, err
	}
	if o.groups != nil && o.traffic.Keys.Len() == 1 && o.traffic.Keys.HasNull() {
		return o.noPlan(r, &o.demand), nil
	}
	advise := plan.Advise
	if r.writesReview() || r.out.IsImage() || r.out.Figures != "" {
		advise = plan.Review
	}
	spinner := r.console.Progress("planning", 0)
	advice, err := o.adviseBothReadings(r, func(t *traffic.Traffic) (*plan.Advice, error) {
		return advise(r.ctx, t, o.topic, o.demand)
	})
	spinner.Close()
	if err != nil {
		return nil, demandError(r, err)
	}
	if err := o.checkBytes(r, advice); err != nil {
		return nil, err
	}
	file, err := o.publish(r, advice)
	if err != nil {
		return nil, err
	}
	return nil, o.write(r, file)
}

// write writes a plan in the format that the user has asked for. If that goes to a file, the terminal still gets its
// screen, because a plan can take minutes to repeat.
func (o *planOptions) write(r *runner, file *views.PlanFile) (err error) {
	screen := &views.PlanScreen{PlanFile: file, WithSteps: o.steps, WithBrokers: o.brokers != "", Verbose: r.out.Verbose}
	r.out.ShowsFindings = r.out.ToFile()
	switch {
	case r.writesReview():
		err = o.writeReview(r, file)
	case r.out.Format == reports.Text:
		d := show(r, views.Screen, screen)
		d.Charts = show(r, views.Plan, file).Charts
		err = r.emit(d)
	default:
		err = r.emit(show(r, views.Plan, file))
	}
	if !r.out.ToFile() || err != nil && exit.Code(err) != exit.CheckFailed {
		return err
	}
	screen.SavedIn = r.out.Path
	d := show(r, views.Screen, screen)
	d.Verbose = r.out.Verbose
	return errors.Join(err, reports.Encode(r.out.Stdout, reports.Text, d))
}

// checkBytes warns if a plan in records overlooks that hashing spreads the bytes much less evenly.
func (o *planOptions) checkBytes(r *runner, advice *plan.Advice) error {
	partitions := cmp.Or(advice.Plans[0].Partitions, advice.Demand.Partitions)
	if o.input == nil || advice.Demand.By != placement.Records || partitions == 0 {
		return nil
	}
	if _, bytes := o.traffic.Keys.Total(); bytes == 0 {
		return nil
	}
	balance, err := placement.Spread(r.ctx, o.traffic, o.topic.Resized(partitions), placement.Options{})
	if err != nil {
		return err
	}
	if f, found := finding.Find(balance.Findings, finding.UnevenBytes); found {
		advice.AddFindings(f)
	}
	return nil
}

// publish adds what deploys and checks a feasible plan.
func (o *planOptions) publish(r *runner, a *plan.Advice) (*views.PlanFile, error) {
	a.AddFindings(r.source.Findings...) // A doubt from reading the input can block the plan too.
	r.source.Findings = nil             // The advice has them, in the order of their importance for the plan.
	groups, err := o.plannedGroups(r, a)
	if err != nil {
		return nil, err
	}
	best := a.Plans[0]
	file := &views.PlanFile{
		Schema: deploy.Schema, Topic: o.name, Input: source.Name(r.cli.Args().First()), Basis: "simulated", Advice: a,
		Hashing: o.topic, Groups: groups, Source: o.source(r),
	}
	file.MarkInvented(o.traffic)
	if !best.Feasible {
		file.Site = o.site(r, a, false) // A refusal can have the steps to a new topic.
		return file, nil
	}
	if remedy := best.Remedy(); r.out.Redacted && remedy.Routes() && remedy != plan.Overflow {
		a.Routing = nil // Pseudonyms route no records, and the limits need the routing.
	} else {
		file.Plan = a.Routing
		file.ChooseSalts()
		file.Contract = contract.ForPlan(o.name, o.topic.Resized(a.Demand.Partitions), o.traffic, a)
	}
	for i, f := range a.Findings {
		if f.Code == scan.UnknownPolicy && best.KeysMovedShare != nil && (*best.KeysMovedShare > 0 || best.Choice.Routes()) {
			a.Findings[i].Severity = finding.Warning
		}
		if f.Code == scan.Aborted && r.measuresThroughput() { // Both rates count committed records, so they agree.
			a.Findings[i].Severity = finding.Note
		}
	}
	file.Site = o.site(r, a, file.Plan != nil)
	return file, nil
}

// demandFlags maps the fields that the planner can reject to their flags. An example completes the planner's fix.
var demandFlags = map[string]struct{ flag, example string }{
	"rate":              {"rate", "--rate 10000/s"},
	"consumerRate":      {"consumer-rate", ""},
	"partitionRate":     {"partition-rate", ""},
	"utilisation":       {"utilisation", "--utilisation 80%"},
	"windowSeconds":     {"peak", "--peak 1m"},
	"growthPerYear":     {"growth", "--growth 30%/y --horizon 2y"},
	"horizonYears":      {"horizon", "--horizon 2y"},
	"outageSeconds":     {"recover", "--recover 30m/2h"},
	"drainSeconds":      {"recover", "--recover 30m/2h"},
	"latencyP99Seconds": {"latency-p99", "--latency-p99 1s"},
	"retentionSeconds":  {"retention", "--retention 7d"},
	"recordBytes":       {"record-size", "--record-size 1kB"},
	"replication":       {"replication", "--replication 3"},
	"partitions":        {"partitions", "-p 12"},
	"to":                {"to", ""},
	"maxThreads":        {"max-threads", ""},
	"maxPartitions":     {"max-partitions", ""},
	"perTenant":         {"per-tenant", "--tenant merchant_id"},
	"compacted":         {"compacted", ""},
	"choice":            {"choice", ""},
	"consumers":         {"consumers", ""},
	"maxConsumers":      {"max-consumers", ""},
	"assignor":          {"assignor", ""},
	"perThread":         {"processing-time", "--processing-time 20ms"},
	"unordered":         {"ordered-by", ""},
	"base":              {"base", ""},
	"client":            {"client", "--client java"},
	"times":             {"columns", "--columns time=-"},
}

// demandError turns an invalid field of a demand into a usage error that names its flag.
func demandError(r *runner, err error) error {
	invalid, ok := errors.AsType[*finding.FieldError](err)
	if !ok {
		return err
	}
	f, known := demandFlags[invalid.Field]
	switch {
	case !known:
		return exit.UsageError(err)
	case f.flag == "consumer-rate" && r.isSet("processing-time"):
		return exit.Usagef("--processing-time: %s is out of range; use 100ns to 10000s", r.cli.String("processing-time"))
	case f.flag == "rate" && r.isSet("consumer-rate") && strings.Contains(r.cli.String("consumer-rate"), "B"):
		f.example = "--rate 20MB/s"
	}
	if other, conflicts := demandFlags[invalid.Other]; conflicts {
		f.flag += " with --" + other.flag
	}
	if f.example != "" && invalid.Other != "base" { // The deployed plan already has the value.
		return exit.Usagef("--%s: %s; %s, as in %s", f.flag, invalid.Problem, invalid.Fix, f.example)
	}
	return exit.Usagef("--%s: %s; %s", f.flag, invalid.Problem, invalid.Fix)
}

// trafficFlags defines the rates. The first sets the unit of the demand, and the others must match it.
func trafficFlags(r *runner, d *plan.Demand) {
	rate := positive(func(text string) (float64, error) {
		rate, err := units.ParseRate(text)
		by := placement.Records
		if rate.Bytes {
			by = placement.Bytes
		}
		if d.By = cmp.Or(d.By, by); err == nil && d.By != by {
			err = fmt.Errorf("%q is in %s, but consumer throughput is in %s; use one unit for all rates", text, by, d.By)
		}
		return rate.PerSecond, err
	})
	bind(r, &d.ConsumerRate, rate, "consumer-rate RATE", "throughput of one consumer, in records (10k/s) or bytes (20MB/s)")
	const processingTime = "mean time for a record on one thread, instead of --consumer-rate"
	r.flag("processing-time TIME", processingTime, func(text string) error {
		seconds, err := parseSeconds(text)
		d.By = placement.Records
		d.ConsumerRate = 1 / seconds
		d.PerThread = true
		return err
	})
	bind(r, &d.Rate, rate, "rate RATE", "peak rate of the topic (default: from the input's timestamps)")
	bind(r, &d.WindowSeconds, parseSeconds, "peak TIME",
		"use the busiest period of this length in a trace (default: 1m)")
	bind(r, &d.GrowthPerYear, parseGrowth, "growth SHARE/PERIOD",
		"compound growth, such as 30%/y or 2%/mo").requires("horizon")
	bind(r, &d.HorizonYears, parseYears, "horizon TIME", "how long the plan must last, such as 2y").requires("growth")
	r.flag("record-size SIZE", "mean record size, if the input has no sizes", func(text string) error {
		size, err := positiveSize(text)
		d.RecordBytes = float64(size)
		return err
	})
}

func (o *planOptions) brokerFlags(r *runner) {
	d := &o.demand
	r.group = brokersGroup
	bind(r, &o.brokers, nonEmpty, "brokers N|FILE", "number of brokers, or the output of kafka-topics --describe")
	bind(r, &d.Replication, partitionCount, "replication,replication-factor N", "replication factor").
		def(plan.DefaultReplication)
	bind(r, &d.RetentionSeconds, parseSeconds, "retention TIME", "retention time, such as 7d")
}

func limitFlags(r *runner, d *plan.Demand, perTenant *bool) {
	r.group = "Limits"
	bind(r, &d.Utilisation, positive(units.ParseShare), "utilisation,utilization SHARE",
		"limit that a consumer or partition should stay within").def("80%")
	bind(r, &d.PartitionRate, parsePartitionRate, "partition-rate RATE",
		"write limit of one partition (default: 10MB/s, if sizes are known)")
	r.flag("recover OUTAGE/DRAIN", "consumer outage and time to catch up, such as 30m/2h", func(text string) (err error) {
		outage, drain, _ := strings.Cut(text, "/")
		if d.OutageSeconds, err = parseSeconds(outage); err == nil {
			d.DrainSeconds, err = parseSeconds(drain)
		}
		if err != nil {
			return fmt.Errorf("%q is not OUTAGE/DRAIN; write it like 30m/2h", text)
		}
		return nil
	})
	bind(r, &d.LatencyP99Seconds, parseSeconds, "latency-p99 TIME", "maximum p99 latency")
	bind(r, &d.MaxPartitions, partitionCount, "max-partitions N",
		"largest count to consider").def(plan.MaxPartitions)
	bind(r, &d.MaxConsumers, consumerCount, "max-consumers N", "largest consumer group to allow")
	bind(r, &d.MaxThreads, intRange(1, 10_000), "max-threads N",
		"most threads per consumer, with --processing-time").def(plan.DefaultMaxThreads)
	r.boolFlag(&d.AllowReorder, "allow-reorder", "allow salting, and overflow, which may reorder any key")
	bind(r, &d.Choice, oneOf(plan.Choices()...), "choice NAME",
		"select a remedy from the table instead of the recommendation")
	r.boolFlag(perTenant, "per-tenant", "give large tenants their own partitions, and every tenant a quota")
}

func parsePartitionRate(text string) (units.Rate, error) {
	rate, err := units.ParseRate(text)
	if err == nil && rate.PerSecond == 0 {
		err = fmt.Errorf("%q must be above 0", text)
	}
	return rate, err
}

func parseYears(text string) (float64, error) {
	seconds, err := parseSeconds(text)
	if err == nil && seconds < units.Day.Seconds() {
		err = fmt.Errorf("%q is less than a day; write months like 18mo", text)
	}
	return seconds / units.Year.Seconds(), err
}

// parseGrowth returns the growth per year. For example, 2%/mo gives 1.02^12 - 1.
func parseGrowth(text string) (float64, error) {
	share, period, _ := strings.Cut(text, "/")
	growth, err := positive(units.ParseFactor)(share)
	// "m" means minutes, which is never what the user wants here.
	if err != nil || !strings.Contains(share, "%") || !slices.Contains([]string{"d", "w", "mo", "y"}, period) {
		return 0, fmt.Errorf("%q is not a growth rate; write it like 30%%/y or 2%%/mo", text)
	}
	years, err := parseYears("1" + period)
	return math.Pow(1+growth, 1/years) - 1, err
}

// readCluster reads --brokers. A described topic also supplies its name, partition count and replication factor.
func (o *planOptions) readCluster(r *runner) (err error) {
	if o.brokers == "" {
		return nil
	}
	d := &o.demand
	assignment, err := r.source.ReadAssignment(r.ctx, o.brokers, o.name, d.Replication, r.isSet("replication"))
	if err != nil {
		return err
	}
	o.demand.Cluster = assignment
	switch n := len(assignment.Partitions); {
	case n == 0:
	case r.isSet("partitions") && d.Partitions == 0: // A new topic replaces the described one, on the same brokers.
		d.Compacted = d.Compacted || assignment.Compacted
		d.Replication = assignment.Replication()
		if d.Cluster, err = cluster.New(len(assignment.Brokers), d.Replication); err != nil {
			return err
		}
		d.Cluster.Brokers = assignment.Brokers
	case r.isSet("partitions") && d.Partitions != n:
		return exit.Usagef("%s has %d partitions, not %d; remove -p", o.brokers, n, d.Partitions)
	default:
		d.Partitions = n
		d.Replication = assignment.Replication()
		o.name = assignment.Topic
	}
	return nil
}

// readKeys fills in the traffic and the topic.
func (o *planOptions) readKeys(r *runner) error {
	d := &o.demand
	if d.Partitions > 0 {
		o.stated.Partitions = []int{d.Partitions}
	}
	if len(r.args) == 0 {
		d.AssumeEvenLoad = true
		o.topic = o.stated.Topic()
		o.name = cmp.Or(o.name, "topic")
		if r.isSet("key-encoding", "coverage", "peak", "per-tenant") {
			return exit.Usagef("--key-encoding, --coverage, --peak and --per-tenant need keys; give an INPUT")
		}
		return nil
	}
	path := r.args[0]
	r.source.Detail = traffic.HeavyKeys
	r.source.Seed = 1 // Synthetic keys must not change with --seed, or the plan could.
	o.stated.WhatIf = r.isSet("partitions") && o.stated.Partitions == nil
	if d.By != placement.Bytes {
		r.source.Files.Rate = d.Rate
	}
	in, err := r.source.ReadKeys(r.ctx, path, o.stated, input.Rows)
	if err == nil && o.base != nil {
		err = o.base.StripSalts(in)
	}
	if err != nil {
		return err
	}
	if in.Traffic.Timeline == nil && d.Rate > 0 && r.isSet("peak") && !source.IsScenario(path) {
		return exit.Usagef("%s has no timestamps for its keys; remove --peak", in.Name)
	}
	o.input = in
	o.traffic = in.Traffic
	d.Joined = d.Joined || finding.Has(in.Traffic.Findings, input.WindowedKeys) // Kafka Streams has state by partition.
	o.topic = in.Topic.Resized(0)                                               // The demand has the count.
	if !r.isSet("partitions") && source.HasOwnCount(path, in) {
		d.Partitions = cmp.Or(d.Partitions, in.Topic.Partitions)
	}
	o.name = cmp.Or(o.name, source.TopicName(path, in))
	if o.base != nil {
		o.applyBase(r, in)
	}
	if in.Scan != nil {
		return o.useScan(r, in)
	}
	return nil
}

// useScan takes the brokers from a scanned topic, unless flags set them.
func (o *planOptions) useScan(r *runner, in *input.Input) (err error) {
	d, scan := &o.demand, in.Scan
	o.decodeHotKeys()
	if scan.Assignment == nil || d.Cluster != nil {
		return nil
	}
	if !r.isSet("replication") {
		d.Replication = scan.Assignment.Replication()
	}
	if d.Partitions == scan.Partitions && d.Replication == scan.Assignment.Replication() {
		d.Cluster = scan.Assignment
		return nil
	}
	if d.Cluster, err = r.source.ReadAssignment(r.ctx, strconv.Itoa(len(scan.Assignment.Brokers)), o.name, d.Replication, r.isSet("replication")); err != nil {
		return err
	}
	d.Cluster.Brokers = scan.Assignment.Brokers
	return nil
}
