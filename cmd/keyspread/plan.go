package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var planCommand = command{
	name:    "plan",
	args:    "INPUT",
	summary: "Recommend a partition count, and which hot keys to salt or isolate",
	help: inputHelp + `

Give all rates in records (10000/s) or all in bytes (20MB/s).
The JSON output is also a contract for check, and a partitioner for the package partition/deploy.

Examples:
  keyspread plan example:flights --rate 10000/s --consumer-rate 2500/s
  keyspread plan example:flights --rate 10000/s --consumer-rate 2500/s --growth 30%/y --horizon 2y`,
	define: definePlan,
}

func definePlan(r *runner) action {
	var (
		demand    plan.Demand
		stated    ingest.Settings
		topic     string
		perTenant bool
	)
	demandFlags(r, &demand)
	r.boolFlag(&perTenant, "per-tenant", "give large tenants their own partitions, and every tenant a quota")
	r.group = "Topic"
	bind(r, &demand.From, partitionCount, "from N", "current partition count (default: a new topic)")
	bind(r, &topic, nonEmpty, "topic NAME", "topic name in the plan (default: the file name)")
	r.clientFlag(&stated)
	r.encodingFlag(&stated)
	bind(r, &demand.Brokers, partitionCount, "brokers N", "number of brokers, to estimate their load")
	bind(r, &demand.Replication, partitionCount, "replication N", "replication factor").def(3)
	bind(r, &demand.RetentionSeconds, parseSeconds, "retention TIME", "retention time, such as 7d").requires("brokers")
	r.flag("record-size SIZE", "mean record size, if the input has no sizes", func(text string) error {
		size, err := positiveSize(text)
		demand.RecordBytes = float64(size)
		return err
	})
	r.inputFlags()
	r.seedFlag()
	r.outputFlags()
	r.figuresFlag()
	r.redactFlags()
	return func() (*reports.Document, error) {
		path := r.args[0]
		source, err := planSource(r, path, stated, &demand)
		if err != nil {
			return nil, err
		}
		advise := plan.Advise
		if perTenant {
			advise = plan.AdviseTenants
		}
		advice, err := advise(r.ctx, source, demand)
		if _, invalid := errors.AsType[plan.DemandError](err); invalid {
			return nil, usageError(err)
		} else if err != nil {
			return nil, err
		}
		if path == "-" || source.Random {
			topic = cmp.Or(topic, "topic")
		}
		advice.SetNames(inputName(path), cmp.Or(topic, fileStem(path)))
		return views.Plan(advice), nil
	}
}

func demandFlags(r *runner, d *plan.Demand) {
	// The first rate sets the unit of the plan, and the others must match it.
	rate := positive(func(text string) (float64, error) {
		rate, err := units.ParseRate(text)
		by := placement.Records
		if rate.Bytes {
			by = placement.Bytes
		}
		if d.By = cmp.Or(d.By, by); err == nil && d.By != by {
			err = fmt.Errorf("%q is in %s, but --consumer-rate is in %s; use one unit for all rates", text, by, d.By)
		}
		return rate.PerSecond, err
	})
	r.group = "Traffic"
	bind(r, &d.ConsumerRate, rate, "consumer-rate RATE", "throughput of one consumer").required("2500/s")
	bind(r, &d.Rate, rate, "rate RATE", "peak rate of the topic (default: from the input's timestamps)")
	bind(r, &r.input.Bucket, positiveDuration, "peak TIME", "window for finding the peak rate in the input").def("1m")
	bind(r, &d.GrowthPerYear, parseGrowth, "growth SHARE/PERIOD",
		"compound growth, such as 30%/y or 2%/mo").requires("horizon")
	bind(r, &d.HorizonYears, parseYears, "horizon TIME", "how long the plan must last, such as 2y").requires("growth")
	r.group = "Limits"
	bind(r, &d.Utilisation, units.ParseShare, "utilisation SHARE",
		"maximum utilisation of any partition or consumer").def("80%")
	bind(r, &d.Members, countList(maxMembers), "members,m N,...",
		"sizes of the consumer group (default: one per partition)")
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
	bind(r, &d.MaxImbalance, positive(units.ParseNumber), "max-imbalance RATIO",
		"maximum partition load divided by the mean")
	bind(r, &d.LatencyP99Seconds, parseSeconds, "latency-p99 TIME", "maximum p99 latency")
	bind(r, &d.MaxPartitions, partitionCount, "max-partitions N",
		"largest count to consider").def(plan.DefaultMaxPartitions)
	r.boolFlag(&d.KeepOrder, "keep-order", "never split a key")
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

// planSource reads the keys. Without --rate, it also sets the demand's rate from their timestamps.
func planSource(r *runner, path string, stated ingest.Settings, d *plan.Demand) (s plan.Source, err error) {
	if err := r.conflict("peak", "rate"); err != nil {
		return s, err
	}
	if d.From > 0 {
		stated.Partitions = []int{d.From}
	}
	read := readProfile
	if d.Rate > 0 {
		read, r.input.Bucket = readKeys, 0
	}
	in, err := r.readInput(path, stated, read)
	if errors.Is(err, profile.ErrBucketWidth) {
		err = usagef("--peak %v: %w", units.Duration(r.input.Bucket), err)
	}
	if err == nil && d.Rate == 0 {
		err = usePeakRate(r, in, d)
	}
	if err != nil {
		return s, err
	}
	if d.From == 0 && in.topic.Detected != "" && !r.isSet("per-tenant") {
		r.notef("planning a new topic; to grow the existing one, use --from %d", in.topic.Partitions)
	}
	s = plan.Source{
		Keys: in.keys, Client: in.topic.Clients[0], Encoding: in.topic.Encoding, RandomSeed: r.seed,
		Random: workload.IsKeySpace(path),
	}
	if r.redactor != nil {
		s.ShowKey, s.ShowTenant = r.redactor.Key, r.redactor.Tenant
	}
	return s, in.supports(s.Client, s.Encoding)
}

func usePeakRate(r *runner, in *input, d *plan.Demand) error {
	if in.profile == nil || in.profile.Timeline == nil {
		return usagef("%s has no timestamps; give the peak rate, for example --rate 10000/s", in.name)
	}
	timeline := in.profile.Timeline
	amounts := timeline.Records
	if d.By == placement.Bytes {
		amounts = timeline.Bytes
	}
	peak := slices.Max(amounts)
	if peak == 0 {
		return usagef("%s has no sizes; give --rate, or give --consumer-rate in records", in.name)
	}
	if len(amounts) <= 2 {
		r.note("the input may cover less than one --peak window, which makes the rate too low; use a longer input or set --rate")
	}
	d.Rate = float64(peak) / float64(timeline.Width)
	r.notef("the busiest %v starts at %s and has %s", units.Duration(r.input.Bucket),
		timeline.Start(slices.Index(amounts, peak)).Format(time.RFC3339), d.FormatRate(d.Rate))
	return nil
}
