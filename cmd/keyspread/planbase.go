package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/partition"
)

// This file has what plan does for --base: a saved plan that is deployed stands for today.

// A basePlan is the file of --base.
type basePlan struct {
	*contract.Contract
	demand plan.Demand // from which to plan again
}

// readBase takes from --base whatever no flag states. The group and the rate come later, because the input can show them.
func (o *planOptions) readBase(r *runner) error {
	switch {
	case o.basePath == "":
		return nil
	case len(r.args) == 0:
		return exit.Usagef("--base needs today's traffic; give an INPUT, as in keyspread plan keys.csv --base %s",
			input.ShellQuote(o.basePath))
	case len(r.keys) > 1:
		return exit.Usagef("a deployed plan is for one key; give one --key, or remove --base")
	}
	saved, err := r.source.ReadPlan(r.ctx, o.basePath)
	if err != nil {
		return err
	}
	base, err := saved.Advice().Deployed()
	if err != nil {
		return fmt.Errorf("%s: %w", o.basePath, err)
	}
	if base.Base.Routing.InventedNames && !source.IsGenerated(r.args[0]) {
		return exit.Usagef("--base: %s lists invented keys or tenants, so no producer follows it; remove --base, and give "+
			"the flags of that plan", o.basePath)
	}
	o.base = &basePlan{saved, base}

	d := &o.demand
	if d.ConsumerRate == 0 && cmp.Or(d.By, base.By) != base.By {
		return exit.Usagef("the consumers of %s have a throughput in %s; give --rate in %[2]s too, or add --consumer-rate",
			o.basePath, base.By)
	}
	if e := o.stated.Encoding; e != nil && !e.Equal(saved.KeyEncoding) {
		return exit.Usagef("--key-encoding with --base: the deployed plan is for %v; remove one of them", saved.KeyEncoding)
	}
	if name := cmp.Or(o.name, saved.Topic); name != saved.Topic {
		return exit.Usagef("--topic with --base: producers apply the deployed plan only to %s; remove one of them", saved.Topic)
	}
	if err := r.readAsPlanned(o.basePath, r.args[0]); err != nil {
		return err
	}
	r.source.Files.Newest = true // The topic still has the records from before the plan, so only the latest must follow it.
	o.name = saved.Topic
	o.stated.Encoding = &saved.KeyEncoding
	inherit(r, &o.stated.Clients, []*partition.Client{saved.Client}, "client")

	d.Base = base.Base
	if r.isSet("growth") { // The user has set a new horizon.
		d.Base.HorizonRate = 0
	}
	d.Threads = base.Threads
	inherit(r, &d.Partitions, base.Partitions, "partitions")
	inherit(r, &d.ConsumerClient, base.ConsumerClient, "consumer-client")
	inherit(r, &d.By, base.By, "consumer-rate", "processing-time")
	inherit(r, &d.ConsumerRate, base.ConsumerRate, "consumer-rate", "processing-time")
	inherit(r, &d.MeasuredRate, base.MeasuredRate, "consumer-rate", "processing-time")
	d.ConstantTimes = base.ConstantTimes
	inherit(r, &d.PerThread, base.PerThread, "consumer-rate", "processing-time")
	inherit(r, &d.WindowSeconds, base.WindowSeconds, "peak")
	inherit(r, &d.GrowthPerYear, base.GrowthPerYear, "growth")
	inherit(r, &d.HorizonYears, base.HorizonYears, "growth")
	inherit(r, &d.RecordBytes, base.RecordBytes, "record-size")
	inherit(r, &d.Compacted, base.Compacted, "compacted")
	inherit(r, &d.Joined, base.Joined || d.Joined, "joined")
	inherit(r, &d.Utilisation, base.Utilisation, "utilisation")
	inherit(r, &d.PartitionRate, base.PartitionRate, "partition-rate")
	inherit(r, &d.OutageSeconds, base.OutageSeconds, "recover")
	inherit(r, &d.DrainSeconds, base.DrainSeconds, "recover")
	inherit(r, &d.LatencyP99Seconds, base.LatencyP99Seconds, "latency-p99")
	inherit(r, &d.MaxPartitions, base.MaxPartitions, "max-partitions")
	inherit(r, &d.MaxConsumers, base.MaxConsumers, "max-consumers")
	inherit(r, &d.MaxThreads, base.MaxThreads, "max-threads")
	inherit(r, &d.AllowReorder, base.AllowReorder, "allow-reorder")
	inherit(r, &d.Unordered, base.Unordered, "ordered-by")
	inherit(r, &d.Choice, base.Choice, "choice", "per-tenant")
	inherit(r, &d.Replication, base.Replication, "replication")
	return nil
}

// inherit sets a field, unless the user has given one of its flags.
func inherit[T any](r *runner, field *T, value T, flags ...string) {
	if !slices.ContainsFunc(flags, r.cli.IsSet) { // Unlike isSet, this counts --joined=false.
		*field = value
	}
}

// applyBase completes the demand once the input has been read, and compares its partitions with the deployed plan.
func (o *planOptions) applyBase(r *runner, in *input.Input) {
	d, base := &o.demand, o.base
	if d.Partitions == base.Partitions {
		d.Partitions = base.CountIn(in.Traffic)
	}
	d.Consumers = cmp.Or(d.Consumers, base.demand.Consumers)
	d.Assignor = cmp.Or(d.Assignor, base.demand.Assignor)

	// The usual findings about partitions assume plain hashing, so the comparison with the plan replaces them.
	followed := base.FollowedBy(in)
	t := *in.Traffic
	t.Observed = nil
	t.Findings = contract.WithoutHashingFindings(t.Findings)
	o.traffic = &t
	r.source.Findings = contract.WithoutHashingFindings(r.source.Findings)
	if !followed || !in.Missalted.IsZero() {
		f := finding.Finding{Code: contract.NotDeployed, Subject: input.ShellQuote(o.basePath)}
		if followed {
			f.Name = in.Missalted
		} else if source.IsTopic(r.args[0]) { // A file may be older than the plan, but a topic shows what runs today.
			f.Severity = finding.Blocker
		}
		r.source.Findings = append(r.source.Findings, f)
	}

	if d.Rate == 0 && d.By == base.demand.By {
		d.Rate = base.Advice().LaterRate(o.traffic, o.topic)
	}
}
