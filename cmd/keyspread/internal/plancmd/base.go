package plancmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// A Base is a saved plan that is deployed, and so stands for today.
type Base struct {
	*contract.Contract
	Demand plan.Demand // from which to plan again
}

// readBase reads the deployed plan, and takes from it what the user cannot change. The caller takes its defaults
// for the rest from Base.
func (o *Draft) readBase(ctx context.Context) error {
	saved, err := o.Source.ReadPlan(ctx, o.BasePath)
	if err != nil {
		return err
	}
	base, err := saved.Advice().Deployed()
	if err != nil {
		return fmt.Errorf("%s: %w", o.BasePath, err)
	}
	if base.Base.Routing.InventedNames && !input.IsGenerated(o.Path) {
		return exit.Usagef("--base: %s was made for generated keys or tenants, so no producer follows it; remove --base, and give "+
			"the flags of that plan", o.BasePath)
	}
	o.Base = &Base{saved, base}

	d := &o.Demand
	d.RecordBytes = cmp.Or(d.RecordBytes, base.RecordBytes)
	if d.ConsumerRate == 0 {
		if err := o.ConvertRate(base.By); err != nil {
			return err
		}
	}
	if e := o.Settings.Encoding; e != nil && !e.Equal(saved.KeyEncoding) {
		return exit.Usagef("--key-encoding with --base: the deployed plan is for %v; remove one of them", saved.KeyEncoding)
	}
	if name := cmp.Or(o.Name, saved.Topic); name != saved.Topic {
		return exit.Usagef("--topic with --base: producers apply the deployed plan only to %s; remove one of them", saved.Topic)
	}
	// The topic still has the records from before the plan, so only the latest must follow it.
	o.Source = o.Source.With(func(options *input.Options) { options.Files.Newest = true })
	o.Name = saved.Topic
	o.Settings.Encoding = &saved.KeyEncoding
	d.Base = base.Base
	d.Threads = base.Threads
	d.ConstantTimes = base.ConstantTimes
	return nil
}

// applyBase completes the demand once the input has been read, and compares its partitions with the deployed plan.
func (o *Draft) applyBase(in *formats.Input) {
	d, base := &o.Demand, o.Base
	if d.Partitions == base.Partitions {
		d.Partitions = base.CountIn(in.Traffic)
	}
	d.Consumers = cmp.Or(d.Consumers, base.Demand.Consumers)
	d.Assignor = cmp.Or(d.Assignor, base.Demand.Assignor)

	// The usual findings about partitions assume plain hashing, so the comparison with the plan replaces them.
	followed := base.FollowedBy(in)
	t := *in.Traffic
	t.Observed = nil
	t.Findings = contract.WithoutHashingFindings(t.Findings)
	o.traffic = &t
	o.InputFindings = contract.WithoutHashingFindings(o.InputFindings)
	if !followed || !in.Missalted.IsZero() {
		f := finding.Finding{Code: contract.NotDeployed, Subject: o.BasePath}
		if followed {
			f.Name = in.Missalted
		} else if input.IsTopic(o.Path) { // A file may be older than the plan, but a topic shows what runs today.
			f.Severity = finding.Blocker
		}
		o.InputFindings = append(o.InputFindings, f)
	}

	if d.PeakRate == 0 && (t.Trace != nil || t.Timeline != nil) { // The times have a mean of their own.
		d.PeakFactor = 0
	}
	if d.PeakRate == 0 && d.By == base.Demand.By {
		d.PeakRate = base.Advice().LaterRate(o.traffic, o.topic)
	}
}
