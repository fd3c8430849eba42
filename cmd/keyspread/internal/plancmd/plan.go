package plancmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/partition/deploy"
)

// A Request is a question for the planner.
type Request struct {
	Draft
	Keys      []string // the templates to compare as keys; nil means the input's own key
	OrderedBy string   // the field whose order must be kept, or "none"; may be empty

	Review   bool // also collect the evidence for a review and its charts
	OnePlan  bool // the caller needs steps or charts, so a comparison of processing times will not do
	FullPlan bool // the caller needs steps or a plan file, so the best of several keys gets its full plan
	Redacted bool // the output has pseudonyms, so it cannot route keys

	// The steps of a plan refer to these.
	Output        string // the output file; may be empty
	SavesPlan     bool   // that file gets the plan as JSON
	ConsumerAlias string // the consumers' library as the user named it, such as spring-kafka
	Command       words.CommandLine

	choice *KeyChoice // nil unless the plan is for the best of several keys
}

// An Answer has exactly one field that is not nil.
type Answer struct {
	Plan      *File
	Keys      *KeyChoice      // for several keys, or for one that breaks the order
	Times     *TimeComparison // if only the throughput of a consumer is unknown
	Writes    *Writes         // if that is unknown, but the write limit of a partition is given
	Unplanned *Unplanned      // for a live topic that shows no throughput, or has no keys
}

// Prepare rejects a request that contradicts itself, and reads the deployed plan into Base if there is a BasePath.
// Call it before [Request.Run]. In between, the caller can take its defaults from Base.
func (o *Request) Prepare(ctx context.Context) error {
	d := &o.Demand
	if o.OrderedBy == comparison.NoOrder {
		d.Unordered = true
		o.OrderedBy = ""
	}
	if o.OrderedBy != "" && d.Choice.IgnoresOrder() {
		return exit.Usagef("--choice %s keeps no order, but --ordered-by %s needs it; remove one of them", d.Choice, o.OrderedBy)
	}
	if d.Choice == plan.Quota && len(o.Keys) > 1 {
		return exit.Usagef("--choice quota keeps today's key; give only that one with --key")
	}
	if d.Choice == plan.Quota && o.Stated.MaxThreads && d.MaxThreads > 1 { // The user probably means threads that run today.
		return exit.Usagef("--choice quota adds no threads, so remove --max-threads; if the consumers have threads today, " +
			"give their plan with --base, or the speed of a whole consumer with --consumer-rate")
	}
	if consumer, _ := clientlib.Lookup(o.ConsumerAlias); consumer != nil {
		d.ConsumerClient = consumer.Name
		// Most Streams applications have state, and those do not start again after partitions have been added.
		if !o.Stated.Joined {
			d.Joined = consumer == clientlib.KafkaStreams
		}
	}
	switch {
	case o.BasePath == "":
		return nil
	case d.AssumeEvenLoad:
		return exit.Usagef("--base needs today's traffic; give an INPUT, as in keyspread plan keys.csv --base %s",
			words.ShellQuote(o.BasePath))
	case len(o.Keys) > 1:
		return exit.Usagef("a deployed plan is for one key; give one --key, or remove --base")
	}
	return o.readBase(ctx)
}

// Run answers a prepared request. It changes the request, so call it once.
func (o *Request) Run(ctx context.Context) (*Answer, error) {
	if err := o.useScenario(ctx); err != nil {
		return nil, err
	}
	if o.asksForWrites() {
		return o.adviseForWrites(ctx)
	}
	if d := &o.Demand; d.ConsumerRate == 0 && d.RecordBytes > 0 { // Processing times and measured groups are in records.
		if err := o.ConvertRate(placement.Records); err != nil {
			return nil, err
		}
	}
	if o.lacksOnlyTime() {
		return o.compareTimes(ctx)
	}
	if err := o.watchGroups(ctx); err != nil {
		return nil, err
	}
	if o.Demand.ConsumerRate == 0 {
		return o.noPlan(nil), nil
	}
	if len(o.Keys) > 1 || o.OrderedBy != "" {
		return o.chooseKey(ctx)
	}
	return o.advise(ctx)
}

