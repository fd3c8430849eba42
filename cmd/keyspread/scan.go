package main

import (
	"cmp"
	"context"
	"io"
	"os"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scancmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var scanCommand = command{
	name:    "scan",
	args:    "[TOPIC]",
	summary: "Show the hot keys and balance of a live topic, or rank all topics by skew",
	help: `scan only reads, joins no consumer group, and stops at the topic's current end.
-o FILE saves a JSON profile, which other commands accept as INPUT. If FILE ends in .html, .md, .txt
or .csv, it gets the report instead. Ctrl-C saves what has been read. See "keyspread guide scan".

TOPIC is kafka://HOST:PORT/NAME, or a name with -b. Without a name, scan ranks all topics.
kafka://demo is a cluster inside the process, with synthetic topics.

Examples:
  keyspread scan kafka://demo
  keyspread scan kafka://demo/orders --group billing -o orders.json`,
	define: defineScan,
}

func defineScan(r *runner) action {
	var (
		address string
		top     int
		stated  formats.Settings
	)
	bind(r, &address, nonEmpty, "bootstrap-server,b ADDRESS", "brokers as HOST:PORT,... (default: bootstrap.servers)")
	bind(r, &r.source.Scan.Group, nonEmpty, "group NAME", "also show this consumer group's assignment and lag")
	bind(r, &r.source.Scan.Partitions, distinct(intList(0, profile.MaxPartitions)), "only-partitions N,...",
		"scan only these partitions, such as 0..5; combine the profiles with merge")
	bind(r, &top, intRange(1, profile.DefaultTopKeys), "top N", "number of hot keys to show").def(5)
	r.encodingFlag(&stated)
	r.group = inputGroup
	r.fieldFlags()
	r.memoryFlag()
	r.schemaFlags()
	r.kafkaFlags()
	r.outputFlags()
	r.chartFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		switch {
		case len(r.args) == 0:
			return rankTopics(r, address)
		case !input.IsTopic(r.args[0]):
			return scanTopic(r, input.TopicScheme+address+"/"+r.args[0], stated, top)
		case address != "":
			return nil, exit.Usagef("the URL names the brokers; remove -b")
		}
		if address, topic := input.SplitTopicURL(r.args[0]); topic == "" && !input.HasCredentials(address) {
			return rankTopics(r, address)
		}
		return scanTopic(r, r.args[0], stated, top)
	}
}

func rankTopics(r *runner, address string) (d *reports.Document, err error) {
	for _, flag := range []string{"group", "only-partitions", "sample", "key", "tenant", "top"} {
		if r.isSet(flag) {
			return nil, exit.Usagef("--%s needs a topic, as in keyspread scan kafka://localhost:9092/orders", flag)
		}
	}
	err = r.source.WithCluster(r.ctx, address, func(c *kafka.Client) error {
		ranking, err := scan.Rank(r.ctx, c, r.source.Scan.Since, r.source.Scan.Until)
		if err == nil {
			d = show(r, scancmd.RankingView, ranking)
		}
		return err
	})
	return d, err
}

func scanTopic(r *runner, url string, stated formats.Settings, top int) (*reports.Document, error) {
	if err := r.out.CheckPath(); err != nil {
		return nil, err
	}
	if r.out.Path != "" && !r.isSet("format") && ui.FormatOf(r.out.Path) != r.out.Format {
		r.out.Format = reports.JSON
	}
	if err := r.checkProfileOutput(); err != nil {
		return nil, err
	}
	handlesInterrupt.Store(true)
	slices.Sort(r.source.Scan.Partitions)
	r.source.KeepPartial = true
	r.source.Seed = 1
	in, encodingErr := r.source.Load(r.ctx, url, stated, formats.Buckets)
	if in == nil {
		return nil, encodingErr
	}
	r.ctx = context.WithoutCancel(r.ctx)
	// A wrong encoding must not be saved, nor cost the scan.
	if encodingErr == nil && in.Topic.Encoding != partition.Raw {
		in.Scan.KeyEncoding = in.Topic.Encoding.String()
	}
	file, err := in.Profile.File(profile.DefaultTopKeys)
	if err != nil {
		return nil, err
	}
	if r.out.Format == reports.JSON && r.out.ToFile() { // Save first, and then print the summary.
		if old, err := os.Stat(r.out.Path); err == nil && old.Size() > 0 && r.source.Stopped != nil {
			r.out.Path += ".partial" // The existing file may be a complete scan.
		}
		saved := &reports.Document{Result: file}
		if err := r.out.Write(func(w io.Writer) error { return reports.Encode(w, r.out.Format, saved) }); err != nil {
			return nil, err
		}
		r.console.Notef("saved the profile to %s", r.out.Path)
		r.out.Format = reports.Text
		r.out.Path = ""
	}
	if encodingErr != nil {
		return nil, encodingErr
	}
	r.source.AddFindings(in, stated)
	options := placement.Options{Top: top, Test: true, Seed: r.source.Seed}
	balance, err := placement.Spread(r.ctx, in.Traffic, in.Topic, options)
	if err != nil {
		return nil, err
	}
	balance.Input = in.Name
	summary, err := scancmd.SummarizeProfile(file, in.Topic.Encoding)
	if err != nil {
		return nil, err
	}
	d := show(r, scancmd.View, scancmd.Result{ProfileSummary: summary, Balance: balance})
	if r.out.Format == reports.JSON {
		d.Result = file
	}
	if r.source.Stopped == nil {
		return d, nil
	}
	return nil, cmp.Or(r.emit(d), r.source.Stopped)
}
