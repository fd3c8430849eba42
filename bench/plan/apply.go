package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting"
)

// This file judges a saved plan under later traffic. It uses the planner's own estimate and loads, so that a check and
// a plan cannot disagree about the same traffic. It reads only what survives in a plan file.

// A Load is the result of [Advice.Apply]: the load that later traffic puts on the first plan of an advice. Fits is the verdict.
// Rates are per second in the unit of the plan's demand. For a plan with a [Containment], Utilisation and Rate leave out the
// keys that the plan leaves overloaded.
type Load struct {
	// Utilisation is the load of the busiest consumer in its busiest window, divided by its capacity.
	Utilisation float64

	// OneKey is true if Utilisation is that of the thread that processes one key, so that more threads would not help.
	OneKey bool

	// Limit is the highest utilisation that the plan allows; see [Proposal.UtilisationLimit]. If only the tenants in Surging
	// take the load above that, Limit is instead the higher utilisation for which the quotas were sized.
	Limit float64

	// Fits is true if the plan still holds: no consumer is overloaded, and any excess over Limit or PartitionLimit is within
	// the sampling error. It is false if one of the findings is a blocker.
	Fits bool

	// Wait is set if the plan lets bursts wait, and the traffic has a burst above the limit whose backlog drains. Fits then
	// says whether the mean utilisation is within Limit, and the p99 latency within the latency target.
	Wait *Wait `json:",omitempty"`

	// HottestRate is the rate of the busiest partition in its busiest window.
	HottestRate float64

	// PartitionLimit is the highest rate that the plan allows one partition.
	PartitionLimit float64

	// Rate is the peak rate of the topic for which these figures were calculated.
	Rate float64

	// Scaled is true if the traffic was scaled to a rate that follows from the plan, and false if Rate is the traffic's own.
	Scaled bool

	// Start is when the window with the highest utilisation begins. It is zero if the traffic has no timestamps.
	Start time.Time

	// Window is the length of that window. It is 0 if the traffic has no timestamps.
	Window time.Duration

	// These list the tenants that send more than their quotas, largest first. The plan expected that of the tenants in
	// HeldBack. Those in Outgrown were within their quotas then and are now more than 5% above, which makes Fits false.
	// Utilisation and HottestRate are those of the traffic that the quotas admit.
	HeldBack, Outgrown []metrics.TenantQuota `json:",omitempty"`

	// Surging lists the tenants whose rates have risen to their quotas since the plan. If there are none, it has any single
	// tenant whose rise takes a consumer above the usual limit.
	Surging []metrics.TenantQuota `json:",omitempty"`

	// Uncontained lists the tenants with a quota of their own that could overload a consumer without exceeding it. The load can
	// still fit. It is nil if [Load.HasSurge].
	Uncontained []metrics.TenantQuota `json:",omitempty"`

	// Findings has the reasons to doubt these figures.
	Findings []finding.Finding `json:"findings,omitempty"`
}

// HasSurge reports whether a tenant sends far more than was planned, and so is in Surging or Outgrown. Do not size new quotas
// from such traffic, because they would leave the other tenants little room.
func (l *Load) HasSurge() bool { return l.Surging != nil || l.Outgrown != nil }