// advise plans for one key.
func (o *Request) advise(ctx context.Context) (*Answer, error) {
	if err := cmp.Or(o.Read(ctx), o.Source.CheckUnused()); err != nil {
		return nil, err
	}
	if o.planned != nil && o.traffic.Keys.Len() == 1 && o.traffic.Keys.HasNull() {
		return o.noPlan(&o.Demand), nil
	}
	advise := plan.Advise
	if o.Review {
		advise = plan.Review
	}
	spinner := o.Source.Console.Progress("planning", 0)
	advice, err := o.adviseBothReadings(ctx, func(t *traffic.Traffic) (*plan.Advice, error) {
		return advise(ctx, t, o.topic, o.Demand)
	})
	if err == nil {
		err = o.checkTimeColumn(ctx, advice)
	}
	spinner.Close()
	if err != nil {
		return nil, o.Explain(err)
	}
	if err := o.checkMeasures(ctx, advice); err != nil {
		return nil, err
	}
	file, err := o.publish(advice)
	return &Answer{Plan: file}, err
}

// adviseBothReadings plans for the keys as they are listed. If the table may be only the top of a list, it also plans
// for that reading, and keeps the doubt only if the advice differs.
func (o *Request) adviseBothReadings(
	ctx context.Context, advise func(*traffic.Traffic) (*plan.Advice, error),
) (*plan.Advice, error) {
	if o.input == nil {
		return advise(o.traffic)
	}
	isDoubt := func(f finding.Finding) bool { return f.Code == finding.Coverage }
	listed := *o.traffic
	listed.Findings = slices.DeleteFunc(slices.Clone(listed.Findings), isDoubt)
	doubt, isOpen := o.input.OpenCoverage()
	if !isOpen {
		return advise(o.traffic)
	}
	advice, err := advise(&listed)
	if err != nil || finding.Blocked(advice.Findings) {
		return advice, err
	}
	o.InputFindings = slices.DeleteFunc(o.InputFindings, isDoubt)
	// At a stated rate, a remainder only evens out the load. Without one, it adds to the rate, and so to every figure.
	best := advice.Plans[0]
	stated := o.Demand.PeakRate > 0
	agree := stated && best.Feasible && best.Choice == plan.Today
	if !agree && (stated || doubt.Value > 0) {
		cut, err := o.input.SecondReading(&listed, doubt)
		if err != nil {
			return nil, err
		}
		other, err := plan.Advise(ctx, cut, o.topic, o.Demand)
		agree = err == nil && sameAdvice(best, other.Plans[0]) // A failure of the other reading is a difference too.
	}
	switch {
	case doubt.Value == 0 && agree:
		return advice, nil
	case doubt.Value == 0:
	case !agree:
		doubt.Severity = finding.Blocker
	case best.Feasible:
		doubt.Severity = finding.Note
	default: // No plan works either way, but the figures say by how much.
		doubt.Severity = finding.Warning
	}
	advice.AddFindings(doubt)
	return advice, ctx.Err()
}

// checkTimeColumn blocks advice that depends on which column is the time. Equal loads do not rule that out, because the
// times also show whether the same keys stay hot.
func (o *Request) checkTimeColumn(ctx context.Context, advice *plan.Advice) error {
	if o.input == nil || finding.Blocked(advice.Findings) {
		return nil
	}
	readings, question := o.input.OtherTimes(o.traffic)
	for _, t := range readings {
		// Times that the planner rejects, such as dates, give no verdict that could differ.
		if other, err := plan.Advise(ctx, t, o.topic, o.Demand); err == nil && !sameAdvice(advice.Plans[0], other.Plans[0]) {
			advice.AddFindings(question)
			break
		}
	}
	return ctx.Err()
}

