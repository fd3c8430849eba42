package simulatecmd

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

// A Generation says which records to write. Its Path is a scenario, a saved plan or a description.
type Generation struct {
	Live
	TopicName string // or a kafka:// URL; without one, the records become a trace
}

// Run writes the records of the first strategy and partition count, either to the topic or to out.
func (o *Generation) Run(ctx context.Context, out *ui.Writer) error {
	if input.IsTopic(out.Path) {
		return exit.Usagef("-o names a file; write to a topic with --topic")
	}
	if err := o.splitURL(); err != nil {
		return err
	}
	loaded, err := o.loadWorkload(ctx)
	if err != nil {
		return err
	}
	out.PrintAssumptions(words.Assumptions(slices.DeleteFunc(o.Assumptions, leavesRecordsAlone)))
	cases := loaded[0].Cases()
	first := cases[0]
	if keys := first.Traffic.Keys; keys != nil && keys.HasRemainder() && first.Topic.Encoding != partition.Raw {
		return exit.Usagef("the unlisted keys get generated names, which are not valid %v keys; "+
			"add --set topic.keyEncoding=raw, or --coverage 100%% for only the listed keys", first.Topic.Encoding)
	}
	if len(cases) > 1 {
		o.Source.Console.Notef("using the first of several choices: %s with %s; select another with --strategy and -p",
			first.FullLabel(), units.Plural(first.Topic.Partitions, "partition"))
	}
	if o.TopicName == "" && !o.DryRun {
		return writeTrace(ctx, out, first)
	}
	w, err := verify.NewWorkload(ctx, first)
	if err != nil {
		return err
	}
	if o.TopicName == "" {
		o.Source.Console.Notef("dry run: would write a trace of %s", units.Plural(w.Records, "record"))
		return nil
	}
	return o.produce(ctx, w)
}

// leavesRecordsAlone reports whether an assumption says nothing about the generated records that the user could want to correct.
func leavesRecordsAlone(a finding.Assumption) bool {
	return !slices.Contains([]finding.Setting{finding.Partitions, finding.KeyCount, finding.OtherKeys, finding.OtherTenants}, a.Setting)
}

// splitURL takes the address and the name of the topic from a URL.
func (o *Generation) splitURL() error {
	if !input.IsTopic(o.TopicName) {
		return nil
	}
	if o.Address != "" {
		return exit.Usagef("the URL names the brokers; remove -b")
	}
	o.Address, o.TopicName = input.SplitTopicURL(o.TopicName)
	if o.TopicName == "" {
		return exit.Usagef("the URL names no topic; write it like kafka://localhost:9092/orders")
	}
	return nil
}

// loadWorkload is like load, and also takes a description without any consumers.
func (o *Generation) loadWorkload(ctx context.Context) ([]*scenario.Scenario, error) {
	path := o.Path
	if !traffic.IsKeySpace(path) || len(o.Inputs) > 0 {
		return o.load(ctx)
	}
	space, err := traffic.ParseKeySpace(path)
	rate := o.Demand.PeakRate
	switch {
	case err != nil:
		return nil, exit.UsageError(err)
	case o.Source.Options().Files.Coverage > 0:
		return nil, exit.Usagef("%s: %w", path, formats.ErrNoCounts)
	case rate == 0:
		return nil, exit.Usagef("%s has no rate; add one, as in --rate 1k/s", path)
	}
	t := &traffic.Traffic{
		Users: space.Users(), Tenants: space.Tenants, Key: cmp.Or(o.Source.Options().Files.Columns.Key, space.Key),
		Rate: rate, Duration: time.Minute, // the window in which a plan looks for the peak
	}
	if space.Records != traffic.DefaultRecords {
		t.Duration = max(1, time.Duration(float64(space.Records)/rate*float64(time.Second))) // 0 would count as missing.
	}
	topic := formats.Settings{}.Topic()
	counts, assumed := o.Source.PartitionsOrDefault(o.Partitions, topic)
	o.Assumptions = slices.Concat(assumed, traffic.Assumptions(path, t.Key))
	partitions := counts[0]
	s := &scenario.Scenario{
		Name: "generated", Seed: 1, Workload: scenario.WorkloadOf(path, t), Topic: scenario.TopicOf(topic, partitions),
		Strategies: []scenario.Spec{scenario.SpecOf(&strategy.KeyHash{})},
	}
	// A scenario needs consumers. Even load fills half of these, so that a strategy treats only keys that stand out.
	s.Consumers.Service.Rate = &units.Rate{PerSecond: 2 * rate / float64(partitions)}
	return o.Expand(s, t, o.Options, o.Sweeps)
}

// produce writes a workload to the topic.
func (o *Generation) produce(ctx context.Context, w *verify.Workload) error {
	topic := o.TopicName
	cluster, err := o.cluster()
	if err == nil {
		err = w.Check(ctx, *cluster, topic)
	}
	if err != nil {
		return err
	}
	verb := "will"
	if o.DryRun {
		verb = "dry run: would"
	}
	o.Source.Console.Notef("%s write %s to topic %q, for %s", verb, describeWorkload(w), topic, units.FormatSeconds(w.Seconds))
	if o.DryRun {
		return nil
	}
	o.HandlesInterrupt.Store(true)
	bar := o.Source.Console.Progress(topic, ui.ShareSteps)
	written, findings, err := w.Produce(ctx, *cluster, topic, bar.Reach)
	bar.Close()
	o.Source.Console.Notef("the broker acknowledged %s", units.Plural(written, "record"))
	o.InputFindings = append(o.InputFindings, findings...)
	return err
}
