package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file lists what the reader must know in order to trust a plan. Risks are about the plan, and doubts are about
// the rates from which it was calculated.

// risks lists the weaknesses of the first plan, the most important first.
func (p *planner) risks(r *remedy, plan *Proposal) (list []finding.Finding) {
	if r.obstacle == Contradicted {
		return []finding.Finding{contradiction(r.simulated, plan.Utilisation)}
	}
	if r.obstacle != "" {
		return nil
	}
	add := func(f finding.Finding) { list = append(list, f) }
	d, a := p.demand, r.allocation
	if plan.Poll != nil {
		add(p.pollFinding(a, plan.Poll))
	}
	if p.costs(r.candidate).Excess > 0 {
		add(finding.Finding{Code: finding.AboveLimit, Value: max(r.utilisation, r.written), Limit: d.Utilisation})
	}
	list = slices.Concat(list, p.weakHash(a.partitions), p.keyRisks(r))
	// Without sizes, the write limit was not applied. That matters only if records of an ordinary size would exceed it.
	largest := DefaultPartitionRate().PerSecond / plan.HottestRate // record size, in bytes
	if math.IsInf(d.writeRate(), 1) && largest < assumedRecordBytes {
		add(finding.Finding{Code: finding.UnknownSize, Value: plan.HottestRate, Limit: largest})
	}
	if d.Consumers > plan.Consumers {
		idle := int64(d.Consumers - plan.Consumers)
		add(finding.Finding{Code: finding.GroupTooLarge, Count: idle, Total: int64(d.Consumers)})
	}
	// The plan is for the mean of a window, but a replay also shows shorter overloads. They are real only if the times
	// are precise to a second: coarser times pile records up by themselves.
	burst, bursts := finding.Find(r.simulated.Findings, finding.TemporaryOverload)
	if p.replays() && bursts &&
		p.resolution() <= int64(time.Second) && p.width > int64(time.Second) {
		burst.Duration = time.Duration(p.width)
		add(burst)
	}
	// Records with the same rounded time arrive at once in a replay, and queue behind each other. That takes more than
	// one row for each step. A smaller step would warn of waits that few users notice.
	const noticeableStep = time.Second / 2
	step := p.resolution()
	if p.replays() && float64(step)/p.speed() >= float64(noticeableStep) && len(p.rows) > int(p.length()/step) {
		add(finding.Finding{Code: finding.HiddenBursts, Duration: time.Duration(step)})
	}
	if d.Partitions > 0 {
		list = append(list, placement.GrowthFindings(p.source.Client, d.Consumer(), d.Partitions, a.partitions)...)
		// The switch to overflow moves no key by itself, although the plan counts those that the router diverts later.
		moved := *plan.RecordsMovedShare
		if a.overflow != nil {
			moved = p.switchCost(a.withPlainHashing(), nil).RecordsMoved
		}
		if moved > 0 && !d.Unordered && !a.keyless {
			add(finding.Finding{Code: finding.PlanMovesKeys, Value: moved})
		}
	}
	return list
}

// keyRisks says what the trials cannot show about the hot keys of a remedy.
func (p *planner) keyRisks(r *remedy) (list []finding.Finding) {
	d := p.demand
	if r.backtest != nil && !r.backtest.Passed {
		list = append(list, finding.Finding{Code: finding.BacktestFailed, Value: r.backtest.Utilisation})
	}
	// Overflow and null keys do not depend on which key is hot. For any other plan, overflow is the way out, and is
	// named if only a permission is missing.
	if k := p.surgingKey(); k != nil && r.overflow == nil && !r.keyless {
		name := p.source.Keys.Name(k.key, p.source.Encoding)
		f := finding.Finding{Code: finding.HotKeysChange, Name: name, Value: k.peak / d.ConsumerRate}
		if obstacle := p.forbids(Overflow); obstacle == "" || obstacle == BreaksOrder {
			f.Subject = string(Overflow)
		}
		list = append(list, f)
	}
	return list
}

// surgingKey returns the largest hot key that is hot for only part of the trace, or nil. The trials repeat such a burst
// under other names, but the next one can be larger.
func (p *planner) surgingKey() *topKey {
	stable := p.trials().stable
	for id := range min(p.hotKeys(), len(stable)) {
		if k := &p.top[id]; p.isBursty(k.key) && !stable[id] {
			return k
		}
	}
	return nil
}

// keyMistakes returns a finding if the largest key is empty or nearly all the traffic, and is hot.
// Such a key is usually a default value that was never meant to keep anything in order.
func (p *planner) keyMistakes() []finding.Finding {
	if p.hotKeys() == 0 || p.layoutToday.keyless {
		return nil
	}
	k := p.top[0]
	share := k.peak / p.peakRate()
	if share < weights.suspectShare && len(p.source.Keys.Key(k.key)) > 0 {
		return nil
	}
	f := finding.Finding{Code: finding.SuspectKey, Name: p.source.Keys.Name(k.key, p.source.Encoding), Value: min(1, share)}
	if obstacle := p.forbids(NoKey); obstacle == "" || obstacle == BreaksOrder {
		f.Subject = string(NoKey)
	}
	return []finding.Finding{f}
}

