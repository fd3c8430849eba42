package main

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/plancmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
)

const defaultClient = "java"

const inputHelp = `INPUT gives the keys: a file, a live topic as kafka://HOST:PORT/TOPIC, example:airports, a scenario,
or a description such as keys=5M,top-key=0.3% (5 million keys; the largest has 0.3% of the records).`

const scenarioHelp = `A SCENARIO describes the traffic and the setup. It is a YAML file, - for standard input, or the name
of a built-in scenario.`

// inputFlags declares the flags that control how key files are read.
func (r *runner) inputFlags() {
	r.group = inputGroup
	o := &r.reading.Files
	o.Note = func(line string) { r.console.Note(line) } // The console does not exist yet.
	bind(r, &o.Format, formats.ParseFormat, "input-format FORMAT",
		strings.Join(formats.FormatNames(), ", ")).def(formats.Auto)
	r.flag("columns ROLE=COLUMN,...",
		"the columns of a file that have the count, bytes, time and partition, such as count=events",
		func(text string) error {
			columns, err := formats.ParseColumns(text)
			// The columns of a saved plan are applied after --key and --tenant, and must not replace them.
			columns.Key, columns.Tenant = o.Columns.Key, o.Columns.Tenant
			o.Columns = columns
			return err
		})
	r.fieldFlags()
	r.flag("null-marker TEXT", "text that stands for the null key", func(text string) error {
		o.NullMarker, o.HasNullMarker = text, true
		return nil
	})
	r.flag("totals KEY,...", "the rows of a table that are totals and not keys, or none (default: detected)",
		func(text string) error {
			o.Totals = []string{}
			if text != "none" {
				o.Totals = strings.Split(text, ",")
			}
			return nil
		})
	bind(r, &o.Coverage, positive(units.ParseShare), "coverage SHARE",
		"for a table of only the largest keys: their share of all records, such as 30%")
	bind(r, &o.SkipBad, intRange(0, math.MaxInt32), "skip-bad N", "skip up to N invalid lines, with a warning")
	r.memoryFlag()
	r.schemaFlags()
	r.kafkaFlags()
}

func (r *runner) fieldFlags() {
	c := &r.reading.Files.Columns
	r.flag("key FIELD", "the field that is the key: a column of a file, by name or position; "+
		"or in a topic value:PATH, header:NAME, key:PATH or key:/REGEX/. "+
		"A template builds a key, as in {customer}:{order%8}, {site}-{time/1h} or {key}:{random%16}",
		r.setKeys)
	bind(r, &c.Tenant, nonEmpty, "tenant FIELD", "the field that is the tenant, written as for --key")
}

// setKeys parses the value of --key.
func (r *runner) setKeys(text string) error {
	keys, err := keytemplate.ParseList(text)
	if err != nil {
		return err
	}
	for _, key := range keys {
		r.keys = append(r.keys, key.String())
	}
	if len(r.keys) > 1 && !r.comparesKeys {
		return fmt.Errorf("only simulate and plan compare several keys; give one, as in --key %s", words.ShellQuote(r.keys[0]))
	}
	r.reading.Files.Columns.Key = r.keys[0]
	return nil
}

func (r *runner) memoryFlag() {
	o := &r.reading.Files
	r.flag("memory SIZE", "memory limit; beyond it, only a sample of the rare keys is counted", func(text string) error {
		size, err := positiveSize(text)
		o.Memory = formats.NewMemoryLimit(size)
		limitHeap(size)
		return err
	}).def("2GiB")
}

func (r *runner) schemaFlags() {
	s := &r.reading.Topics
	s.Enabled = true
	bind(r, &s.RegistryURL, nonEmpty, "schema-registry URL", "Schema Registry that decodes the records; see keyspread guide inputs")
	bind(r, &s.KeySchemas, serde.Open, "key-schema FILE", "schema of the keys, as .avsc or .proto")
	bind(r, &s.ValueSchemas, serde.Open, "value-schema FILE", "schema of the values, as .avsc or .proto")
}

func (r *runner) kafkaFlags() {
	o, now := &r.reading.Topics.Scan, time.Now()
	parseTime := func(text string) (time.Time, error) { return parseTime(text, now) }
	r.group = recordsGroup
	bind(r, &o.Since, parseTime, "since TIME", "start at this time, such as 1h (ago) or 2026-01-05T12:00:00Z")
	bind(r, &o.Until, parseTime, "until TIME", "end before this time")
	r.flag("sample SHARE|N", "read about this much, such as 1% or 1e6 records, from all partitions",
		func(text string) (err error) {
			if strings.HasSuffix(text, "%") {
				o.SampleShare, err = positive(units.ParseShare)(text)
			} else if o.SampleRecords, err = positive(units.ParseCount)(text); err != nil {
				err = fmt.Errorf("%q is not a percentage or a number of records; write it like 1%% or 100000", text)
			}
			return err
		})
	r.flag("max-rate RATE", "read at most this fast, such as 20MB/s or 50000/s", func(text string) (err error) {
		if o.MaxRate, err = units.ParseRate(text); err == nil && o.MaxRate.PerSecond < 1 {
			err = fmt.Errorf("%q is less than 1/s; write it like 20MB/s", text)
		}
		return err
	})
	r.connectionFlags()
}

