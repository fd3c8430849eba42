package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// obstacle returns the reason why an option is infeasible, or "".
func (p *Planner) obstacle(o option) Obstacle {
	switch {
	case o.allocation == nil && p.oversizedKey(o.method) != nil:
		return KeyTooLarge
	case o.allocation == nil:
		return NeedsPartitions
	case o.slow && p.demand.tooSlow():
		return SlowProcessing
	case o.slow:
		return SlowQueues
	case p.breaksOrder(o):
		return BreaksOrder
	case p.lacksConsumers(o):
		return NeedsConsumers
	}
	return ""
}

// oversizedKey returns the largest key that a method leaves on one partition, if that key is why no count fits.
func (p *Planner) oversizedKey(m method) *HotKey {
	key, rate := 0, 0.0
	if m != saltKeys && len(p.top) > 0 {
		key, rate = p.top[0].key, p.top[0].peak
	}
	if p.null >= 0 && p.digests.Rule(p.null).Decides() && slices.Max(p.rates(p.null)) > rate {
		key = p.null
		rate = slices.Max(p.rates(p.null))
	}
	if d := p.demand; d.throughputBound() > d.MaxPartitions || rate <= dedicatedFraction*d.partitionLimit() {
		return nil
	}
	return new(p.hotKey(key, rate, nil))
}

// risks lists the weaknesses of one plan.
func (p *Planner) risks(a allocation, simulated *bench.Result) (list []finding.Finding) {
	add := func(f finding.Finding) { list = append(list, f) }
	d, group := p.demand, int64(p.demand.Consumers)
	if evictions := simulated.Highest("evictions"); evictions > 0 {
		add(Contradiction(simulated, p.utilisation(a)))
	}
	if d.Consumers > a.partitions {
		add(finding.Finding{Code: finding.GroupTooLarge, Count: group - int64(a.partitions), Total: group})
	} else if d.Consumers > a.consumers {
		// More consumers than planned can be worse, because the assignor then combines other partitions.
		reassigned := a
		reassigned.consumers = d.Consumers
		if u := p.utilisation(reassigned); u > d.Utilisation {
			add(finding.Finding{Code: finding.GroupOverloaded, Count: int64(a.consumers), Total: group, Value: u})
		}
	}
	if p.measured && p.replays() && simulated.UtilisationMax > 1 &&
		p.resolution() <= int64(time.Second) && p.width > int64(time.Second) {
		add(finding.Finding{Code: finding.ShortBursts, Duration: time.Duration(p.width), Value: simulated.UtilisationMax})
	}
	if a.partitions == d.Partitions && a.table == nil && a.tenants == nil && p.hashRisk(a) > maxHashRisk {
		add(finding.Finding{Code: finding.LuckyHash, Value: p.hashRisk(a)})
	}
	if slices.ContainsFunc(a.table, func(r route) bool { return len(p.source.Keys.Key(r.key)) == 0 }) {
		add(finding.Finding{Code: finding.EmptyKeyRouted})
	}
	if c := p.demand.Cluster; c != nil && a.partitions < len(c.Brokers) {
		add(finding.Finding{Code: finding.FewPartitions})
	}
	if a.table != nil && p.source.KeySpace != nil {
		add(finding.Finding{Code: finding.SyntheticRouting})
	}
	return list
}

// Contradiction returns the blocker for a plan that fails in a simulation, despite its calculated utilisation.
func Contradiction(simulated *bench.Result, calculated float64) finding.Finding {
	f := finding.Finding{
		Code: finding.PlanContradicted, Severity: finding.Blocker,
		Count: int64(simulated.Highest("evictions")), Value: simulated.LoadMax, Limit: calculated,
	}
	if finding.Has(simulated.Findings, finding.SmallFetches) {
		f.Subject = "max.partition.fetch.bytes"
	}
	return f
}

