package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/contract"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var planCommand = command{
	name:    "plan",
	args:    "[INPUT]",
	alias:   "review",
	summary: "Recommend a partition count, a consumer count and what to do with hot keys",
	help: inputHelp + `
Without INPUT, plan assumes even load. Give all rates in records (10k/s) or all in bytes (20MB/s).
-o FILE.html or FILE.md writes a full design review, and FILE.json a plan for producers and check.
The exit code is 3 if no plan fits. See "keyspread guide partition-count".

Examples:
  keyspread plan --rate 50000/s --consumer-rate 2000/s
  keyspread plan example:airports -p 12 --rate 20000/s --consumer-rate 2500/s -o review.html`,
	define: definePlan,
}

type planOptions struct {
	demand          plan.Demand
	source          plan.Source
	stated          ingest.Settings
	brokers, export string
	input           *input        // nil without an INPUT
	caveats         []string      // of the scan
	scan            *profile.Scan // nil unless the input is a scan
}

func definePlan(r *runner) action {
	var o planOptions
	r.decides = true
	o.flags(r)
	return func() (*reports.Document, error) { return o.run(r) }
}

func (o *planOptions) flags(r *runner) {
	d := &o.demand
	limitFlags(r, d, trafficFlags(r, d))
	r.group = "Topic"
	bind(r, &d.Partitions, intRange(0, placement.MaxPartitions), "partitions,p N",
		"partition count today, or 0 for a new topic (default: detected, or 0)")
	r.consumersFlag(d)
	bind(r, &o.source.Topic, nonEmpty, "topic NAME", "topic name (default: the file name)")
	r.clientFlag(&o.stated)
	r.encodingFlag(&o.stated)
	bind(r, &o.brokers, nonEmpty, "brokers N|FILE", "number of brokers, or the output of kafka-topics --describe")
	bind(r, &d.Replication, partitionCount, "replication,replication-factor N", "replication factor").
		def(plan.DefaultReplication)
	bind(r, &d.RetentionSeconds, parseSeconds, "retention TIME", "retention time, such as 7d")
	bind(r, &o.source.Seed, parseSeed, "seed SEED",
		"seed for the simulated latency; the plan does not depend on it").def(1)
	r.inputFlags()
	r.outputFlags()
	bind(r, &o.export, nonEmpty, "export FILE", "write the routing table for hot keys as CSV")
	r.figuresFlag()
	r.redactFlags()
}

// read checks the flags, and reads the input and the cluster.
func (o *planOptions) read(r *runner) error {
	if err := cmp.Or(r.conflict("processing-time", "consumer-rate"), r.conflict("choice", "per-tenant")); err != nil {
		return err
	}
	if o.demand.ConsumerRate == 0 {
		return usagef("give the throughput of one consumer, such as --consumer-rate 2500/s or --processing-time 20ms")
	}
	if err := o.readCluster(r); err != nil {
		return err
	}
	if err := o.readKeys(r); err != nil {
		return err
	}
	if r.isSet("retention") && o.source.Cluster == nil {
		return usagef("--retention also needs --brokers; see %s --help", r.path)
	}
	return nil
}

func (o *planOptions) run(r *runner) (*reports.Document, error) {
	if o.export == "-" || o.export != "" && filepath.Clean(o.export) == filepath.Clean(r.output) {
		return nil, usagef("the table needs its own file; use --export table.csv")
	}
	// The runner would check the record flags only after this action has written its files.
	if err := cmp.Or(o.read(r), r.checkRecordFlags()); err != nil {
		return nil, err
	}
	if r.format == reports.HTML || r.format == reports.Markdown {
		if o.input != nil {
			return nil, o.writeReview(r)
		}
		r.note("writing only the plan; a full review needs an INPUT with keys")
	}
	spinner := r.progress("planning", 0)
	defer spinner.close()
	advice, err := plan.Advise(r.ctx, o.source, o.demand)
	if err == nil && o.requireTable(r, advice) {
		advice, err = plan.Advise(r.ctx, o.source, o.demand)
	}
	if err != nil {
		return nil, demandError(r, err)
	}
	file, err := o.publish(r, advice)
	if err != nil {
		return nil, err
	}
	d := show(r, views.Plan, file)
	d.Warnings = slices.Clone(o.caveats)
	if best, today := advice.Plans[0], advice.Demand.Partitions; best.Feasible && today > 0 {
		d.Warnings = append(d.Warnings, placement.GrowthWarnings(o.source.Client, today, best.Partitions)...)
	}
	return d, nil
}