// sameAdvice reports whether two plans ask for the same change, or both fail for the same reason.
func sameAdvice(a, b *plan.Proposal) bool {
	sameKey := func(x, y plan.HotKey) bool { return x.Key == y.Key }
	sameTenant := func(x, y metrics.TenantQuota) bool { return x.Tenant == y.Tenant }
	return a.Obstacle == b.Obstacle && a.Choice == b.Choice && a.Partitions == b.Partitions &&
		a.Consumers == b.Consumers && a.Threads == b.Threads && slices.EqualFunc(a.HotKeys, b.HotKeys, sameKey) &&
		slices.EqualFunc(a.Quotas.HeldBack(), b.Quotas.HeldBack(), sameTenant)
}

// checkMeasures blocks advice that a column of sizes or durations would reverse, or warns of uneven bytes.
func (o *Request) checkMeasures(ctx context.Context, advice *plan.Advice) error {
	if o.input == nil || finding.Blocked(advice.Findings) {
		return nil
	}
	found, err := o.input.CheckMeasures(ctx, o.Demand, formats.SetupOf(advice, o.Demand.PeakRate))
	advice.AddFindings(found...)
	return err
}

// publish adds what deploys and checks a feasible plan.
func (o *Request) publish(a *plan.Advice) (*File, error) {
	a.AddFindings(o.InputFindings...) // A doubt from reading the input can block the plan too.
	o.InputFindings = nil             // The advice has them, in the order of their importance for the plan.
	planned, err := o.plannedGroups(a)
	if err != nil {
		return nil, err
	}
	best := a.Plans[0]
	file := &File{
		Schema: deploy.Schema, Topic: o.Name, Input: input.Name(o.Path), Basis: "simulated", Advice: a,
		Hashing: o.topic, Groups: planned, Source: o.origin(), Premise: o.premise(a), Keys: o.choice,
	}
	// After a plan from a mean, the user could take --rate for a mean again.
	file.StatedRate = o.Stated.Rate && (o.Base == nil || o.Base.Demand.PeakFactor == 0)
	a.Assumptions = o.assumptions(a)
	file.markGenerated(o.traffic)
	o.addOrderOfKey(file)
	if !best.Feasible {
		file.Site = o.site(a, false) // A refusal can have the steps to a new topic.
		return file, nil
	}
	for name := range a.Routing.Tenants {
		if !utf8.ValidString(name) {
			return nil, errors.New("a plan cannot list a tenant whose name is not UTF-8; convert the input, as with iconv -f latin1 -t utf-8")
		}
	}
	if remedy := best.Remedy(); o.Redacted && (remedy.Routes() && remedy != plan.Overflow || best.Quotas != nil) {
		a.Routing = nil // Pseudonyms route no records, and the limits need the routing.
	} else {
		file.Plan = a.Routing
		file.chooseSalts()
		file.Contract = contract.ForPlan(o.Name, o.topic.Resized(a.Demand.Partitions), o.traffic, a)
	}
	for i, f := range a.Findings {
		if f.Code == scan.UnknownPolicy && best.KeysMovedShare != nil && (*best.KeysMovedShare > 0 || best.Choice.Routes()) {
			a.Findings[i].Severity = finding.Warning
		}
		if f.Code == scan.Aborted && o.measuresThroughput() { // Both rates count committed records, so they agree.
			a.Findings[i].Severity = finding.Note
		}
	}
	file.Site = o.site(a, file.Plan != nil)
	return file, nil
}

// assumptions returns the defaults behind an advice, with those of the input.
func (o *Request) assumptions(a *plan.Advice) []finding.Assumption {
	if o.input == nil {
		return a.Assumptions
	}
	return finding.MergeAssumptions(a.Assumptions, o.input.Assumptions)
}

// premise returns what the planner has taken the input to be.
func (o *Request) premise(a *plan.Advice) words.Premise {
	var p words.Premise
	if o.input != nil {
		p = o.input.Premise
	}
	switch {
	case a.Window != nil:
		p.Load, p.WindowSeconds = words.BusiestWindow, a.Window.Seconds
	case a.Generated != nil && a.Generated.PeakSeconds > 0:
		p.Load, p.WindowSeconds = words.BusiestWindow, a.Generated.PeakSeconds
	case o.input != nil && !input.IsGenerated(o.Path): // The planner could not use any times that the input has.
		p.Load = words.Averaged
	}
	return p
}

