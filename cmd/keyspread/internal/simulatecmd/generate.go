package simulatecmd

import (
	"context"
	"slices"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

// A Generation says which records to write. Its source is a scenario, a saved plan or a description.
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
	loaded, s, err := o.Study.Scenario(ctx)
	if err != nil {
		return err
	}
	o.Findings = s.Findings
	if s.Source.Kind == input.Description { // A file has chosen its own traffic.
		out.PrintAssumptions(words.Assumptions(slices.DeleteFunc(s.Assumptions(loaded, 0), leavesRecordsAlone)))
	}
	cases := loaded.Cases()
	first := cases[0]
	if err := scenario.CheckRecords(first.Traffic.Records()); err != nil {
		return err
	}
	if keys := first.Traffic.Keys; keys != nil && keys.HasRemainder() && first.Topic.Encoding != partition.Raw {
		return exit.Usagef("the unlisted keys get generated names, which are not valid %v keys; "+
			"add --set topic.keyEncoding=raw, or --coverage 100%% for only the listed keys", first.Topic.Encoding)
	}
	if len(cases) > 1 {
		o.Reader.Console.Notef("using the first of several choices: %s with %s; select another with --strategy and -p",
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
		o.Reader.Console.Notef("dry run: would write a trace of %s", units.Plural(w.Records, "record"))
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
	o.Reader.Console.Notef("%s write %s to topic %q, for %s", verb, describeWorkload(w), topic, units.FormatSeconds(w.Seconds))
	if o.DryRun {
		return nil
	}
	o.HandlesInterrupt.Store(true)
	bar := o.Reader.Console.Progress(topic, ui.ShareSteps)
	written, findings, err := w.Produce(ctx, *cluster, topic, bar.Reach)
	bar.Close()
	o.Reader.Console.Notef("the broker acknowledged %s", units.Plural(written, "record"))
	o.Findings = append(o.Findings, findings...)
	return err
}