// contradiction returns the blocker for a plan that fails in its simulation, despite its calculated utilisation.
func contradiction(simulated *bench.Result, calculated float64) finding.Finding {
	// The two calculations disagree, and the planner cannot tell the user to trust the better one. It names the cause
	// if the simulation has found one, because a setting may then be all that is wrong.
	if f, found := finding.Find(simulated.Findings, finding.LocksExpire); found {
		f.Severity = finding.Blocker
		return f
	}
	f := finding.Finding{
		Code: finding.PlanContradicted, Severity: finding.Blocker,
		Count: int64(simulated.Highest("evictions")), Value: simulated.MeanUtilisation, Limit: calculated,
	}
	if finding.Has(simulated.Findings, finding.SmallFetches) {
		f.Subject = "max.partition.fetch.bytes"
	}
	return f
}

// doubts lists the reasons to doubt the estimated rates.
func (p *planner) doubts() (list []finding.Finding) {
	add := func(f finding.Finding) { list = append(list, f) }
	d := p.demand
	for _, code := range []finding.Code{finding.SparseRecords, finding.UnusedCount} { // These put the rate in doubt.
		if f, found := finding.Find(p.source.Findings, code); found && p.measured {
			f.Severity = finding.Blocker
			add(f)
		}
	}
	// This is the standard error of the load of a full partition, relative to that load. Such a partition has 1/n of
	// the N records, which gives √((n − 1)/N) for a binomial count. N is rate²/variance, which also allows for records
	// of different sizes.
	noise := math.Sqrt(float64(d.throughputBound()-1)*p.sum.variance) / p.sum.rate
	if noise > weights.noisyError && p.source.Keys.Sampling() == nil {
		records, _ := p.source.Keys.Total()
		// The error falls with the square root of the records. The result is rounded up to one digit, since it is
		// rough.
		needed := float64(records) * square(noise/weights.wantedError)
		magnitude := math.Pow10(int(math.Log10(needed)))
		needed = math.Ceil(needed/magnitude) * magnitude
		add(finding.Finding{Code: finding.NoisyPlan, Count: records, Total: int64(needed), Value: noise})
	}
	// The whole trace is one window, so its "peak" is only its mean.
	if p.measured && p.width == p.covered() {
		add(finding.Finding{Code: finding.ShortTrace, Duration: time.Duration(p.width)})
	}
	if bucket := time.Duration(p.bucket); bucket.Seconds() > cmp.Or(d.WindowSeconds, defaultWindow.Seconds()) {
		add(finding.Finding{Code: finding.HiddenBursts, Duration: bucket})
	}
	// A timeline shows a burst only for the keys that it lists. It lists no tenants, so it can hide their bursts too.
	listsKeys := slices.ContainsFunc(p.rows, func(r traffic.Row) bool { return r.Key != otherKeys })
	if p.capped {
		add(finding.Finding{Code: finding.HiddenBursts, Count: traffic.MaxHotKeys})
	} else if p.bucket > 0 && p.recordedInTime() && (!listsKeys || d.Choice == PerTenant) {
		add(finding.Finding{Code: finding.HiddenBursts})
	}
	return list
}

// inputFindings returns the findings of the traffic, and the blockers that follow from them for a plan.
func (p *planner) inputFindings(plan *Proposal) []finding.Finding {
	n := plan.Partitions
	list := slices.Clone(p.source.Findings)
	total, _ := p.source.Keys.Total()
	// Keys with several tenants are harmless to other plans. Here the traffic's finding is replaced by a blocker.
	if plan.Choice == PerTenant {
		list = slices.DeleteFunc(list, func(f finding.Finding) bool { return f.Code == finding.SharedKeys })
		list = append(list, p.tenantFindings()...)
	}

	// Sampling noise looks like skew, and could be the only reason to change the partition count.
	sampled, isSample := finding.Find(list, finding.SampledRecords)
	// One in weight records was read, and the counts are as precise as those of one in effectiveWeight independent
	// records.
	weight, effectiveWeight := sampled.Count, sampled.Total
	needed := weights.partitionRecords * int64(n) * effectiveWeight
	if effectiveWeight > 1 && n != p.demand.Partitions && total < needed {
		small := finding.Finding{Code: finding.NoisyPlan, Severity: finding.Blocker, Count: total / weight}
		// The suggested sample is twice the least, so that the next scan does not just miss it. If that is half of the
		// topic or more, sampling saves little, and no size is suggested.
		if size := 2 * needed / weight; size < total/2 {
			small.Total = size
		}
		list = append(list, small)
	}
	// A sample can miss a few large records that hold most of the bytes, and nothing in the sample would show that.
	if isSample && p.by == placement.Bytes {
		list = append(list, finding.Finding{Code: finding.NoisyPlan, Severity: finding.Blocker, Subject: "bytes"})
	}
	return list
}

// tenantFindings returns a blocker if keys have several tenants. The pools are sized as if each key had one.
func (p *planner) tenantFindings() []finding.Finding {
	keys := p.source.Keys
	total, _ := keys.Total()
	shared, found := finding.Find(traffic.KeyFindings(keys), finding.SharedKeys)
	// The null key is one key in the table, so its records are all counted for one tenant.
	if !found && (p.null < 0 || ofOtherTenants(keys, p.null) <= total/negligibleOneIn) {
		return nil
	}
	shared.Code = finding.SharedKeys
	shared.Severity = finding.Blocker
	return []finding.Finding{shared}
}

// ofOtherTenants counts the records of a key that do not belong to its first tenant. Routing by tenant would send them
// to other partitions than the rest of the key.
func ofOtherTenants(keys *partition.KeyTable, key int) (records int64) {
	for load := range keys.Tenants(key) {
		if load.Tenant != keys.Tenant(key) {
			records += load.Records
		}
	}
	return records
}