func (r *runner) connectionFlags() {
	o := &r.reading.Topics.Connection
	r.group = connectionGroup
	bind(r, &o.ConfigFile, nonEmpty, "command-config FILE", "file of Kafka client properties; see keyspread guide connect")
	bindRepeated(r, &o.Properties, nonEmpty, "X KEY=VALUE", "set a client property")
	bind(r, &o.Timeout, positiveDuration, "timeout TIME", "fail after this long without progress").def("30s")
}

func (r *runner) seedFlag() {
	bind(r, &r.reading.Seed, parseSeed, "seed SEED", "seed for generated keys and random sampling").def(1)
}

const (
	clientUsage = "the producers' client, which decides the hash; see keyspread map --clients " +
		"(default: detected, or " + defaultClient + ")"
	partitionsUsage = "partition counts, such as 6,12 or 24..48 (default: detected, or 12)"
	encodingUsage   = "how the producers serialise keys, such as int64 or uuid (default: detected, or raw, which is the key's text)"
)

// parseEncoding finds the source when the flag is applied, because no source exists when the flag is declared.
func (r *runner) parseEncoding(name string) (partition.KeyEncoding, error) {
	if r.source == nil { // The correction of a refused line only asks whether the name is an encoding.
		return partition.ParseKeyEncoding(name)
	}
	return r.source.ParseEncoding(name)
}

func (r *runner) encodingFlag(s *formats.Settings) {
	bind(r, &s.Encoding, optional(r.parseEncoding), "key-encoding NAME", encodingUsage)
}

func (r *runner) clientFlag(s *formats.Settings) {
	r.flag("client,c NAME", clientUsage, func(name string) error {
		if strings.Contains(name, ",") {
			return fmt.Errorf("give one client; all producers of a topic must hash alike, as keyspread map --client %s shows", name)
		}
		client, err := parseClient(name)
		s.Clients = []*partition.Client{client}
		return err
	})
}

func (r *runner) consumerClientFlag() {
	r.flag("consumer-client NAME", "client library of the consumers, such as kafka-streams (default: --client)",
		func(name string) error {
			_, err := clientlib.Lookup(name)
			return err
		})
}

// consumerClient names the library of the consumers. It reads the text of --client, because an alias such as
// kafka-streams says more about the consumers than its partitioner does.
func (r *runner) consumerClient() string {
	return cmp.Or(r.cli.String("consumer-client"), r.cli.String("client"))
}

// readingFlags returns the flags that another command needs to read the same records, quoted for a shell.
func (r *runner) readingFlags(except ...string) (flags []string) {
	for _, flag := range []string{
		"null-marker", "input-format", "columns", "totals", "coverage", "skip-bad",
		"since", "until", "sample", "max-rate", "key", "tenant", "command-config",
	} {
		if r.isSet(flag) && !slices.Contains(except, flag) {
			flags = append(flags, fmt.Sprintf("--%s=%s", flag, words.ShellQuote(r.cli.String(flag))))
		}
	}
	return flags
}

// describeInput sets those options of the source that follow from several flags, or from the flags of other groups.
func (r *runner) describeInput() {
	s := &r.reading
	s.NeedsColumns = r.isSet("tenant", "columns")
	s.NeedsFile = r.isSet("input-format", "null-marker", "skip-bad") ||
		r.isSet("columns") && r.cli.String("columns") != "partition=-"
	s.AllClients = r.cli.String("client") == "all"
	s.ComparesClients = s.AllClients || strings.Contains(r.cli.String("client"), ",")
	s.Generated.OverridesSeed = r.isSet("seed")
	s.Generated.RecordSize = r.cli.String("record-size")
	// The flag has been checked, unless the command has none.
	s.Generated.Peak, _ = units.ParseDuration(r.cli.String("peak-window"))
	s.Generated.ScenarioFix = func(path string) string {
		reading := append([]string{words.ShellQuote(path)}, r.readingFlags()...)
		if r.isSet("peak-factor") {
			reading = append(reading, "--peak-factor", r.cli.String("peak-factor"))
		}
		return fmt.Sprintf("make one with keyspread simulate %s --rate %s --consumer-rate 2500/s --show",
			strings.Join(reading, " "), cmp.Or(r.cli.String("rate"), "10000/s"))
	}
}

// readAsPlanned selects the fields of a later input that a plan has selected in its own, unless flags say otherwise.
func (r *runner) readAsPlanned(source *input.Reader, planPath, later string) (*input.Reader, error) {
	flags := input.PlannedFields(planPath, later)
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		if flags[name] == "" || r.isSet(name) {
			delete(flags, name)
			continue
		}
		r.console.Notef("reading with --%s %s, as for %s", name, words.ShellQuote(flags[name]), planPath)
	}
	return r.setFlags(source, flags)
}