// publish adds what deploys and checks a feasible plan, and writes the --export file.
func (o *planOptions) publish(r *runner, a *plan.Advice) (*views.PlanFile, error) {
	if err := o.checkAdvice(a); err != nil {
		return nil, err
	}
	// The findings of the plan go first, because the first line of JSON has room for only one.
	a.AddFindings(r.findings...)
	r.findings = nil
	s, best := o.source, a.Plans[0]
	file := &views.PlanFile{Schema: deploy.Schema, Topic: s.Topic, Input: s.Input, Basis: "simulated", Advice: a}
	if !best.Feasible {
		return file, nil
	}
	file.Command = o.topicCommand(a)
	if r.redact && best.Choice != plan.Unchanged { // Pseudonyms route no records, and the limits need the routing.
		a.Routing = nil
	} else {
		today := partition.Topic{Client: s.Client, Encoding: s.Encoding, Partitions: a.Demand.Partitions}
		file.Plan = a.Routing
		file.Contract = contract.ForPlan(s.Topic, today, s.Keys, a)
	}
	return file, o.exportTable(r, a.Routing)
}

// topicCommand returns the shell command that gives the topic its planned partitions, or "" if it has them.
func (o *planOptions) topicCommand(a *plan.Advice) string {
	const format = `kafka-topics.sh --bootstrap-server %s --%s --topic %s --partitions %d`
	d, n := a.Demand, a.Plans[0].Partitions
	topic := ingest.ShellQuote(o.source.Topic)
	brokers := ingest.ShellQuote(cmp.Or(o.source.Bootstrap, "localhost:9092"))
	switch d.Partitions {
	case n:
		return ""
	case 0:
		create := fmt.Sprintf(format+" --replication-factor %d", brokers, "create", topic, n, d.Replication)
		if d.RetentionSeconds > 0 {
			create += fmt.Sprintf(" --config retention.ms=%.0f", 1000*d.RetentionSeconds)
		}
		return create
	}
	return fmt.Sprintf(format, brokers, "alter", topic, n)
}

// requireTable rules out isolation if --export cannot express the advice. It reports whether it changed the demand.
func (o *planOptions) requireTable(r *runner, a *plan.Advice) bool {
	if o.export == "" || a.Routing == nil || a.Routing.Isolated == nil {
		return false
	}
	r.note("the best plan reserves partitions, which a table cannot express; exporting the best plan that does not")
	o.demand.TableOnly = true
	o.demand.Choice = cmp.Or(o.demand.Choice, plan.Pinned) // The replacement must not give up ordering unnoticed.
	return true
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
	"partitions":        {"partitions", ""},
	"maxPartitions":     {"max-partitions", ""},
	"perTenant":         {"per-tenant", "--tenant merchant_id"},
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
		return usageError(err)
	case f.flag == "consumer-rate" && r.isSet("processing-time"):
		return usagef("--processing-time: %s is out of range; use 100ns to 10000s", r.cli.String("processing-time"))
	case f.flag == "rate" && r.isSet("consumer-rate") && strings.Contains(r.cli.String("consumer-rate"), "B"):
		f.example = "--rate 20MB/s"
	}
	if f.example != "" {
		return usagef("--%s: %s; %s, as in %s", f.flag, invalid.Problem, invalid.Fix, f.example)
	}
	return usagef("--%s: %s; %s", f.flag, invalid.Problem, invalid.Fix)
}

