package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file lists what the reader must know in order to trust a plan. Risks are about the plan, and doubts are about
// the rates from which it was calculated.

// A warner finds the risks of a plan.
type warner struct{ describer }

// A doubter finds the doubts about the traffic.
type doubter struct{ model }

// risks lists the weaknesses of the first plan, the most important first.
func (w warner) risks(r *remedy, plan *Proposal) (list []finding.Finding) {
	if r.obstacle == Contradicted {
		return []finding.Finding{contradiction(r.simulated, plan.Utilisation)}
	}
	if r.obstacle != "" {
		return nil
	}
	add := func(f finding.Finding) { list = append(list, f) }
	d, a := w.demand, r.allocation
	if plan.Poll != nil {
		add(polls{w.model}.pollFinding(a, plan.Poll))
	}
	if r.flood == nil && w.costs(r.candidate).Excess > 0 {
		add(finding.Finding{Code: finding.AboveLimit, Value: max(r.utilisation, r.written), Limit: d.Utilisation})
	}
	list = slices.Concat(list, w.weakHash(a.partitions), w.keyRisks(r))
	// Without sizes, the write limit was not applied. That matters only if records of an ordinary size would exceed it.
	largest := DefaultPartitionRate().PerSecond / plan.HottestRate // record size, in bytes
	if math.IsInf(d.writeRate(), 1) && largest < keyload.AssumedRecordBytes {
		add(finding.Finding{Code: finding.UnknownSize, Value: plan.HottestRate, Limit: largest})
	}
	if d.Consumers > plan.Consumers {
		idle := int64(d.Consumers - plan.Consumers)
		add(finding.Finding{Code: finding.GroupTooLarge, Count: idle, Total: int64(d.Consumers)})
	}
	// The plan is for the mean of a window, but a replay also shows shorter overloads. They are real only if the times
	// are precise to a second: coarser times pile records up by themselves.
	burst, bursts := finding.Find(cmp.Or(r.others, r).simulated.Findings, finding.TemporaryOverload)
	if w.traffic.Replayable() && bursts && burst.Variant != finding.RouterStart && r.wait == nil &&
		w.traffic.Resolution() <= int64(time.Second) && w.traffic.Width > int64(time.Second) {
		burst.Duration = time.Duration(w.traffic.Width)
		add(burst)
	}
	// Records with the same rounded time arrive at once in a replay, and queue behind each other. That takes more than
	// one row for each step. A smaller step would warn of waits that few users notice.
	const noticeableStep = time.Second / 2
	step := w.traffic.Resolution()
	if w.traffic.Replayable() && float64(step)/w.traffic.Speed() >= float64(noticeableStep) &&
		len(w.traffic.Rows) > int(w.traffic.Length()/step) {
		add(finding.Finding{Code: finding.HiddenBursts, Duration: time.Duration(step)})
	}
	if d.Partitions > 0 {
		list = append(list, placement.GrowthFindings(w.client, d.Consumer(), d.Partitions, a.partitions)...)
		// The change to overflow moves no key by itself. If the count changes too, the finding has the churn of the whole plan,
		// which includes the keys that the router diverts.
		moves := *plan.RecordsMovedShare > 0
		if a.overflow != nil {
			moves = w.rollout.rolloutCost(a.withPlainHashing(), nil).RecordsMoved > 0
		}
		// The finding calls for a drain. But a new key has steps to follow in any case.
		if moves && !a.keyless && (!d.Unordered && r.flood == nil || w.rollout.old != nil) {
			add(finding.Finding{Code: finding.PlanMovesKeys, Value: *plan.RecordsMovedShare})
		}
	}
	return list
}

// keyRisks says what the trials cannot show about the hot keys of a remedy.
func (w warner) keyRisks(r *remedy) (list []finding.Finding) {
	d := w.demand
	if r.backtest != nil && r.backtest.Outcome == Failed {
		list = append(list, finding.Finding{Code: finding.BacktestFailed, Value: r.backtest.Utilisation})
	}
	// Overflow and null keys do not depend on which key is hot. For any other plan, overflow is the way out.
	if r.overflow != nil || r.keyless {
		return list
	}
	return append(list, w.withWayOut(Overflow, w.traffic.HotKeysChange(d.ConsumerRate))...)
}

