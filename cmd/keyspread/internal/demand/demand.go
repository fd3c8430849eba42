// Package demand holds an INPUT with its rates, for plan and simulate. [Question.ReadKeys] reads the INPUT, and
// [Question.Explain] gives the library's errors their flags.
package demand

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// A Question is an INPUT with the rates that the user has stated for it.
type Question struct {
	Source   *input.Reader
	Path     string // the INPUT; without one, set Demand.AssumeEvenLoad
	Demand   plan.Demand
	Mean     Mean // set while Demand.PeakRate is still a mean
	Settings formats.Settings
	Flags    Flags

	// InputFindings are for the output, beside the result of the command. Reading adds to them, and a result that takes
	// one over removes it here. A copy of the question, as for one of several keys, collects its own.
	InputFindings []finding.Finding
}

// Flags holds values as the user wrote them. A value is empty if its flag is absent.
type Flags struct{ Rate, ConsumerRate, ProcessingTime, Peak string }

// GiveRate is the fix for a missing throughput.
const GiveRate = "give the throughput of one consumer, such as --consumer-rate 2500/s or --processing-time 20ms"

// ConvertRate gives the demand the unit of its consumers. If Demand.PeakRate is in the other unit, Demand.RecordBytes converts
// that rate. Without a size, the result is a usage error.
func (q *Question) ConvertRate(unit placement.Weight) error {
	d := &q.Demand
	switch {
	case cmp.Or(d.By, unit) == unit:
	case d.RecordBytes == 0:
		return exit.Usagef("--rate: %q is in %s, but is needed in %s; add the mean size of a record, as in --record-size 1kB",
			q.Flags.Rate, d.By, unit)
	case unit == placement.Bytes:
		d.PeakRate *= d.RecordBytes
	default:
		d.PeakRate /= d.RecordBytes
	}
	d.By = unit
	return nil
}

// ReadKeys reads the INPUT in the detail that the planner needs. Demand.PeakRate is a peak afterwards, and Source is
// the Reader that was derived for this read.
func (q *Question) ReadKeys(ctx context.Context) (*input.Result, error) {
	q.Source = q.Source.With(func(options *input.Options) {
		options.Generated.Detail = traffic.HeavyKeys
		options.Seed = 1 // Synthetic keys must not change with --seed, or the plan could.
		options.Files.Windows = windowsOf(q.Demand)
		if q.Demand.By != placement.Bytes && q.Mean == "" {
			options.Files.Rate = q.Demand.PeakRate
		}
		options.Files = scenario.InputOptions(q.Path, options.Files)
	})
	window := q.Source.Options().Files.Windows.Window
	q.Demand.WindowSeconds = cmp.Or(q.Demand.WindowSeconds, window.Seconds())
	in, err := q.Source.ReadKeys(ctx, q.Path, q.Settings, formats.Rows)
	if err != nil {
		return nil, err
	}
	q.InputFindings = finding.Merge(q.InputFindings, in.AllFindings)
	if in.Traffic.Timeline == nil && q.Demand.PeakRate > 0 && q.Flags.Peak != "" && !input.IsScenario(q.Path) {
		return nil, exit.Usagef("%s has no timestamps for its keys; remove --peak-window", in.Name)
	}
	if err := q.Mean.RaiseToPeak(&q.Demand, in.Traffic); err != nil {
		return nil, err
	}
	q.Mean = ""
	in.Traffic.Findings = finding.Merge(in.Traffic.Findings, in.Traffic.BucketFindings(window))
	q.Demand.LiveBytes = q.liveBytes(in.Input)
	return in, nil
}

func windowsOf(d plan.Demand) placement.WindowOptions {
	return placement.WindowOptions{By: d.By, RecordBytes: d.RecordBytes, Rate: d.PeakRate, Window: time.Duration(d.WindowSeconds * 1e9)}
}

