package setup

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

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
	"Conditions.PeakRate":      {"rate", "--rate 10000/s"},
	"Conditions.Partitions":    {"partitions", ""},
	"Conditions.Consumers":     {"consumers", ""},
	"Conditions.Threads":       {"threads", ""},
	"Target":                   {"utilisation", "--utilisation 80%"},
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

// explainFlag is like [Setup.Explain], but leaves an error that no flag causes, such as that of a damaged plan.
func (s *Setup) explainFlag(err error) error {
	if invalid, ok := errors.AsType[*finding.FieldError](err); ok && demandFlags[invalid.Field].flag != "" {
		return s.Explain(err)
	}
	return err
}

// Explain turns an invalid field of a demand into a usage error that names its flag.
func (s *Setup) Explain(err error) error {
	if ofGroup, ok := errors.AsType[*plan.GroupError](err); ok {
		for _, own := range s.Groups() {
			if own.Subject == ofGroup.Name {
				return fmt.Errorf("group %s: %w", config.Quote(own.Subject), own.Explain(ofGroup.Err))
			}
		}
	}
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
	case f.flag == "consumer-rate" && s.Speed.Stated() && s.Speed.V.Waits:
		return exit.Usagef("--processing-time: %s is out of range; use 100ns to 10000s", s.Speed.V.Text)
	case f.flag == "rate" && s.Unit() == placement.Bytes:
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