// Apply checks whether the first plan still holds under other traffic, such as next week's. It calculates the load as the
// planner did, but runs no search and no simulation. [Load.Fits] is the verdict. The topic supplies the client and the key
// encoding, and the partition count comes from the plan.
//
// The rate of the traffic is determined as it was for the plan:
//
//   - If the plan took its rate from the timestamps of a trace, so does Apply. Timestamps that are too coarse for that give a
//     blocker.
//   - If the plan has a stated PeakRate, or the traffic has no timestamps, the traffic counts as a sample, and is scaled to the
//     rate of the plan. A trace that is busier than both that rate and the planned trace raises the rate in proportion.
//   - If the plan lets bursts wait, a trace with smaller bursts is scaled to the plan's mean rate instead.
//
// Apply also works on an advice that was read from JSON, because it uses only a.Demand, a.Window, a.Routing and the saved
// fields of the first plan. The JSON has no Routing, so save that separately, and restore it with [deploy.Load].
//
// Apply returns a [*finding.FieldError] if the first plan is infeasible or a.Routing is nil. Its other errors are those of
// [Advise].
func (a *Advice) Apply(t *traffic.Traffic, topic partition.Topic) (_ *Load, err error) {
	defer fault.Recover(&err)
	p, alloc, err := a.deploy(t, topic)
	if err != nil {
		return nil, err
	}
	best, whole := a.Plans[0], p
	written := whole.written(alloc)
	if best.Containment != nil {
		if p = a.others(whole, alloc); p == nil {
			return nil, finding.Invalid("Traffic", "use a larger sample", "the input has only the keys that the plan leaves overloaded")
		}
		alloc = p.typical(alloc)
	}
	// A plan that was accepted above the limit would otherwise fail its first check, on unchanged traffic.
	p.demand.Utilisation = max(p.demand.Utilisation, best.UtilisationLimit)
	d := p.demand
	result := &Load{
		Utilisation: p.utilisation(alloc), Limit: d.consumerLimit() / d.ConsumerRate,
		HottestRate: written, PartitionLimit: p.partitionLimit(alloc),
		Rate: d.designRate(), Scaled: !p.Measured, Findings: whole.doubts(),
	}
	result.OneKey = alloc.hasThreads() && alloc.overflow == nil &&
		p.busiestKey(alloc) > p.busiestConsumer(alloc)/float64(alloc.threads)
	// A plan is often just below its limit, so another sample of the same traffic exceeds that by chance. A check that
	// failed then would soon be ignored. An overload is never excused.
	result.Fits = result.Utilisation <= 1+roundingSlack && p.withinError(alloc)
	if best.LetsBurstsWait() && !result.Fits {
		p.applyWait(result, alloc)
	}
	if p != whole && written > d.writeRate() { // See AboveWriteLimit.
		result.Fits, result.PartitionLimit = false, d.writeRate()
	} else if p != whole {
		result.HottestRate = p.written(alloc)
	}
	if alloc.quotas != nil {
		p.applyQuotas(result, alloc, best)
	}
	if f, hidden := p.HiddenPeak(); hidden && !p.Measured {
		if a.measured() { // The planner would not take a rate from these times either.
			f.Severity = finding.Blocker
			result.Fits = false
		}
		result.Findings = slices.DeleteFunc(result.Findings, func(old finding.Finding) bool { return old.Code == f.Code })
		result.Findings = append(result.Findings, f)
	}
	if p.RecordedInTime() {
		result.Start = p.StartOf(p.worstWindow(alloc).Span)
		result.Window = time.Duration(p.Width)
	} else if p.gaps != nil {
		result.Findings = append(result.Findings, p.gaps...)
		result.Fits = result.Fits && !finding.Blocked(p.gaps)
	} else if a.Window != nil && !p.Timed() {
		records, _ := p.Table.Total()
		untimed := finding.Finding{Code: finding.HiddenBursts, Count: records, Total: records}
		result.Findings = append(result.Findings, untimed)
	}
	return result, nil
}

// Utilisations returns the utilisation of each consumer on today's topic, and the limit for those, which is that of
// [Advice.ConsumerTarget]. It is much quicker than [Advise], because it runs no search and no simulation.
//
// The utilisations are those of the plan [Today], except that Demand.Base is ignored if its option acts on the number of
// records, as [Overflow] and quotas do. The results for traffic that counts records and for traffic that counts processing time
// can therefore be compared.
//
// The traffic must not be nil, and the topic or the demand must have a partition count. The errors are those of Advise.
func Utilisations(t *traffic.Traffic, topic partition.Topic, d Demand) (byConsumer []float64, limit float64, err error) {
	defer fault.Recover(&err)
	d.Choice, d.LatencyP99Seconds = "", 0
	if d.deployedRemedy().countsRecords() {
		d.Base = nil
	}
	p, err := newPlanner(t, topic, d)
	if err != nil {
		return nil, 0, err
	}
	return p.consumerLoads(p.today()), p.demand.consumerLimit() / p.demand.ConsumerRate, nil
}

