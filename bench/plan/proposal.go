package plan

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

// A describer turns a remedy into a public [Proposal]. The recommendation is already made, so nothing here affects the ranking.
type describer struct {
	confirmer
	rollout *rollout
}

// proposal describes a remedy that has been confirmed.
func (de describer) proposal(r *remedy) *Proposal {
	d := de.demand
	out := &Proposal{
		Choice: r.choice, Keeps: d.keeps(r.choice),
		Feasible: r.obstacle == "", Obstacle: r.obstacle, Partitions: de.evenCount(),
		KeepsOrder: de.keepsOrder(r.choice), Backtest: r.backtest, Simulation: r.simulated, HotKeys: []HotKey{},
	}
	if r.candidate == nil {
		out.Utilisation = math.Inf(1)
		return out
	}
	a := r.allocation
	if r.simulated != nil {
		out.LatencyP99Seconds = r.simulated.LatencyP99Seconds
		out.ReorderedShare = r.simulated.Value("reorderedShare")
		out.Throughput = &r.simulated.Throughput
		out.DivertedShare = r.simulated.DivertedShare
	}
	if out.SplitsAnyKey = a.overflow != nil; !out.SplitsAnyKey {
		out.SplitShare = new(de.splitShare(a))
	} else if r.simulated != nil {
		out.SplitShare = &r.simulated.SplitShare
	}
	atPeak := r.candidate
	if r.wait != nil {
		atPeak = de.judge(r.choice, a)
	}
	if out.Headroom = new(Headroom); !r.skipsRoom {
		out.Headroom = margins{de.model}.headroom(atPeak)
	}
	out.Risk = r.risk
	if !out.Feasible {
		out.Risk = atPeak.risk
	}
	// A risk of 0 or 1 is the same whether or not the hot keys stay.
	out.NeedsSameHotKeys = out.Remedy().ListsKeys() && de.trials().stable == nil && 0 < r.risk && r.risk < 1
	out.Costs = r.terms
	out.Cost = r.cost
	out.Partitions = a.partitions
	out.CarriedRate = out.Headroom.Rate // The pools of tenants already have a consumer for each partition.
	// The count for the overflow router is judged with one thread for each partition, which would understate a larger pool.
	if !a.hasPools() && !a.sharesPartitions() && !r.skipsRoom {
		out.CarriedRate = counter{de.space}.capacityOf(r.candidate, a.partitions)
	}
	out.Consumers = de.groupSize(a)
	out.Threads = a.threadsEach()
	out.Poll = polls{de.model}.safePoll(a)
	out.DecidedBy = de.decidedBy(r)
	breakdown{de.model}.addWrites(out, a)
	out.Loads = breakdown{de.model}.describeLoads(a, breakdown{de.model}.usages(a, breakdown{de.model}.hotKeys()))
	out.UtilisationOneDown = de.utilisationOneDown(a)
	if r.throttled != nil {
		de.describeThrottled(out, a, r.throttled)
	} else {
		out.HottestRate = de.highestRate(a.forPartitions(), a.eachPartition())
		out.Imbalance = metrics.OverMean(out.HottestRate, de.traffic.PeakRate(), a.partitions)
		out.Variation = de.variation(a)
		out.Delay = breakdown{de.model}.delay(atPeak)
	}
	out.Utilisation = out.Loads[0].Utilisation
	// The limit is rounded up, so that a plan above Demand.Utilisation passes a check on its own traffic.
	const shown = 1000 // Near a limit, utilisations are shown to 0.1%, so a finer limit could not be told from the plan's own figure.
	out.UtilisationLimit = max(d.Utilisation, float64(ceil(shown*max(out.Utilisation, r.written)))/shown)
	if r.wait != nil {
		out.Wait = r.wait
		out.UtilisationLimit = d.Utilisation
	} else if !out.Feasible && r.utilisation > 1 && r.choice != Quota {
		out.Wait = de.simulator().waitOf(a)
	}
	if out.Wait = de.simulator().replayedWait(out.Wait, r.simulated); out.Wait != nil {
		out.LatencyP99Seconds = &out.Wait.P99Seconds
	}
	if d.Partitions > 0 {
		de.rollout.addSwitch(out, a, r.throttled)
	}
	for _, route := range a.table {
		rank := slices.IndexFunc(de.traffic.Top, func(k keyload.TopKey) bool { return k.Key == route.key })
		out.HotKeys = append(out.HotKeys, de.hotKey(route.key, de.traffic.Top[rank].Peak, route.partitions))
	}
	if a.fitting != nil {
		out.Fit = &a.fitting.Fit
	}
	if a.tenants != nil {
		out.Pools = a.tenants.describe()
		out.Quotas = limiter{de.model}.throttle(a).Quotas
	}
	if r.flood != nil {
		de.describeFlood(out, r.flood, r.others)
	}
	return out
}