// checkAdvice adds the caveats of a scan. It returns an error if sampling noise, which looks like skew, could be the
// reason for the partition count.
func (o *planOptions) checkAdvice(a *plan.Advice) error {
	const minPerPartition = 1000 // independent records
	partitions := a.Plans[0].Partitions
	if o.scan == nil || o.scan.EffectiveWeight <= 1 || partitions == o.demand.Partitions {
		return nil
	}
	total, _ := o.source.Keys.Total()
	needed := minPerPartition * int64(partitions) * o.scan.EffectiveWeight
	if total >= needed {
		return nil
	}
	fix := "scan without --sample"
	if size := 2 * needed / o.scan.SampleWeight; size < total/2 {
		fix = fmt.Sprintf("scan with --sample %d", size)
	}
	return usagef("a sample of about %s is too small for this plan; %s",
		units.Plural(total/o.scan.SampleWeight, "record"), fix)
}

const trafficGroup = "Traffic"

// trafficFlags returns the parser for rates. The first rate sets the unit of the demand, and the others must match it.
func trafficFlags(r *runner, d *plan.Demand) (rate func(string) (float64, error)) {
	rate = positive(func(text string) (float64, error) {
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
	r.group = trafficGroup
	bind(r, &d.ConsumerRate, rate, "consumer-rate RATE", "throughput of one consumer")
	r.flag("processing-time TIME", "mean time to process a record, instead of --consumer-rate", func(text string) error {
		seconds, err := parseSeconds(text)
		d.By, d.ConsumerRate = placement.Records, 1/seconds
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
	return rate
}

func (r *runner) consumersFlag(d *plan.Demand) {
	bind(r, &d.Consumers, consumerCount, "consumers N", "size of the consumer group today (default: one per partition)")
}

func limitFlags(r *runner, d *plan.Demand, rate func(string) (float64, error)) {
	r.group = "Limits"
	bind(r, &d.Utilisation, positive(units.ParseShare), "utilisation,utilization SHARE",
		"maximum utilisation of any partition or consumer").def("80%")
	bind(r, &d.PartitionRate, rate, "partition-rate RATE", "maximum write throughput of one partition")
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
		"largest count to consider").def(plan.DefaultMaxPartitions)
	bind(r, &d.MaxConsumers, consumerCount, "max-consumers N", "largest consumer group to allow")
	r.boolFlag(&d.KeepOrder, "keep-order", "never salt a key")
	bind(r, &d.Choice, oneOf(plan.Unchanged, plan.Pinned, plan.Salted), "choice NAME",
		"select unchanged, pinned or salted instead of the recommendation")
	r.boolFlag(&d.PerTenant, "per-tenant", "give large tenants their own partitions, and every tenant a quota")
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
	layout, err := r.readLayout(o.brokers, o.source.Topic, d.Replication)
	if err != nil {
		return err
	}
	o.source.Cluster = layout
	switch n := len(layout.Partitions); {
	case n == 0:
	case r.isSet("partitions") && d.Partitions != n:
		return usagef("%s has %d partitions, not %d; remove -p", o.brokers, n, d.Partitions)
	default:
		d.Partitions, d.Replication, o.source.Topic = n, layout.Replication(), layout.Topic
	}
	return nil
}

// readKeys fills in the keys, trace and client of the source.
func (o *planOptions) readKeys(r *runner) (err error) {
	s, d := &o.source, &o.demand
	if d.Partitions > 0 {
		o.stated.Partitions = []int{d.Partitions}
	}
	if len(r.args) == 0 {
		s.Client, s.Topic = ingest.ResolveTopic(nil, o.stated).Clients[0], cmp.Or(s.Topic, "topic")
		if r.isSet("key-encoding", "peak", "per-tenant") {
			return usagef("--key-encoding, --peak and --per-tenant need keys; give an INPUT")
		}
		return nil
	}
	path := r.args[0]
	r.seed = 1 // Synthetic keys must not change with --seed, or the plan could.
	const rowBytes = 32
	var rows int64
	r.input.OnRow = func(row traffic.Row) {
		if rows++; rows*rowBytes <= r.input.Memory.ForKeys() {
			s.Trace = append(s.Trace, row)
		} else {
			s.Trace = nil
		}
	}
	in, err := r.readInput(path, o.stated, readProfile)
	if err != nil {
		return err
	}
	if rows > 0 && (s.Trace == nil || in.keys.Sampling() != nil) {
		s.Trace = nil
		r.notef("%s: the trace does not fit in --memory; planning from the hot keys of each time window", in.name)
	}
	if in.topic.Scan != nil {
		if err := o.useScan(r, in); err != nil {
			return err
		}
	} else if !r.isSet("partitions") && d.Partitions == 0 && in.topic.Detected != "" {
		d.Partitions = in.topic.Partitions
	}
	o.input = in
	s.Keys, s.Client, s.Encoding = in.keys, in.topic.Clients[0], in.topic.Encoding
	s.Input, s.Synthetic = inputName(path), traffic.IsKeySpace(path)
	if path == "-" || s.Synthetic {
		path = "topic"
	}
	s.Topic = cmp.Or(s.Topic, fileStem(path))
	return o.checkTimes(r, in)
}

// useScan takes the name, partition count and brokers from a scanned topic, unless flags set them.
func (o *planOptions) useScan(r *runner, in *input) (err error) {
	s, d, scan := &o.source, &o.demand, in.topic.Scan
	switch {
	case (scan.SampleWeight > 0 || scan.Partial) && d.Rate == 0:
		return usagef("a sampled or partial scan has no peak rate; set it, as in --rate 10000/s")
	case in.topic.Unexplained && !r.isSet("client"):
		return usagef("no known partitioner explains the loads of %s; to plan for one anyway, add --client %s",
			in.name, in.topic.Clients[0].Name)
	case scan.Partial: // Its last windows have only some partitions, whose keys would seem to be in a burst.
		s.Trace, in.profile.Timeline = nil, nil
	}
	s.Topic, o.scan, o.caveats = cmp.Or(s.Topic, scan.Topic), scan, in.topic.Warnings
	if scan.SampleWeight > 0 || scan.Partial {
		o.caveats = append(o.caveats, "This scan does not show bursts, so the plan assumes that each key has a constant "+
			"share. Before you add partitions, plan from a full scan of a busy period, such as --since 1d.")
	}
	if url := in.profile.Sources[0].Name; isTopic(url) {
		s.Bootstrap, _ = splitTopicURL(url)
	}
	if !r.isSet("partitions") {
		d.Partitions = cmp.Or(d.Partitions, scan.Partitions)
	}
	if scan.Layout == nil || s.Cluster != nil {
		return nil
	}
	if !r.isSet("replication") {
		d.Replication = scan.Layout.Replication()
	}
	if s.Cluster = scan.Layout; d.Partitions != scan.Partitions || d.Replication != scan.Layout.Replication() {
		if s.Cluster, err = r.readLayout(strconv.Itoa(len(scan.Layout.Brokers)), s.Topic, d.Replication); err == nil {
			s.Cluster.Brokers = scan.Layout.Brokers
		}
	}
	return err
}

// checkTimes handles input that has times for only some records, and supplies the timeline.
func (o *planOptions) checkTimes(r *runner, in *input) error {
	if in.profile == nil || in.profile.Timeline == nil {
		if o.demand.Rate > 0 && r.isSet("peak") {
			return usagef("%s has no timestamps for its keys; remove --peak", in.name)
		}
		return nil
	}
	total, _ := in.keys.Total()
	untimed := total
	for _, records := range in.profile.Timeline.Records {
		untimed -= records
	}
	switch {
	case untimed > total/100 && o.source.Trace != nil && in.topic.Scan == nil:
		return usagef("%s: %d of %d records have no time; use --columns time=- and set --rate", in.name, untimed, total)
	case untimed > total/100:
		r.notef("ignoring the timestamps, because %d of %d records have none", untimed, total)
		o.source.Trace = nil
		return nil
	case untimed > 0:
		r.notef("ignoring %s without a time", units.Plural(untimed, "record"))
	}
	o.source.Timeline = in.profile.Timeline
	return nil
}

// exportTable writes the routing table of a feasible plan to the --export file.
func (o *planOptions) exportTable(r *runner, routing *deploy.Plan) error {
	switch {
	case o.export == "":
		return nil
	case routing == nil:
		return usagef("redacted keys cannot be exported; plan with the real keys, or remove --export")
	case routing.Tenants != nil:
		return usagef("a table cannot express tenants; replace --export with --format json -o plan.json")
	case routing.Table == nil:
		r.notef("the plan routes no keys, so %s has no rows; see --choice", o.export)
	}
	return reports.WriteFile(o.export, routing.WriteTable)
}
