package plan

import (
	"cmp"
	"context"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

// This file turns the planner's remedies into the public [Advice]. The recommendation is already made, so nothing here
// affects the ranking.

// advice describes the remedies, with the best one first.
func (p *planner) advice(ctx context.Context, requested Demand, best *remedy, remedies []*remedy) (*Advice, error) {
	d := p.demand
	a := &Advice{Demand: requested, Need: d.need(), Oversized: p.oversized(), WithoutQuotas: p.withoutQuotas}
	a.Need.IdleP99Seconds = p.idleP99
	a.Enough = p.enough(remedies)
	for _, r := range remedies {
		proposal := p.proposal(r)
		if r == best {
			a.Plans = slices.Insert(a.Plans, 0, proposal)
		} else {
			a.Plans = append(a.Plans, proposal)
		}
	}
	if a.HotKeyDecides = p.hotKeyDecides(best); a.HotKeyDecides {
		a.Unfit = p.unfit(ctx, a, best)
	}
	p.describeTraffic(a)
	if err := p.addOldKey(ctx, a); err != nil {
		return nil, err
	}
	if best.obstacle == "" {
		a.Routing = p.deployable(best.allocation)
		a.Routing.InventedNames = a.Routing.InventedNames || a.Plans[0].ListsGeneratedKeys()
		a.Brokers = p.brokers(best.allocation)
	}
	ordinary := best.obstacle == "" && best.flood == nil && best.choice != Quota && best.wait == nil
	if ordinary {
		a.KeyMargin = p.keyMargin(best.candidate)
		a.Need.EvenConsumers = p.evenConsumers(ctx, best)
	}
	if ordinary && best.choice == Today {
		// "Change nothing" raises two more questions: for how long, and whether a smaller group would do.
		a.Plans[0].Headroom.ActRate = p.actRate(ctx, best.candidate)
		a.Plans[0].Headroom.FewestConsumers = p.fewestConsumers(ctx, best.candidate)
	}
	p.addRollout(ctx, a, best)
	a.Stated = p.statedGroup(ctx, a.Plans[0], best)
	var err error
	if a.Faster, err = p.present().faster(ctx, best); err != nil {
		return nil, err
	}
	if a.Binding, err = p.binding(ctx, best); err != nil {
		return nil, err
	}
	if ordinary && best.partitions > d.Partitions && best.choice != PerTenant {
		if a.Count, err = p.explainCount(ctx, best.candidate); err != nil {
			return nil, err
		}
	}
	// The findings come last, because a blocker withdraws much of what is set above.
	risks := append(p.sharedLimit(ctx, a, best, remedies), p.risks(best, a.Plans[0])...)
	a.AddFindings(slices.Concat(p.inputFindings(a.Plans[0]), p.keyMistakes(), risks, p.doubts())...)
	if best.obstacle != "" { // A refusal has no risks, but its ways out do.
		a.AddFindings(p.HotKeysChange(p.demand.ConsumerRate)...)
	}
	return a, ctx.Err()
}

// describeTraffic sets the fields that do not depend on a plan.
func (p *planner) describeTraffic(a *Advice) {
	d, busiest := p.demand, p.Windows[0]
	if d.Partitions > 0 {
		today := p.present().today()
		a.Today = &Baseline{
			Partitions: d.Partitions, Consumers: p.groupSize(today), Threads: today.threadsEach(),
			Remedy: d.deployedRemedy(), Utilisation: p.present().utilisation(today),
		}
	}
	if p.RecordedInTime() {
		a.Window = &Window{
			Start: p.StartOf(busiest.Span), Seconds: float64(p.Width) / 1e9,
			Rate: p.RecordedRate(), Widened: p.Widened, Scaled: !p.Measured, Replayed: p.replay() != nil,
		}
	}
	if origin := p.Origin; origin != nil {
		a.Generated = &Generated{Users: origin.Traffic.Users, Tenants: origin.Traffic.Tenants}
		if p.Timed() {
			a.Generated.PeakSeconds = p.WindowOf(p.AtPeak()).Seconds()
		}
	}
	if d.By == placement.Bytes && !p.InBytes {
		a.AssumedRecordBytes = d.recordBytes()
	}
	for key := range p.Keys {
		if !p.Digests.Rule(key).Decides() {
			a.UnkeyedShare += p.LoadOf(key, busiest).Rate / p.PeakRate()
		}
	}
	if len(p.HotKeys()) > 0 {
		a.LargestKey = new(p.hotKey(p.Top[0].Key, p.Top[0].Peak, nil))
	}
	a.LatencyUnconfirmed = p.latencyUnconfirmed()
	a.IgnoresKeys = p.client.IgnoresKey()
}

// proposal describes a remedy that has been confirmed.
func (p *planner) proposal(r *remedy) *Proposal {
	d := p.demand
	out := &Proposal{
		Choice: r.choice, Keeps: d.keeps(r.choice),
		Feasible: r.obstacle == "", Obstacle: r.obstacle, Partitions: p.evenCount(),
		KeepsOrder: p.keepsOrder(r.choice), Backtest: r.backtest, Simulation: r.simulated, HotKeys: []HotKey{},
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
		out.SplitShare = new(p.splitShare(a))
	} else if r.simulated != nil {
		out.SplitShare = &r.simulated.SplitShare
	}
	atPeak := r.candidate
	if r.wait != nil {
		atPeak = p.judge(r.choice, a)
	}
	out.Headroom = p.headroom(atPeak)
	out.Risk = r.risk
	if !out.Feasible {
		out.Risk = atPeak.risk
	}
	// A risk of 0 or 1 is the same whether or not the hot keys stay.
	out.NeedsSameHotKeys = out.Remedy().ListsKeys() && p.trials().stable == nil && 0 < r.risk && r.risk < 1
	out.Costs = r.terms
	out.Cost = r.cost
	out.Partitions = a.partitions
	out.CarriedRate = out.Headroom.Rate // The pools of tenants already have a consumer for each partition.
	// The count for the overflow router is judged with one thread for each partition, which would understate a larger pool.
	if !a.hasPools() && !a.sharesPartitions() {
		out.CarriedRate = p.capacityOf(r.candidate, a.partitions)
	}
	out.Consumers = p.groupSize(a)
	out.Threads = a.threadsEach()
	out.Poll = p.safePoll(a)
	out.DecidedBy = p.decidedBy(r)
	p.addWrites(out, a)
	out.Loads = p.describeLoads(a, p.usages(a, p.hotKeys()))
	out.UtilisationOneDown = p.utilisationOneDown(a)
	if r.throttled != nil {
		p.describeThrottled(out, a, r.throttled)
	} else {
		out.HottestRate = p.highestRate(a.forPartitions(), a.eachPartition())
		out.Imbalance = metrics.OverMean(out.HottestRate, p.PeakRate(), a.partitions)
		out.Delay = p.delay(atPeak)
	}
	out.Utilisation = out.Loads[0].Utilisation
	// The limit is rounded up, so that a plan above Demand.Utilisation passes a check on its own traffic.
	const shown = 1000 // Near a limit, utilisations are shown to 0.1%, so a finer limit could not be told from the plan's own figure.
	out.UtilisationLimit = max(d.Utilisation, float64(ceil(shown*max(out.Utilisation, r.written)))/shown)
	if r.wait != nil {
		out.Wait = r.wait
		out.UtilisationLimit = d.Utilisation
	} else if !out.Feasible && r.utilisation > 1 && r.choice != Quota {
		out.Wait = p.waitOf(a)
	}
	if out.Wait = p.replayedWait(out.Wait, r.simulated); out.Wait != nil {
		out.LatencyP99Seconds = &out.Wait.P99Seconds
	}
	if d.Partitions > 0 {
		p.addSwitch(out, a)
	}
	for _, route := range a.table {
		rank := slices.IndexFunc(p.Top, func(k keyload.TopKey) bool { return k.Key == route.key })
		out.HotKeys = append(out.HotKeys, p.hotKey(route.key, p.Top[rank].Peak, route.partitions))
	}
	if a.fitting != nil {
		out.Fit = &a.fitting.Fit
	}
	if a.tenants != nil {
		out.Pools = a.tenants.describe()
		out.Quotas = p.throttle(a).Quotas
	}
	if r.flood != nil {
		r.flood.describe(out, r.others)
	}
	return out
}

// addWrites sets the loads of the partitions, if they have a write limit.
func (p *planner) addWrites(out *Proposal, a allocation) {
	limit := p.demand.writeRate()
	if math.IsInf(limit, 1) {
		return
	}
	for _, rate := range descending(p.writeRates(a)) {
		out.WriteLoads = append(out.WriteLoads, rate/limit)
	}
	out.WriteUtilisation = &out.WriteLoads[0]
}

// evenCount returns the partition count for even load, within what the topic allows.
func (p *planner) evenCount() int {
	d := p.demand
	return cmp.Or(d.To, min(max(d.throughputBound(), d.Partitions), d.MaxPartitions))
}

// decidedBy returns the limit that a remedy comes closest to.
func (p *planner) decidedBy(r *remedy) Limit {
	d := p.demand
	switch {
	case r.wait != nil, r.ceiling < p.ceiling: // Only meetLatency lowers the ceiling of a single remedy.
		return LatencyLimit
	case d.fullness(0, r.written) > d.fullness(r.utilisation, 0):
		return PartitionLimit
	// A remedy may exceed Demand.Utilisation, but never what recovery allows, even where that is the higher limit.
	case 1/d.recovery() < d.Utilisation, 1/d.recovery() < r.utilisation && r.utilisation <= 1, r.utilisation <= 1 && !p.catchesUp(r.candidate):
		return RecoveryLimit
	}
	return ConsumerLimit
}

// headroom returns what a candidate survives: more traffic, a new key and an outage.
func (p *planner) headroom(c *candidate) *Headroom {
	h := &Headroom{Rate: p.limitRate(c), NewKeyRate: p.roomForNewKey(c.allocation)}
	if seconds := p.promisedCatchUp(c); !math.IsInf(seconds, 1) {
		h.CatchUpSeconds = &seconds
	}
	return h
}

// limitRate returns the rate of the topic at which a consumer or a partition of a candidate reaches its limit.
func (r ranker) limitRate(c *candidate) float64 {
	d := r.demand
	// With a fixed routing, every load is proportional to the rate. Headroom is stated up to the limit and not up to
	// 100%, because the limit is where a check begins to fail.
	growth := 1 / d.fullness(c.utilisation, c.written)
	if c.overflow != nil {
		// The router diverts more as traffic grows, so the answer takes a search. It cannot do better than even load.
		even := d.fullness(r.evenRate(c.allocation)/float64(c.threads)/d.ConsumerRate, 0)
		growth = highestWith(min(1, growth), 1/even, func(growth float64) bool {
			return r.overflowFullness(c.allocation, growth) <= 1
		})
	}
	return growth * d.designRate()
}

// highestWith returns about the highest number from low to high that has a property, which low is taken to have.
func highestWith(low, high float64, has func(float64) bool) float64 {
	const halvings = 6 // The result is then within 2% of the range, and is shown with three digits.
	for range halvings {
		if middle := (low + high) / 2; has(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// roomForNewKey returns the highest rate of a new key that overloads nothing, wherever it lands.
func (p *planner) roomForNewKey(a allocation) float64 {
	d := p.demand
	if a.overflow != nil { // The key can use what all partitions have left below their budgets.
		return max(0, float64(a.partitions)*a.overflow.PartitionRate-p.PeakRate())
	}
	if a.isolates() && a.consumers == a.partitions { // A new key cannot reach the consumers of the isolated ones.
		a.table = slices.Clone(a.table)
		for i := range a.table {
			a.table[i].partitions = nil
		}
	}
	// The name of the key is unknown, so it is assumed to land on the busiest consumer and the busiest partition.
	room := min(d.ConsumerRate*float64(a.threads)-p.busiestConsumer(a), d.writeRate()-p.written(a))
	if a.hasThreads() { // A key can use only one thread, however much room the others have.
		room = min(room, d.ConsumerRate)
	}
	return max(0, room)
}

// largestKeyLoad returns the key that fills the largest part of one thread or one partition, and which of them it is.
// These can be two keys: one with many small records fills a thread, and one with a few large records fills a
// partition.
func (p *planner) largestKeyLoad() (key int, utilisation float64, of Limit) {
	key, rate := p.largestKey()
	writer, written := cmp.Or(p.inBytes, p.estimate).largestKey()
	if d := p.demand; written/d.writeRate() > rate/d.ConsumerRate {
		return writer, written / d.writeRate(), PartitionLimit
	}
	return key, rate / p.demand.ConsumerRate, ConsumerLimit
}

// oversized returns the largest key if it cannot be kept in order.
func (p *planner) oversized() *Oversized {
	d := p.demand
	key, utilisation, limit := p.largestKeyLoad()
	if utilisation < weights.fullKey {
		return nil
	}
	peak := slices.Max(p.Rates(key))
	if largest, rate := p.largestKey(); largest == key { // The windows can miss a little of its burst.
		peak = rate
	}
	o := &Oversized{
		HotKey: p.hotKey(key, peak, nil), Limit: limit, Utilisation: max(1, utilisation),
		PeakSeconds: float64(d.window()) / 1e9, Isolation: p.prospect,
	}
	// A refusal should also say what happens without a change. A consumer at 300% gets three minutes of work in each
	// minute, and so falls two minutes behind: the wait is the time × (utilisation − 1).
	a := p.baseline()
	window := floats.MaxIdx(p.Rates(key))
	consumers := p.owners(a)
	home := a.home(p.Digests, key) // A deployed plan may have salted the key.
	together := keyload.ByOwner(p.partitionRates(a)[window], consumers)[consumers[home[0]]]
	busiest := together / (d.ConsumerRate * float64(a.threads))
	if !a.shared { // The key has one thread, unless the members of a share group divide it among them.
		busiest = max(busiest, o.Utilisation/float64(len(home)))
	}
	o.WaitSeconds = o.PeakSeconds * max(0, busiest-1)
	return o
}

func (p *planner) hotKey(key int, peak float64, partitions []int) HotKey {
	name := p.Table.Name(key, p.Encoding)
	return HotKey{Key: name, Rate: peak, Share: peak / p.PeakRate(), Partitions: partitions, Invented: p.isGenerated(key)}
}

// deployable returns the configuration for producers.
func (p *planner) deployable(o allocation) *deploy.Plan {
	if o.deployed != nil {
		return new(*o.deployed)
	}
	plan := &deploy.Plan{Schema: deploy.Schema, KeyEncoding: p.Encoding.String(), Partitions: o.partitions}
	plan.SetClient(p.client)
	encoding := p.Encoding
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
			key := deploy.KeyOf(p.Table.Key(r.key), encoding)
			plan.Table = append(plan.Table, salting.Route{KeyText: key, Partitions: r.partitions})
		}
		if o.isolates() {
			plan.Isolated = deploy.IsolatedKeys(plan.Table)
			plan.Table = nil
		}
	case o.quotas != nil:
		p.saveQuotas(plan, o)
	}
	return plan
}

// brokers returns the load on each broker, in bytes if record sizes are known.
func (p *planner) brokers(a allocation) *cluster.Report {
	if p.demand.Cluster == nil {
		return nil
	}
	a.overflow = nil // Its rates are in another unit. Without it, the busiest broker can only be busier.
	d, s, scale := p.demand, p.Sample, p.Scale
	if _, size := p.Table.Total(); size > 0 {
		s.InBytes = true
	} else if d.By == placement.Records {
		scale *= cmp.Or(d.RecordBytes, 1)
	}
	// Brokers are limited by bytes, whatever limits the consumers, so they get an estimate of their own. The network
	// must carry the peak, but the disks fill at the mean rate, so the report needs both.
	t := newEstimate(s, scale, 0, d.MaxKeySets)
	mean := t.routing(a).In(t.Mean).Slots
	perWindow := p.MeanAmount()
	if d.PeakFactor > 0 { // The stated mean replaces that of the sample.
		perWindow = p.Sample.Peak() / d.PeakFactor
	}
	floats.Scale(perWindow/p.Sum.Rate*float64(p.Duration())/float64(p.Width), mean)
	return p.demand.Cluster.Grow(a.partitions).Load(cluster.Traffic{
		Peak: t.partitionRates(a), Mean: mean, MeanIsBound: d.PeakFactor == 0 && !s.CoversDay(),
		Compacted: d.Compacted, LiveBytes: d.LiveBytes,
		Bytes: d.By == placement.Bytes || d.RecordBytes > 0, RetentionSeconds: d.RetentionSeconds,
	})
}
