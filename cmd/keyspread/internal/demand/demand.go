// Package demand holds what plan and simulate both do around a call of the planner. [Question.ReadKeys] reads the
// INPUT, and [Question.Explain] gives the planner's errors their flags.
package demand

import (
	"context"
	"errors"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// A Question is an INPUT with the rates that the user has stated for it.
type Question struct {
	Source   *source.Reader
	Path     string // the INPUT; without one, set Demand.AssumeEvenLoad
	Demand   plan.Demand
	Settings input.Settings
	Flags    Flags
}

// Flags holds values as the user wrote them. A value is empty if its flag is absent.
type Flags struct{ ConsumerRate, ProcessingTime, Peak string }

// GiveRate is the fix for a missing throughput.
const GiveRate = "give the throughput of one consumer, such as --consumer-rate 2500/s or --processing-time 20ms"

// ReadKeys reads the INPUT in the detail that the planner needs.
func (q *Question) ReadKeys(ctx context.Context) (*input.Input, error) {
	q.Source.Detail = traffic.HeavyKeys
	q.Source.Seed = 1 // Synthetic keys must not change with --seed, or the plan could.
	if q.Demand.By != placement.Bytes {
		q.Source.Files.Rate = q.Demand.Rate
	}
	in, err := q.Source.ReadKeys(ctx, q.Path, q.Settings, input.Rows)
	if err != nil {
		return nil, err
	}
	if in.Traffic.Timeline == nil && q.Demand.Rate > 0 && q.Flags.Peak != "" && !source.IsScenario(q.Path) {
		return nil, exit.Usagef("%s has no timestamps for its keys; remove --peak", in.Name)
	}
	return in, nil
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

// Explain turns an invalid field of a demand into a usage error that names its flag.
func (q *Question) Explain(err error) error {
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
	case f.flag == "rate" && strings.Contains(q.Flags.ConsumerRate, "B"):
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
