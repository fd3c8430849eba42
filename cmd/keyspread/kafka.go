package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/console"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
	"github.com/keyspread/keyspread/partition"
)

const (
	topicScheme = "kafka://"
	demoAddress = "demo" // stands for the in-process cluster
)

// kafkaOptions holds the flags for reading a topic.
type kafkaOptions struct {
	scan.Options
	configFile  string
	properties  []string
	timeout     time.Duration
	keepPartial bool  // continue with the records of a scan that ended early
	stopped     error // why the scan ended early
	opened      bool
	clock       scan.Clock // of the open cluster; nil means real time
}

func (r *runner) kafkaFlags() {
	o, now := &r.kafka, time.Now()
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
	o := &r.kafka
	r.group = connectionGroup
	bind(r, &o.configFile, nonEmpty, "command-config FILE", "client properties; see keyspread guide connect")
	bindRepeated(r, &o.properties, nonEmpty, "X KEY=VALUE", "set a client property")
	bind(r, &o.timeout, positiveDuration, "timeout TIME", "fail after this long without progress").def("30s")
}

func parseTime(text string, now time.Time) (time.Time, error) {
	if ago, err := units.ParseDuration(text); err == nil {
		return now.Add(-ago), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	return now, fmt.Errorf("%q is not a duration, a date or a time with a zone; write it like 1h or 2026-01-05T12:00:00Z", text)
}

// checkRecordFlags returns an error if a flag that selects records had no topic to apply to.
func (r *runner) checkRecordFlags() error {
	for _, o := range r.options {
		if o.group == recordsGroup && r.isSet(o.names[0]) && !r.kafka.opened {
			return exit.Usagef("--%s applies only to a topic, such as kafka://localhost:9092/orders; remove it", o.names[0])
		}
	}
	return nil
}

func (r *runner) kafkaConfig(overrides ...string) (*kafka.Config, error) {
	if err := r.protectInput(r.kafka.configFile); err != nil {
		return nil, err
	}
	config, err := kafka.LoadConfig(r.kafka.configFile, slices.Concat(r.kafka.properties, overrides), os.Environ())
	if err != nil {
		return nil, exit.UsageError(err)
	}
	return config, nil
}

// withCluster connects to a cluster for the duration of use.
func (r *runner) withCluster(address string, use func(*kafka.Client) error) error {
	o := &r.kafka
	o.opened = true
	if !o.Until.IsZero() && !o.Since.Before(o.Until) {
		return exit.Usagef("--since must be earlier than --until, as in --since 2h --until 1h")
	}
	config, err := r.kafkaConfig()
	if address == demoAddress && err == nil {
		demo, err := scan.StartDemo(r.ctx)
		if err != nil {
			return err
		}
		defer demo.Close()
		o.clock = demo
		address = demo.ListenAddrs()[0]
		config = new(kafka.Config)
	}
	if err != nil {
		return err
	}
	o.Uncommitted = config.Get("isolation.level") == "read_uncommitted"
	client, err := kafka.Connect(r.ctx, config, address, o.timeout)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(client)
}

func isTopic(path string) bool { return strings.HasPrefix(path, topicScheme) }

func splitTopicURL(url string) (address, topic string) {
	url = strings.TrimPrefix(url, topicScheme)
	i := strings.LastIndexByte(url, '/')
	if i < 0 {
		return url, ""
	}
	return url[:i], url[i+1:]
}

func hasCredentials(url string) bool { return strings.ContainsAny(url, "@?") }

func parseTopicURL(url string) (address, topic string, err error) {
	address, topic = splitTopicURL(url)
	switch {
	case hasCredentials(url): // The message leaves out the URL, which may hold a password.
		err = exit.Usagef("a Kafka address cannot have credentials or options; use --command-config client.properties")
	case topic == "" || !isTopic(url):
		err = exit.Usagef("%s names no topic; write it like kafka://localhost:9092/orders", url)
	}
	return address, topic, err
}

// openTopic returns the records of kafka://ADDRESS/TOPIC. It connects when they are read.
func (r *runner) openTopic(url string) (io.ReadCloser, string, error) {
	address, topic, err := parseTopicURL(url)
	switch {
	case r.schemas == nil:
		return nil, "", exit.Usagef("this command reads files, not topics; give a file")
	case err != nil:
		return nil, "", err
	case r.isSet("input-format", "null-marker", "skip-bad"),
		r.isSet("columns") && r.cli.String("columns") != "partition=-":
		return nil, "", exit.Usagef("--columns, --input-format, --null-marker and --skip-bad apply only to files; remove them")
	}
	keys, values, err := r.schemas()
	if err != nil {
		return nil, "", err
	}
	o := &r.kafka
	o.KeyName = r.input.Columns.Key
	if o.Key, err = selectField("key", o.KeyName, keys, values); err != nil {
		return nil, "", err
	}
	if o.Tenant, err = selectField("tenant", r.input.Columns.Tenant, keys, values); err != nil {
		return nil, "", err
	}
	return input.Records(func(add func(*input.Record) error) (result *profile.Scan, err error) {
		bar := r.console.Progress(topic, console.ShareSteps)
		defer bar.Close()
		o.Progress = bar.Reach
		err = r.withCluster(address, func(c *kafka.Client) error {
			if o.clock != nil {
				o.Now = o.clock.Now()
			}
			result, err = scan.Read(r.ctx, c, topic, o.Options, add)
			return err
		})
		if result != nil && address == demoAddress {
			result.TopicID = ""
			result.Until = o.Until.UTC() // Each run has a new ID and time, but the same records.
		}
		if result != nil && o.keepPartial {
			o.stopped = err
			err = nil
		}
		return result, err
	}), url, nil
}

// selectField returns the function that reads the value of --key or --tenant from a record, or nil if it is not set.
func selectField(flag, field string, keys, values *serde.Schemas) (serde.Field, error) {
	if field == "" {
		return nil, nil
	}
	selector, err := serde.ParseSelector(field)
	if err != nil {
		return nil, exit.Usagef("--%s: %w", flag, err)
	}
	return selector.Bind(keys, values), nil
}

// decodeHint says how to get the values of binary keys.
func decodeHint(in *input.Input) string {
	if finding.Has(in.Traffic.Findings, input.SeveralSchemas) {
		return "to decode them, select a period with one schema ID with --since and --until"
	}
	return "decode them with --schema-registry, --key-schema, or an encoding such as --key-encoding int64"
}

// undecoded reports whether the input is a topic with binary keys of an unknown type.
func undecoded(in *input.Input, stated input.Settings) bool {
	return in.Scan != nil && in.Scan.KeyField == "" && stated.Encoding == nil && in.Topic.Encoding == partition.Hex
}