// keyMistakes returns the finding about a suspect key, unless producers send none.
func (w warner) keyMistakes() []finding.Finding {
	if w.layoutToday.keyless {
		return nil
	}
	return w.withWayOut(NoKey, w.traffic.SuspectKey())
}

// withWayOut names a remedy in a list of at most one finding, unless more than a permission is missing for that remedy.
func (w warner) withWayOut(c Choice, list []finding.Finding) []finding.Finding {
	if obstacle := w.forbids(c); list != nil && checkDurations(w.traffic.Counted, c) == nil && (obstacle == "" || obstacle == BreaksOrder) {
		list[0].Subject = string(c)
	}
	return list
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

// doubts lists the reasons to doubt the estimated rates, given the option that the user has selected.
func (q doubter) doubts(selected Choice) []finding.Finding {
	if q.traffic.Bucket > 0 && q.traffic.RecordedInTime() && selected.LimitsTenants() { // A timeline lists no tenants.
		return finding.Merge(q.traffic.Doubts(), []finding.Finding{{Code: finding.HiddenBursts}})
	}
	return q.traffic.Doubts()
}

// inputFindings returns the findings of the traffic, and the blockers that follow from them for a plan.
func (q doubter) inputFindings(plan *Proposal) []finding.Finding {
	n := plan.Partitions
	list := slices.Clone(q.traffic.Counted.Findings)
	total, _ := q.traffic.Table.Total()
	// Keys with several tenants are harmless to other plans. Here the traffic's finding is replaced by a blocker.
	if plan.Choice == PerTenant {
		list = slices.DeleteFunc(list, func(f finding.Finding) bool { return f.Code == finding.SharedKeys })
		list = append(list, q.tenantFindings()...)
	}

	// Sampling noise looks like skew, and could be the only reason to change the partition count.
	sampled, isSample := finding.Find(list, finding.SampledRecords)
	// One in weight records was read, and the counts are as precise as those of one in effectiveWeight independent
	// records.
	weight, effectiveWeight := sampled.Count, sampled.Total
	needed := weights.partitionRecords * int64(n) * effectiveWeight
	if effectiveWeight > 1 && n != q.demand.Partitions && total < needed {
		small := finding.Finding{Code: finding.NoisyPlan, Severity: finding.Blocker, Count: total / weight}
		// The suggested sample is twice the least, so that the next scan does not just miss it. If that is half of the
		// topic or more, sampling saves little, and no size is suggested.
		if size := 2 * needed / weight; size < total/2 {
			small.Total = size
		}
		list = append(list, small)
	}
	// A sample can miss a few large records that hold most of the bytes, and nothing in the sample would show that.
	if isSample && q.traffic.InBytes {
		list = append(list, finding.Finding{Code: finding.NoisyPlan, Severity: finding.Blocker, Variant: finding.InBytes})
	}
	return list
}

// tenantFindings returns a blocker if keys have several tenants. The pools are sized as if each key had one.
func (t *estimate) tenantFindings() []finding.Finding {
	keys := t.traffic.Table
	total, _ := keys.Total()
	shared, found := finding.Find(traffic.KeyFindings(keys), finding.SharedKeys)
	// The null key is one key in the table, so its records are all counted for one tenant.
	if !found && (t.traffic.Null < 0 || ofOtherTenants(keys, t.traffic.Null) <= total/keyload.NegligibleOneIn) {
		return nil
	}
	shared.Code = finding.SharedKeys
	shared.Severity = finding.Blocker
	return []finding.Finding{shared}
}

// ofOtherTenants counts the records of a key that do not belong to its first tenant. Routing by tenant would send them
// to other partitions than the rest of the key.
func ofOtherTenants(keys *keytable.Table, key int) (records int64) {
	for load := range keys.Tenants(key) {
		if load.Tenant != keys.Tenant(key) {
			records += load.Records
		}
	}
	return records
}