// plannedGroups returns the groups with the consumers that each needs under the first plan. It adds the doubts that
// their measurements raise to the advice.
func (o *Request) plannedGroups(a *plan.Advice) (steps.Groups, error) {
	result := o.measuredGroups()
	for _, g := range result.All {
		g.Consumers = g.Readers
		switch capacity := g.Capacity(o.liveTopic); {
		case !a.Plans[0].Feasible:
			g.Consumers = 0
		case g.Planned:
			g.Consumers = a.Plans[0].Consumers
		case capacity > 0 && a.Demand.By == placement.Records:
			n, err := a.ConsumersFor(o.traffic, o.topic, capacity, g.Readers)
			if err != nil {
				return result, err
			}
			g.Consumers = n
			if n == 0 {
				a.AddFindings(finding.Finding{Code: lag.Unserved, Subject: g.Name, Value: capacity})
			}
		}
	}
	if o.planned != nil {
		a.AddFindings(o.planned.Doubts(a, o.liveTopic, result.Measured)...)
	}
	return result, nil
}

// measuredGroups returns the groups for a view.
func (o *Request) measuredGroups() steps.Groups {
	result := steps.Groups{Measured: o.measuresThroughput()}
	for _, g := range o.groups {
		result.All = append(result.All, &steps.Group{Group: g, Planned: g == o.planned, Readers: g.Readers(o.liveTopic)})
	}
	return result
}

// noPlan returns the diagnosis instead of a plan. The demand is set if only the keys are missing.
func (o *Request) noPlan(unkeyed *plan.Demand) *Answer {
	return &Answer{Unplanned: &Unplanned{Topic: o.liveTopic, Groups: o.measuredGroups(), Unkeyed: unkeyed}}
}

// typicalTimes span what handlers take: work in memory, one database write, several of them, and a remote service.
var typicalTimes = []time.Duration{time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond, 100 * time.Millisecond}

// lacksOnlyTime reports whether the request would be complete with a processing time.
func (o *Request) lacksOnlyTime() bool {
	d := o.Demand
	live := input.IsTopic(o.Path)
	return d.ConsumerRate == 0 && d.PeakRate > 0 && d.By == placement.Records && !live && len(o.Keys) < 2 && o.OrderedBy == "" &&
		!o.Stated.Watch
}

// compareTimes plans for each typical processing time. People often know their rate before they have a consumer.
func (o *Request) compareTimes(ctx context.Context) (*Answer, error) {
	if o.OnePlan {
		return nil, exit.Usagef("steps and charts are for one plan; " + demand.GiveRate)
	}
	if o.Demand.Choice == plan.Quota { // Every row would fit, by holding back more.
		return nil, exit.Usagef("quotas divide what the consumers can do; " + demand.GiveRate)
	}
	o.Demand.PerThread = true
	o.Demand.ConsumerRate = 1 / typicalTimes[0].Seconds()
	if err := cmp.Or(o.Read(ctx), o.Source.CheckUnused()); err != nil {
		return nil, err
	}
	result := &TimeComparison{Input: input.Name(o.Path)}
	bar := o.Source.Console.Progress("planning", len(typicalTimes))
	defer bar.Close()
	for _, t := range typicalTimes {
		o.Demand.ConsumerRate = 1 / t.Seconds()
		advice, err := plan.Advise(ctx, o.traffic, o.topic, o.Demand)
		if err == nil {
			err = o.checkMeasures(ctx, advice)
		}
		if err != nil {
			return nil, o.Explain(err)
		}
		advice.AddFindings(o.InputFindings...)
		advice.Assumptions = o.assumptions(advice)
		result.Times = append(result.Times, TimedAdvice{ProcessingSeconds: t.Seconds(), Advice: advice})
		if f, found := finding.Find(advice.Findings, finding.UnusedMeasure); found && !finding.Blocked(result.Times[0].Advice.Findings) {
			result.Times[0].Advice.AddFindings(f) // The first row has the findings about the input.
		}
		bar.Step()
	}
	result.Premise = o.premise(result.Times[0].Advice)
	return &Answer{Times: result}, nil
}