// demandFlags maps the fields that the planner can reject to their flags. An example completes the planner's fix.
var demandFlags = map[string]struct{ flag, example string }{
	"PeakRate":                 {"rate", "--rate 10000/s"}, // These two are those of bench.AtPeak.
	"Group.Service.Rate":       {"consumer-rate", ""},
	"Demand.PeakRate":          {"rate", "--rate 10000/s"},
	"Demand.ConsumerRate":      {"consumer-rate", ""},
	"Demand.PartitionRate":     {"partition-rate", ""},
	"Demand.Utilisation":       {"utilisation", "--utilisation 80%"},
	"Demand.WindowSeconds":     {"peak-window", "--peak-window 1m"},
	"Demand.GrowthPerYear":     {"growth", "--growth 30%/y --horizon 2y"},
	"Demand.HorizonYears":      {"horizon", "--horizon 2y"},
	"Demand.OutageSeconds":     {"recover", "--recover 30m/2h"},
	"Demand.DrainSeconds":      {"recover", "--recover 30m/2h"},
	"Demand.LatencyP99Seconds": {"latency-p99", "--latency-p99 1s"},
	"Demand.RetentionSeconds":  {"retention", "--retention 7d"},
	"Demand.RecordBytes":       {"record-size", "--record-size 1kB"},
	"Demand.Replication":       {"replication", "--replication 3"},
	"Demand.Partitions":        {"partitions", "-p 12"},
	"Demand.To":                {"to", ""},
	"Demand.Threads":           {"threads", ""},
	"Demand.MaxThreads":        {"max-threads", ""},
	"Demand.MaxPartitions":     {"max-partitions", ""},
	"Traffic.Tenants":          {"choice", "--tenant merchant_id"},
	"Demand.Compacted":         {"compacted", ""},
	"Demand.Choice":            {"choice", ""},
	"Demand.Consumers":         {"consumers", ""},
	"Demand.MaxConsumers":      {"max-consumers", ""},
	"Demand.Assignor":          {"assignor", ""},
	"Demand.PerThread":         {"processing-time", "--processing-time 20ms"},
	"Demand.Unordered":         {"ordered-by", ""},
	"Demand.ConsumerClient":    {"consumer-client", ""},
	"counts":                   {"partitions", "-p 12"},
	"Demand.Base":              {"base", ""},
	"Topic.Client":             {"client", "--client java"},
	"Traffic.Trace":            {"columns", "--columns time=-"},
	"Traffic.Keys":             {"columns", ""},
}

// flagFixes replaces the planner's advice where that names Go fields.
var flagFixes = map[string]string{
	"Demand.PerThread": "give that time instead of the consumer's rate",
	"Traffic.Tenants":  "name the field that is the tenant",
	"Traffic.Trace":    "ignore the times",
}

// Explain turns an invalid field of a demand into a usage error that names its flag.
func (q *Question) Explain(err error) error {
	if errors.Is(err, plan.ErrNoKeys) {
		return fmt.Errorf("%w; to plan for even load, give only the rates", err)
	}
	invalid, ok := errors.AsType[*finding.FieldError](err)
	if !ok {
		return err
	}
	f, known := demandFlags[invalid.Field]
	switch {
	case !known:
		return exit.UsageError(err)
	case f.flag == "consumer-rate" && q.Flags.ProcessingTime != "":
		return exit.Usagef("--processing-time: %s is out of range; use 100ns to 10000s", q.Flags.ProcessingTime)
	case f.flag == "rate" && q.Demand.By == placement.Bytes:
		f.example = "--rate 20MB/s"
	}
	if other, conflicts := demandFlags[invalid.Other]; conflicts {
		f.flag += " with --" + other.flag
	}
	fix := cmp.Or(flagFixes[invalid.Field], invalid.Fix)
	if f.example != "" && invalid.Other != "Demand.Base" { // The deployed plan already has the value.
		return exit.Usagef("--%s: %s; %s, as in %s", f.flag, invalid.Problem, fix, f.example)
	}
	return exit.Usagef("--%s: %s; %s", f.flag, invalid.Problem, fix)
}