// doubts lists the reasons to doubt the estimated rates.
func (p *Planner) doubts() (list []finding.Finding) {
	const tooLarge, wanted = 0.05, 0.02 // standard errors of the load of a full partition, relative to that load
	add := func(f finding.Finding) { list = append(list, f) }
	d := p.demand
	if f, found := finding.Find(p.source.Findings, finding.SparseRecords); found && p.measured {
		f.Severity = finding.Blocker
		add(f)
	}
	noise := math.Sqrt(float64(d.throughputBound()-1)*p.sum.variance) / p.sum.rate
	if noise > tooLarge && p.source.Keys.Sampling() == nil {
		records, _ := p.source.Keys.Total()
		needed := float64(records) * noise * noise / wanted / wanted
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
	} else if p.bucket > 0 && (!listsKeys || d.PerTenant) {
		add(finding.Finding{Code: finding.HiddenBursts})
	}
	return list
}

// inputFindings returns the findings of the traffic, and the blockers that follow from them for a plan with n
// partitions.
func (p *Planner) inputFindings(n int) []finding.Finding {
	list := slices.Clone(p.source.Findings)
	keys := p.source.Keys
	total, _ := keys.Total()
	if p.demand.PerTenant { // The pools are sized as if each key had one tenant.
		list = slices.DeleteFunc(list, func(f finding.Finding) bool { return f.Code == finding.SharedKeys })
		shared, found := finding.Find(traffic.KeyFindings(keys), finding.SharedKeys)
		if found || p.null >= 0 && ofOtherTenants(keys, p.null) > total/100 {
			shared.Code = finding.SharedKeys
			shared.Severity = finding.Blocker
			list = append(list, shared)
		}
	}

	// Sampling noise looks like skew, and could be the only reason to change the partition count.
	const minPerPartition = 1000 // independent records
	sampled, _ := finding.Find(list, finding.SampledRecords)
	weight, effectiveWeight := sampled.Count, sampled.Total
	needed := minPerPartition * int64(n) * effectiveWeight
	if effectiveWeight > 1 && n != p.demand.Partitions && total < needed {
		small := finding.Finding{Code: finding.SampleTooSmall, Severity: finding.Blocker, Count: total / weight}
		if size := 2 * needed / weight; size < total/2 {
			small.Total = size
		}
		list = append(list, small)
	}
	return list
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

// traceRisks lists what the replay and the back-test say about the best plan.
func (p *Planner) traceRisks(best option, backtest *Backtest) (list []finding.Finding) {
	step := p.resolution()
	if p.replays() && float64(step)/p.speed() >= float64(time.Second/2) && len(p.rows) > int(p.length()/step) {
		list = append(list, finding.Finding{Code: finding.RoundedTimes, Duration: time.Duration(step)})
	}
	switch {
	case backtest == nil:
	case backtest.HotKeysChanged && best.table != nil:
		list = append(list, finding.Finding{Code: finding.HotKeysChange})
	case !backtest.Passed:
		list = append(list, finding.Finding{Code: finding.BacktestFailed})
	}
	return list
}

// narrowFit returns the smallest count that fits the sample but was rejected as a risk, or nil.
func (p *Planner) narrowFit(options []option, counts []Count) *NarrowFit {
	i := slices.IndexFunc(options, func(o option) bool { return o.method == hashKeys && o.allocation != nil })
	if i < 0 || p.source.KeySpace != nil || p.demand.LatencyP99Seconds > 0 {
		return nil
	}
	n := p.demand.Partitions
	first := slices.IndexFunc(counts, func(c Count) bool { return c.Imbalance <= c.Allowed })
	if n == 0 && first >= 0 {
		n = counts[first].Partitions
	}
	a := keyHash(n)
	if n == 0 || n >= options[i].partitions || p.fullness(a) > 1 || p.fits(a) {
		return nil
	}
	fit := &NarrowFit{Partitions: n, Utilisation: p.utilisation(a)}
	if risk := p.hashRisk(a); risk > maxHashRisk {
		fit.HashRisk = risk
	}
	return fit
}