// ConsumersFor returns the size that another consumer group needs to read the topic of the first plan, with that plan's
// routing. Each consumer of that group has one thread and the throughput consumerRate, in the unit of the demand. The argument
// today is the group's present size.
//
// The result is the smallest size, but at least today, at which the group is within the target or no busier than the plan's own
// group. It is 0 if even a consumer for each partition is not enough. The traffic, the topic and the errors are as for
// [Advice.Apply].
func (a *Advice) ConsumersFor(t *traffic.Traffic, topic partition.Topic, consumerRate float64, today int) (_ int, err error) {
	defer fault.Recover(&err)
	p, alloc, err := a.deploy(t, topic)
	if err != nil {
		return 0, err
	}
	var admitted *throttled
	if a.Plans[0].Quotas.HeldBack() != nil {
		admitted = p.throttle(alloc)
	}
	// The other group shares only the topic and its producers with the plan. It is taken to have plain consumers.
	alloc.shared = false
	alloc.threads = 1
	best, allowed := a.Plans[0], a.ConsumerTarget()
	if best.Containment == nil {
		allowed = max(allowed, best.Utilisation)
	}
	limit := consumerRate * allowed * (1 + roundingSlack)
	fewest := max(today, ceil(p.PeakRate()/limit))
	busiest := p.busiestConsumer
	if admitted != nil {
		fewest = max(today, 1)
		busiest = func(a allocation) float64 { return admitted.with(p.owners(a).group()).Utilisation }
	}
	// A bisection would not do: one more consumer changes the assignment, and can put two hot partitions together.
	for n := min(fewest, alloc.partitions); n <= alloc.partitions; n++ {
		alloc.consumers = n
		if busiest(alloc) <= limit {
			return max(today, n), nil
		}
	}
	if best.Containment != nil { // This group can contain the overload too.
		if others := a.others(p, alloc); others != nil && others.busiestConsumer(others.typical(alloc)) <= limit {
			return max(today, alloc.partitions), nil
		}
	}
	return 0, nil
}

// Experiment returns the experiment that simulates the first plan under some traffic, for example to run it with other
// strategies or settings. With the traffic that was planned for, running it with [Runner] reproduces [Proposal.Simulation].
//
// The traffic may be nil only if a.AssumedKeys is true. Experiment uses the same fields of the advice as [Advice.Apply], and
// has the same errors.
func (a *Advice) Experiment(t *traffic.Traffic, topic partition.Topic) (_ *bench.Experiment, err error) {
	defer fault.Recover(&err)
	if err := a.checkDeployable(); err != nil {
		return nil, err
	}
	d := a.savedDemand()
	if a.measured() {
		// The saved demand has the rate that was measured. If that were stated, other traffic would be scaled to it.
		d.PeakRate = 0
	}
	if t == nil && a.AssumedKeys {
		t = assumedTraffic()
	}
	p, err := newPlanner(t, topic.Resized(0), d)
	if err != nil {
		return nil, err
	}
	alloc, err := a.allocation(p)
	if err != nil {
		return nil, err
	}
	return a.anchored(p, alloc).experimentFor(alloc, d.Seed), nil
}

// savedDemand returns the demand under which other traffic is read.
func (a *Advice) savedDemand() Demand {
	d := a.Demand
	d.Base = nil
	if a.Plans[0].Remedy() == NoKey { // Later records may then all be without a key.
		d.Choice = NoKey
	}
	if a.Plans[0].Keeps == PerTenant { // Later records must have tenants.
		d.Choice = PerTenant
	}
	return d
}