// trafficFlags defines the rates. The demand has the unit of --rate, until describeQuestion gives it that of the consumers.
func trafficFlags(r *runner, d *plan.Demand) {
	d.MaxSimulatedRecords, d.MaxKeySets = r.maxRecords, r.maxKeySets
	rate := positive(func(text string) (float64, error) {
		rate, err := units.ParseRate(text)
		d.By = unitOf(rate)
		return rate.PerSecond, err
	})
	bind(r, &d.ConsumerRate, rate, "consumer-rate RATE",
		"the most that one consumer can process, in records (10k/s) or bytes (20MB/s)")
	const processingTime = "mean time that one thread needs for a record, such as 5ms; instead of --consumer-rate"
	r.flag("processing-time TIME", processingTime, func(text string) error {
		seconds, err := parseSeconds(text)
		d.By = placement.Records
		d.ConsumerRate = 1 / seconds
		d.PerThread = true
		return err
	})
	bind(r, &d.PeakRate, rate, "rate RATE",
		"peak rate of the topic, in records (5k/s) or bytes (40MB/s) (default: from the input's timestamps)")
	r.peakFactorFlag(&d.PeakRate, &d.PeakFactor)
	bind(r, &d.WindowSeconds, parseSeconds, "peak-window TIME",
		"if the input has timestamps, the peak is its busiest period of this length (default: 1m)")
	bind(r, &d.GrowthPerYear, parseGrowth, "growth SHARE/PERIOD",
		"compound growth of the traffic, such as 30%/y or 2%/mo; needs --horizon").requires("horizon")
	bind(r, &d.HorizonYears, parseYears, "horizon TIME", "how long the growth lasts, such as 2y").requires("growth")
	r.flag("record-size SIZE", "mean size of a record, such as 1kB, which converts between records and bytes",
		func(text string) error {
			size, err := positiveSize(text)
			d.RecordBytes = float64(size)
			return err
		})
}

func unitOf(rate units.Rate) placement.Weight {
	if rate.Bytes {
		return placement.Bytes
	}
	return placement.Records
}

// peakFactorFlag declares the flag that turns --rate from a mean into the peak. Declare --rate first, and pass on
// [runner.meanRate] for the case that the flag is missing.
func (r *runner) peakFactorFlag(rate, factor *float64) {
	r.flag("peak-factor F", "if --rate is a mean, such as 50M/day: the peak is F times that", func(text string) (err error) {
		*factor, err = parsePeakFactor(text)
		*rate *= *factor
		return err
	}).requires("rate")
}

// meanRate returns --rate if that is a mean whose peak no flag states.
func (r *runner) meanRate() demand.Mean {
	if rate := r.cli.String("rate"); units.IsMeanRate(rate) && !r.isSet("peak-factor") {
		return demand.Mean(rate)
	}
	return ""
}

// describeQuestion gives a question its input, and the text of its flags.
func (r *runner) describeQuestion(q *demand.Question) error {
	q.Source = r.source
	q.Path = r.cli.Args().First()
	q.Demand.AssumeEvenLoad = len(r.args) == 0
	q.Mean = r.meanRate()
	if q.Mean != "" && q.Demand.AssumeEvenLoad {
		return q.Mean.Refuse()
	}
	q.Flags = demand.Flags{
		Rate:           r.cli.String("rate"),
		ConsumerRate:   r.cli.String("consumer-rate"),
		ProcessingTime: r.cli.String("processing-time"),
		Peak:           r.cli.String("peak-window"),
	}
	if !r.isSet("processing-time", "consumer-rate") {
		return nil
	}
	consumer, _ := units.ParseRate(q.Flags.ConsumerRate) // Without that flag, the unit is records.
	return cmp.Or(r.conflict("processing-time", "consumer-rate"), q.ConvertRate(unitOf(consumer)))
}

// describeDraft gives a draft its input, and tells it what the user has stated.
func (r *runner) describeDraft(d *plancmd.Draft) error {
	d.Stated = plancmd.Stated{
		Partitions:     r.isSet("partitions"),
		Replication:    r.isSet("replication"),
		Joined:         r.isGiven("joined"), // Unlike isSet, this counts --joined=false.
		Rate:           r.isSet("rate"),
		ConsumerClient: r.isSet("consumer-client"),
		Assignor:       r.isSet("assignor"),
		MaxThreads:     r.isSet("max-threads"),
		Watch:          r.isSet("group", "observe"),
	}
	return r.describeQuestion(&d.Question)
}

func (r *runner) overrideFlags(o *scenario.Options) {
	bindRepeated(r, &o.Set, nonEmpty, "set PATH=VALUE", "override a field of the scenario, such as workload.rate=8000/s")
	bind(r, &o.Seed, optional(parseSeed), "seed SEED", "override the random seed")
}
