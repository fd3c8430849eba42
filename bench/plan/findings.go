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

// risks lists the weaknesses of the first plan, the most important first.
func (p *Planner) risks(r *remedy, plan *Proposal) (list []finding.Finding) {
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
	if plan.Costs.Excess > 0 {
		add(finding.Finding{Code: finding.AboveLimit, Value: max(r.utilisation, r.written), Limit: d.Utilisation})
	}
	list = append(list, p.keyRisks(r)...)
	largest := DefaultPartitionRate().PerSecond / plan.HottestRate // record size, in bytes
	if math.IsInf(d.writeRate(), 1) && largest < assumedRecordBytes {
		add(finding.Finding{Code: finding.UnknownSize, Value: plan.HottestRate, Limit: largest})
	}
	if d.Consumers > plan.Consumers {
		idle := int64(d.Consumers - plan.Consumers)
		add(finding.Finding{Code: finding.GroupTooLarge, Count: idle, Total: int64(d.Consumers)})
	}
	burst, bursts := finding.Find(r.simulated.Findings, finding.TemporaryOverload)
	if p.replays() && bursts &&
		p.resolution() <= int64(time.Second) && p.width > int64(time.Second) {
		add(finding.Finding{Code: finding.ShortBursts, Duration: time.Duration(p.width), Value: burst.Value})
	}
	step := p.resolution()
	if p.replays() && float64(step)/p.speed() >= float64(time.Second/2) && len(p.rows) > int(p.length()/step) {
		add(finding.Finding{Code: finding.RoundedTimes, Duration: time.Duration(step)})
	}
	if d.Cluster != nil && a.partitions < len(d.Cluster.Brokers) {
		add(finding.Finding{Code: finding.FewPartitions})
	}
	if d.Partitions > 0 {
		list = append(list, placement.GrowthFindings(p.source.Client, d.Consumer(), d.Partitions, a.partitions)...)
		if moved := *plan.KeysMovedShare; moved > 0 && !d.Unordered && !a.keyless {
			add(finding.Finding{Code: finding.PlanMovesKeys, Value: moved})
		}
	}
	return list
}

// keyRisks says what the trials cannot show about the hot keys of a remedy.
func (p *Planner) keyRisks(r *remedy) (list []finding.Finding) {
	d := p.demand
	if r.backtest != nil && !r.backtest.Passed {
		list = append(list, finding.Finding{Code: finding.BacktestFailed, Value: r.backtest.Utilisation})
	}
	if k := p.surgingKey(); k != nil && r.overflow == nil && !r.keyless {
		name := p.source.Keys.Name(k.key, p.source.Encoding)
		f := finding.Finding{Code: finding.HotKeysChange, Name: name, Value: k.peak / d.ConsumerRate}
		if obstacle := p.forbids(Overflow); obstacle == "" || obstacle == BreaksOrder {
			f.Subject = string(Overflow)
		}
		list = append(list, f)
	}
	if r.table != nil && p.source.Origin != nil {
		list = append(list, finding.Finding{Code: finding.SyntheticRouting})
	}
	return list
}

// surgingKey returns the largest hot key that is hot for only part of the trace, or nil. The trials repeat such a burst
// under other names, but the next one can be larger.
func (p *Planner) surgingKey() *topKey {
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
func (p *Planner) keyMistakes() []finding.Finding {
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
func (p *Planner) doubts() (list []finding.Finding) {
	add := func(f finding.Finding) { list = append(list, f) }
	d := p.demand
	for _, code := range []finding.Code{finding.SparseRecords, finding.UnusedCount} { // These put the rate in doubt.
		if f, found := finding.Find(p.source.Findings, code); found && p.measured {
			f.Severity = finding.Blocker
			add(f)
		}
	}
	// This is the standard error of the load of a full partition, relative to that load.
	noise := math.Sqrt(float64(d.throughputBound()-1)*p.sum.variance) / p.sum.rate
	if noise > weights.noisyError && p.source.Keys.Sampling() == nil {
		records, _ := p.source.Keys.Total()
		needed := float64(records) * square(noise/weights.wantedError)
		magnitude := math.Pow10(int(math.Log10(needed)))
		needed = math.Ceil(needed/magnitude) * magnitude
		add(finding.Finding{Code: finding.NoisyPlan, Count: records, Total: int64(needed), Value: noise})
	}
	if p.measured && p.width == p.covered() {
		add(finding.Finding{Code: finding.ShortTrace, Duration: time.Duration(p.width)})
	}
	if bucket := time.Duration(p.bucket); bucket.Seconds() > cmp.Or(d.WindowSeconds, defaultWindow.Seconds()) {
		add(finding.Finding{Code: finding.WideBuckets, Duration: bucket})
	}
	listsKeys := slices.ContainsFunc(p.rows, func(r traffic.Row) bool { return r.Key != otherKeys })
	if p.capped {
		add(finding.Finding{Code: finding.HiddenBursts, Count: traffic.MaxHotKeys})
	} else if p.bucket > 0 && p.recordedInTime() && (!listsKeys || d.Choice == PerTenant) {
		add(finding.Finding{Code: finding.HiddenBursts})
	}
	return list
}

// inputFindings returns the findings of the traffic, and the blockers that follow from them for a plan.
func (p *Planner) inputFindings(plan *Proposal) []finding.Finding {
	n := plan.Partitions
	list := slices.Clone(p.source.Findings)
	total, _ := p.source.Keys.Total()
	if plan.Choice == PerTenant {
		list = slices.DeleteFunc(list, func(f finding.Finding) bool { return f.Code == finding.SharedKeys })
		list = append(list, p.tenantFindings()...)
	}

	// Sampling noise looks like skew, and could be the only reason to change the partition count.
	sampled, isSample := finding.Find(list, finding.SampledRecords)
	weight, effectiveWeight := sampled.Count, sampled.Total
	needed := weights.partitionRecords * int64(n) * effectiveWeight
	if effectiveWeight > 1 && n != p.demand.Partitions && total < needed {
		small := finding.Finding{Code: finding.SampleTooSmall, Severity: finding.Blocker, Count: total / weight}
		if size := 2 * needed / weight; size < total/2 {
			small.Total = size
		}
		list = append(list, small)
	}
	if isSample && p.by == placement.Bytes {
		list = append(list, finding.Finding{Code: finding.SampledBytes, Severity: finding.Blocker})
	}
	return list
}

// tenantFindings returns a blocker if keys have several tenants. The pools are sized as if each key had one.
func (p *Planner) tenantFindings() []finding.Finding {
	keys := p.source.Keys
	total, _ := keys.Total()
	shared, found := finding.Find(traffic.KeyFindings(keys), finding.SharedKeys)
	if !found && (p.null < 0 || ofOtherTenants(keys, p.null) <= total/100) {
		return nil
	}
	shared.Code = finding.SharedKeys
	shared.Severity = finding.Blocker
	return []finding.Finding{shared}
}

// ofOtherTenants counts the records of a key that do not belong to its first tenant.
func ofOtherTenants(keys *partition.KeyTable, key int) (records int64) {
	for load := range keys.Tenants(key) {
		if load.Tenant != keys.Tenant(key) {
			records += load.Records
		}
	}
	return records
}