// checkDeployable returns an error unless the first plan could run in production. An infeasible plan has no routing,
// and JSON leaves the routing out, because it holds real keys.
func (a *Advice) checkDeployable() error {
	switch {
	case len(a.Plans) == 0 || a.Plans[0].Obstacle != "" || a.Plans[0].Consumers < 1:
		return finding.Invalid("Plans", "resolve its obstacle, and plan again", "the first plan is not feasible")
	case a.Routing == nil:
		return finding.Invalid("Routing", "save it separately, and restore it with deploy.Load",
			"missing, as in an advice that was read from JSON")
	}
	return nil
}

// deploy returns a planner for other traffic, and the allocation that the first plan gives it.
func (a *Advice) deploy(t *traffic.Traffic, topic partition.Topic) (p *planner, alloc allocation, err error) {
	if err := a.checkDeployable(); err != nil {
		return nil, alloc, err
	}
	topic = topic.Resized(0) // The count comes from the plan.
	p, rate := a.laterRate(t, topic)
	if p == nil {
		stated := a.savedDemand()
		if rate > stated.designRate() { // Up to there, the growth that was planned for covers the rise.
			stated.PeakRate, stated.GrowthPerYear = rate, 0
		}
		if p, err = newPlanner(t, topic, stated); err != nil {
			return nil, alloc, err
		}
	}
	if alloc, err = a.allocation(p); err != nil {
		return nil, alloc, err
	}
	return a.anchored(p, alloc), alloc, nil
}

// allocation returns what the first plan does with the keys of a planner. It starts from the saved routing, which names keys by
// their bytes, because the same key has another index in each input.
func (a *Advice) allocation(p *planner) (allocation, error) {
	// The loads would mix two partitioners, and a topic without a client would silently get those of murmur2.
	if client := p.client; (a.Routing.Custom != nil || client.IsFunc()) && !a.Routing.HasClient(client) {
		return allocation{}, finding.Invalid("Topic.Client", "pass the client that was planned for",
			"the plan is for %s", a.Routing.Client)
	}
	best := a.Plans[0]
	alloc, err := deployed(a.Routing, a.Routing.Partitions, p.Table)
	if err := cmp.Or(err, checkDurations(p.Counted, best.Choice, best.Keeps)); err != nil {
		return alloc, err
	}
	alloc.consumers = min(alloc.partitions, best.Consumers)
	alloc.threads = max(1, best.Threads)
	alloc.fitting = best.Fit.fitting(best.Remedy(), p.demand, alloc.partitions)
	alloc.keyless = best.Remedy() == NoKey
	if best.Remedy() == ShareGroup {
		alloc.shared = true
		alloc.threads = max(1, best.Consumers/alloc.partitions)
	}
	if cmp.Or(best.Keeps, best.Choice).LimitsTenants() {
		alloc.quotas, err = p.demand.savedQuotas(a.Routing)
	}
	return p.typical(alloc), err
}

// measured reports whether the plan took its rate from the times of a trace.
func (a *Advice) measured() bool { return a.Window != nil && !a.Window.Scaled }

// laterRate returns a planner for the traffic's own rate if the plan also took its rate from times. Otherwise it
// returns the stated rate, raised in proportion if the traffic is busier than both that rate and the planned trace.
func (a *Advice) laterRate(t *traffic.Traffic, topic partition.Topic) (recorded *planner, rate float64) {
	// Later traffic may be a sample, and a quiet sample would hide an overload. So a stated rate is never lowered.
	stated, own := a.Demand.PeakRate, a.savedDemand()
	own.PeakRate, own.GrowthPerYear = 0, 0
	p, err := newPlanner(t, topic, own)
	switch {
	case err != nil: // The traffic has no rate of its own. Any other error recurs with the stated rate.
		return nil, stated
	case a.measured():
		return p, 0
	}
	// For example, a plan for 5,000/s meets a trace of 6,000/s, and is judged at 6,000/s. But if it was planned from a
	// trace of 6,000/s, the user has chosen to scale that down, and only a busier trace is news.
	expected := max(stated, cmp.Or(a.Window, new(Window)).Rate)
	return nil, stated * max(1, p.demand.PeakRate/expected)
}

