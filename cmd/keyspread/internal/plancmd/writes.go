package plancmd

import (
	"context"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

// This file answers a request that has the write limit of a partition, but not the speed of the consumers.

// asksForWrites reports whether the write limit is all that the request has to size the topic by. A group that is measured
// gives the speed, and keys are compared by their plans.
func (o *Request) asksForWrites() bool {
	return onlyLimitsWrites(o.Demand()) && o.Live.All == nil && len(o.Keys) < 2 && !o.needsOrder()
}

// adviseForWrites reads the input, and sizes the topic for its writes.
func (o *Request) adviseForWrites(ctx context.Context) (*Answer, error) {
	if o.OnePlan {
		return nil, exit.Usagef("steps and charts are for a whole plan; " + setup.GiveRate)
	}
	if err := refuseConsumerFlags(o.Demand()); err != nil {
		return nil, err
	}
	if err := o.read(ctx); err != nil {
		return nil, err
	}
	q := writesQuestion{traffic: o.traffic, topic: o.topic, demand: o.demand, input: input.Name(o.Source.Path), findings: o.Findings}
	if o.Input != nil {
		q.assumptions = o.Input.Assumptions
	}
	writes, err := q.answer(ctx)
	if err != nil {
		return nil, o.Explain(err)
	}
	o.Findings = nil // The result has them.
	return &Answer{Writes: writes}, nil
}

// onlyLimitsWrites reports whether a demand has a write limit, and no speed of the consumers. A demand that also describes its
// consumers is better served by a plan for each typical processing time, if its rate can be had in records.
func onlyLimitsWrites(d plan.Demand) bool {
	comparesTimes := d.ConsumerField() != "" && d.PeakRate > 0 && (d.By != placement.Bytes || d.RecordBytes > 0)
	return d.ConsumerRate == 0 && d.PartitionRate.PerSecond > 0 && !comparesTimes
}

// consumerFlags has the flags of the fields that [plan.Demand.ConsumerField] names.
var consumerFlags = map[string]string{
	"Demand.Consumers": "--consumers", "Demand.Threads": "--threads", "Demand.Assignor": "--assignor",
	"Demand.MaxConsumers": "--max-consumers", "Demand.MaxThreads": "--max-threads",
	"Demand.LatencyP99Seconds": "--latency-p99", "Demand.OutageSeconds": "--recover", "Demand.DrainSeconds": "--recover",
	"Demand.Choice": "--choice", "Demand.AllowReorder": "--allow-reorder", "Demand.Unordered": "--ordered-by",
}

// refuseConsumerFlags returns a usage error for a flag that could have no effect without the speed of the consumers.
func refuseConsumerFlags(d plan.Demand) error {
	flag, found := consumerFlags[d.ConsumerField()]
	if !found {
		return nil
	}
	return exit.Usagef("%s needs the speed of the consumers; give it, as in %s, or remove %[1]s to size the topic for its writes alone",
		flag, speedFlags(d.By))
}

// speedFlags gives examples of a consumer's speed that suit the unit of the topic's rate.
func speedFlags(by placement.Weight) string {
	if by == placement.Bytes {
		return "--consumer-rate 5MB/s"
	}
	return "--consumer-rate 2500/s or --processing-time 20ms"
}

// A writesQuestion is all that the size of a topic for its writes depends on.
type writesQuestion struct {
	traffic *traffic.Traffic // nil with Demand.AssumeEvenLoad
	topic   partition.Topic
	demand  plan.Demand

	// These describe the input.
	input       string
	findings    []finding.Finding
	assumptions []finding.Assumption
}

// answer returns the errors of [plan.SizeForWrites].
func (q writesQuestion) answer(ctx context.Context) (*Writes, error) {
	advice, err := plan.SizeForWrites(ctx, q.traffic, q.topic, q.demand)
	if err != nil {
		return nil, err
	}
	advice.AddFindings(q.findings...)
	advice.Assumptions = finding.MergeAssumptions(advice.Assumptions, q.assumptions)
	return &Writes{Input: q.input, WriteAdvice: advice}, nil
}
