package plancmd

import (
	"cmp"
	"context"
	"strconv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

// This file completes a [plan.Demand] with all that the user has not stated. The facts come from a deployed plan,
// a scenario, the consumer groups of a live topic, its brokers and its records.
// The methods readBase, useScenario, watchGroups and Read run in that order. Only Read is required.

// A Draft is the part of a [Request] that describes the topic and its consumers. It is completed step by step.
type Draft struct {
	demand.Question
	Stated   Stated
	Name     string // of the topic; by default it comes from the input
	Brokers  string // their number, or a file that describes the topic; may be empty
	BasePath string // of the deployed plan; may be empty
	Watch    input.Groups

	Base *Base // set by [Request.Prepare]; nil without a BasePath

	input     *input.Result    // nil without an INPUT
	traffic   *traffic.Traffic // likewise
	topic     partition.Topic  // today, without its partition count
	liveTopic string           // the topic whose groups were watched
	groups    []*lag.Group     // the worst first
	planned   *lag.Group       // the group that the plan is for; nil if none has a suitable type

	shareGroups []string // all that read the live topic, even if another group is selected
}

// Stated says which parts of a draft come from the user, where their values do not show that. For example, 0
// partitions ask for a new topic if they are stated, and are otherwise replaced by the count of the input.
type Stated struct {
	Partitions, Replication, Joined             bool
	Rate                                        bool
	ConsumerClient, Assignor, MaxThreads, Watch bool
}

// measuresThroughput reports whether nothing states how fast a consumer is.
func (o *Draft) measuresThroughput() bool {
	return o.Flags.ConsumerRate == "" && o.Flags.ProcessingTime == "" && o.BasePath == ""
}

// Read reads the input and the cluster, without planning. [Request.Run] calls it.
func (o *Draft) Read(ctx context.Context) error {
	if o.Demand.ConsumerRate == 0 && !onlyLimitsWrites(o.Demand) {
		return exit.Usagef(demand.GiveRate)
	}
	if err := o.readCluster(ctx); err != nil {
		return err
	}
	if err := o.readKeys(ctx); err != nil {
		return err
	}
	o.Demand.Compacted = o.Demand.Compacted || o.compacted()
	if o.Demand.RetentionSeconds > 0 && o.Demand.Cluster == nil {
		return exit.Usagef("--retention also needs --brokers; see keyspread plan --help")
	}
	return nil
}

// readCluster reads --brokers. A described topic also supplies its name, partition count and replication factor.
func (o *Draft) readCluster(ctx context.Context) (err error) {
	if o.Brokers == "" {
		return nil
	}
	d := &o.Demand
	assignment, err := o.Source.ReadAssignment(ctx, o.Brokers, o.Name, cmp.Or(d.Replication, plan.DefaultReplication), o.Stated.Replication)
	if err != nil {
		return err
	}
	o.Demand.Cluster = assignment
	switch n := len(assignment.Partitions); {
	case n == 0:
	case o.Stated.Partitions && d.Partitions == 0: // A new topic replaces the described one, on the same brokers.
		d.Compacted = d.Compacted || assignment.Compacted
		d.Replication = assignment.Replication()
		if d.Cluster, err = cluster.New(len(assignment.Brokers), d.Replication); err != nil {
			return err
		}
		d.Cluster.Brokers = assignment.Brokers
	case o.Stated.Partitions && d.Partitions != n:
		return exit.Usagef("%s has %d partitions, not %d; remove -p", o.Brokers, n, d.Partitions)
	default:
		d.Partitions = n
		d.Replication = assignment.Replication()
		o.Name = assignment.Topic
	}
	return nil
}

// readKeys fills in the traffic and the topic.
func (o *Draft) readKeys(ctx context.Context) error {
	d := &o.Demand
	if d.Partitions > 0 {
		o.Settings.Partitions = []int{d.Partitions}
	}
	if o.Demand.AssumeEvenLoad {
		o.topic = o.Settings.Topic()
		o.Name = cmp.Or(o.Name, "topic")
		if o.Demand.Choice.LimitsTenants() {
			return exit.Usagef("--choice %s needs keys with tenants; give an INPUT, and name its field with --tenant", o.Demand.Choice)
		}
		if o.Settings.Encoding != nil || o.Source.Options().Files.Coverage > 0 || o.Flags.Peak != "" {
			return exit.Usagef("--key-encoding, --coverage and --peak-window need keys; give an INPUT")
		}
		return nil
	}
	path := o.Path
	o.Settings.WhatIf = o.Stated.Partitions && o.Settings.Partitions == nil
	in, err := o.ReadKeys(ctx)
	if err == nil && o.Base != nil {
		err = o.Base.StripSalts(in.Input)
	}
	if err != nil {
		return err
	}
	if d.Choice.LimitsTenants() && in.Traffic.Keys != nil && in.Traffic.Keys.HasRemainder() {
		return exit.Usagef("quotas need the whole rate of each tenant, but the input lists only some keys; " +
			"export all keys, or a random sample of the records")
	}
	o.input = in
	o.traffic = in.Traffic
	d.Joined = d.Joined || finding.Has(in.Traffic.Findings, formats.WindowedKeys) // Kafka Streams has state by partition.
	o.topic = in.Topic.Resized(0)                                                 // The demand has the count.
	if !o.Stated.Partitions && input.HasOwnCount(path, in.Input) {
		d.Partitions = cmp.Or(d.Partitions, in.Topic.Partitions)
	}
	o.Name = cmp.Or(o.Name, input.TopicName(path, in.Input))
	if o.Base != nil {
		o.applyBase(in.Input)
	}
	if in.Scan != nil {
		return o.useScan(ctx, in.Input)
	}
	return nil
}

// useScan takes the brokers from a scanned topic, unless flags set them.
func (o *Draft) useScan(ctx context.Context, in *formats.Input) (err error) {
	d, scan := &o.Demand, in.Scan
	o.decodeHotKeys()
	if scan.Assignment == nil || d.Cluster != nil {
		return nil
	}
	if !o.Stated.Replication {
		d.Replication = scan.Assignment.Replication()
	}
	if d.Partitions == scan.Partitions && d.Replication == scan.Assignment.Replication() {
		d.Cluster = scan.Assignment
		return nil
	}
	brokers := strconv.Itoa(len(scan.Assignment.Brokers))
	if d.Cluster, err = o.Source.ReadAssignment(ctx, brokers, o.Name, d.Replication, false); err != nil {
		return err
	}
	d.Cluster.Brokers = scan.Assignment.Brokers
	return nil
}

// compacted reports whether --brokers, a live topic or a profile says that the topic is compacted.
func (o *Draft) compacted() bool {
	says := func(a *cluster.Assignment) bool { return a != nil && a.Compacted }
	return says(o.Demand.Cluster) || o.input != nil && o.input.Scan != nil && says(o.input.Scan.Assignment)
}

// useScenario takes the consumer group from a scenario, as far as no flag describes it.
func (o *Draft) useScenario(ctx context.Context) error {
	if !input.IsScenario(o.Path) || o.Base != nil {
		return nil
	}
	_, defaults, err := o.Source.ScenarioDefaults(ctx, o.Path, new(scenario.Options))
	if err != nil {
		return err
	}
	d, group := &o.Demand, defaults.Group
	unit := placement.Records
	if group.Service.PerByte {
		unit = placement.Bytes
	}
	if d.ConsumerRate == 0 {
		if err := o.ConvertRate(unit); err != nil {
			return err
		}
		d.ConsumerRate = cmp.Or(group.Service.Rate, units.Round(1e9/group.Service.Mean(), 6)) // Quantiles have no rate.
		d.PerThread = group.Threads > 1
		// A handler that takes under a millisecond hardly waits, so threads would not help it.
		if seconds := 1 / d.ConsumerRate; !d.PerThread && unit == placement.Records && seconds >= 0.001 {
			o.Source.Console.Notef("the consumers of %s have no threads; to allow them, add --processing-time %v", o.Path,
				units.Duration(units.Round(seconds*1e9, 3)))
		}
	}
	d.ConstantTimes = group.Service.Distribution == sim.Constant
	if d.PerThread || group.Threads <= 1 { // The stated rate of a whole consumer includes its threads.
		d.Threads = group.Threads
	}
	if !o.Stated.MaxThreads && group.Threads > plan.DefaultMaxThreads {
		d.MaxThreads = group.Threads
	}
	if group.ParallelPartitions {
		o.Source.Console.Notef("the consumers of %s process partitions in parallel, so each partition counts as a consumer",
			o.Path)
	}
	isNew := d.Partitions == 0 && (o.Stated.Partitions || defaults.Partitions == nil)
	// A plan never shrinks today's group, so a lower --max-consumers must replace the scenario's.
	withinLimit := d.MaxConsumers == 0 || group.Consumers <= d.MaxConsumers
	if !isNew && !group.ParallelPartitions && withinLimit {
		d.Consumers = cmp.Or(d.Consumers, group.Consumers)
	}
	d.Assignor = cmp.Or(d.Assignor, group.Assignor)
	d.WindowSeconds = cmp.Or(d.WindowSeconds, defaults.Peak.Seconds())
	return nil
}