// deployed returns the allocation that a routing gives the keys on n partitions. A nil routing hashes all keys.
func deployed(routing *deploy.Plan, n int, keys *keytable.Table) (a allocation, err error) {
	if n > len(partitionNumbers) {
		return a, finding.Invalid("", "", "%d partitions are too many for a plan", n)
	}
	a = keyHash(n)
	if routing == nil || !routing.Routes() {
		return a, nil
	}
	a.deployed = routing
	// Overflow gives no key a fixed place, so its loads must be calculated as in a plan. Every other routing is asked
	// where it sends each key, with the code that producers run.
	if o := routing.Overflow; o != nil {
		a.overflow = &salting.Overflow{
			KeyRate: o.KeyRate, PartitionRate: o.PartitionRate, Decay: time.Duration(o.DecaySeconds * 1e9),
			ByBytes: o.ByBytes,
		}
		return a, routing.Check()
	}
	if a.fixed, err = routing.PartitionsOf(keys); err != nil {
		return a, err
	}
	if routing.Isolated != nil {
		var isolated []int
		for _, r := range routing.Isolated {
			isolated = append(isolated, r.Partitions...)
		}
		a.reserve(keys, isolated)
	}
	return a, nil
}

// partitionLimit returns the highest rate for one partition, which one consumer reads.
func (r ranker) partitionLimit(a allocation) float64 {
	return min(r.demand.consumerLimit()*float64(a.threads), r.demand.writeLimit())
}

// nearLimit reports whether a rate is less than three standard deviations above its limit.
func nearLimit(rate, variance, limit float64) bool {
	// Chance alone takes a load three standard deviations above its mean about once in 740 samples. With two, a healthy
	// topic at its limit would fail once in 44. With more, a real rise would be noticed later.
	const deviations = 3
	// Without the cap, a tiny sample would excuse any load.
	deviation := min(math.Sqrt(max(0, variance)), weights.maxSamplingError*limit)
	return rate <= limit*(1+roundingSlack)+deviations*deviation
}

// withinError reports whether sampling error can explain every load that is above its limit.
func (r ranker) withinError(a allocation) bool {
	d := r.demand
	consumers, partitions := r.owners(a), a.eachPartition()
	if !nearLimit(r.highestRate(a, consumers), r.busiestVariance(a, consumers), d.consumerLimit()*float64(a.threads)) ||
		!nearLimit(r.highestRate(a, partitions), r.busiestVariance(a, partitions), r.partitionLimit(a)) {
		return false
	}
	// The variances above are for records. The load in bytes gets a fixed allowance instead.
	if r.inBytes != nil && r.written(a) > d.writeLimit()*(1+weights.maxSamplingError) {
		return false
	}
	if !a.hasThreads() || len(r.Top) == 0 {
		return true
	}
	// With threads, the consumer may have room while the thread of the largest key has none.
	largest := r.LoadOf(r.Top[0].Key, r.Windows[floats.MaxIdx(r.Top[0].Rates)])
	return nearLimit(r.busiestKey(a), largest.Variance, d.consumerLimit())
}

// busiestVariance returns the variance of the highest load of any owner, from one sample to another.
func (r ranker) busiestVariance(a allocation, o owners) float64 {
	var w *keyload.Window
	var highest float64
	var owner int
	for i, rates := range r.partitionRates(a) {
		if sums := keyload.ByOwner(rates, o); floats.Max(sums) >= highest {
			w, owner, highest = r.Windows[i], floats.MaxIdx(sums), floats.Max(sums)
		}
	}
	variances, partitionsOf := make([]float64, a.partitions), a.router(r.Digests)
	for key := range r.Keys {
		keyload.Divide(variances, partitionsOf(key), r.LoadOf(key, w).Variance)
	}
	variance := keyload.ByOwner(variances, o)[owner]
	if r.Measured {
		return variance
	}
	// The total rate is given, so only the shares vary. For a part X with the share s of a total T, the
	// variance is that of X − sT, which is Var X − 2s Var X + s² Var T (the delta method for a ratio).
	share := highest / r.demand.designRate()
	return variance + share*(share*w.Sum.Variance-2*variance)
}