// decidedBy returns the limit that a remedy comes closest to.
func (de describer) decidedBy(r *remedy) Limit {
	d := de.demand
	switch {
	case r.wait != nil, r.ceiling < de.ceiling: // Only meetLatency lowers the ceiling of a single remedy.
		return LatencyLimit
	case de.nearestLimit(r.candidate) == PartitionLimit:
		return PartitionLimit
	case de.nearestLimit(r.candidate) == AssignmentLimit && r.utilisation <= 1:
		return AssignmentLimit
	// A remedy may exceed Demand.Utilisation, but never what recovery allows, even where that is the higher limit.
	case 1/d.recovery() < d.Utilisation, 1/d.recovery() < r.utilisation && r.utilisation <= 1, r.utilisation <= 1 && !de.catchesUp(r.candidate):
		return RecoveryLimit
	}
	return ConsumerLimit
}

func (t *estimate) hotKey(key int, peak float64, partitions []int) HotKey {
	name := t.traffic.Table.Name(key, t.traffic.Encoding)
	return HotKey{Key: name, Rate: peak, Share: peak / t.traffic.PeakRate(), Partitions: partitions, Invented: t.isGenerated(key)}
}

// deployable returns the configuration for producers.
func (m model) deployable(o allocation) *deploy.Plan {
	if o.deployed != nil {
		return new(*o.deployed)
	}
	plan := &deploy.Plan{Schema: deploy.Schema, KeyEncoding: m.traffic.Encoding.String(), Partitions: o.partitions}
	plan.SetClient(m.client)
	encoding := m.traffic.Encoding
	if _, needed := encoding.Schema(); needed { // A partitioner has the serialised key, but no schema.
		encoding = partition.Hex
		plan.KeyEncoding = partition.Hex.String()
	}
	switch {
	case o.overflow != nil:
		plan.Overflow = &deploy.Overflow{
			KeyRate: o.overflow.KeyRate, PartitionRate: o.overflow.PartitionRate,
			DecaySeconds: o.overflow.Decay.Seconds(), ByBytes: o.overflow.ByBytes,
		}
	case o.table != nil:
		for _, r := range o.table {
			key := deploy.KeyOf(m.traffic.Table.Key(r.key), encoding)
			plan.Table = append(plan.Table, salting.Route{KeyText: key, Partitions: r.partitions})
		}
		if o.isolates() {
			plan.Isolated = deploy.IsolatedKeys(plan.Table)
			plan.Table = nil
		}
	case o.quotas != nil:
		limiter{m}.saveQuotas(plan, o)
	}
	return plan
}

// brokers returns the load on each broker, in bytes if record sizes are known.
func (p *planner) brokers(a allocation) *cluster.Report {
	if p.demand.Cluster == nil {
		return nil
	}
	a.overflow = nil // Its rates are in another unit. Without it, the busiest broker can only be busier.
	d, s, scale := p.demand, p.traffic.Sample, p.traffic.Scale
	if _, size := p.traffic.Table.Total(); size > 0 {
		s.InBytes = true
	} else if d.By == placement.Records {
		scale *= cmp.Or(d.RecordBytes, 1)
	}
	// Brokers are limited by bytes, whatever limits the consumers, so they get an estimate of their own. The network
	// must carry the peak, but the disks fill at the mean rate, so the report needs both.
	t := newEstimate(s, scale, 0, d.MaxKeySets)
	mean := t.routing(a).In(t.traffic.Mean).Slots
	perWindow := p.traffic.MeanAmount()
	if d.PeakFactor > 0 { // The stated mean replaces that of the sample.
		perWindow = p.traffic.Sample.Peak() / d.PeakFactor
	}
	floats.Scale(perWindow/p.traffic.Sum.Rate*float64(p.traffic.Duration())/float64(p.traffic.Width), mean)
	return p.demand.Cluster.Grow(a.partitions).Load(cluster.Traffic{
		Peak: t.partitionRates(a), Mean: mean, MeanIsBound: d.PeakFactor == 0 && !s.CoversDay(),
		Compacted: d.Compacted, LiveBytes: d.LiveBytes, Groups: d.Readers,
		Bytes: d.By == placement.Bytes || d.RecordBytes > 0, RetentionSeconds: d.RetentionSeconds,
	})
}

// keepsOrder reports whether the records of every key stay in order.
func (de describer) keepsOrder(c Choice) bool {
	// Pools are selected by tenant, so a key that two tenants use is on two partitions. A client that ignores keys has
	// never kept their order.
	sharedKeys := c == PerTenant && finding.Has(de.tenantFindings(), finding.SharedKeys)
	if c == Quota { // One tenant's record can wait, and be overtaken by that of another tenant.
		sharedKeys = finding.Has(traffic.KeyFindings(de.traffic.Table), finding.SharedKeys)
	}
	return !de.demand.remedyOf(c).Reorders() && !sharedKeys && !de.client.IgnoresKey()
}
