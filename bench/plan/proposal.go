package plan

import (
	"cmp"
	"context"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// advice simulates and describes the ranked options.
func (p *Planner) advice(ctx context.Context, options []option, backtest *Backtest) (*Advice, error) {
	d, best := p.demand, options[0]
	a := &Advice{Demand: *d, Need: d.need(), Backtest: backtest}
	var risks []finding.Finding
	for i, o := range options {
		proposal, found, err := p.proposal(ctx, o)
		if err != nil {
			return nil, err
		}
		a.Plans = append(a.Plans, proposal)
		if i == 0 {
			risks = found
		}
	}
	p.describeTraffic(a)
	a.Counts = p.keyHashCounts(a.Plans[0].Partitions)
	a.NarrowFit = p.narrowFit(options, a.Counts)
	if p.feasible(best) {
		a.Routing = p.routing(best)
		a.Brokers = p.brokers(*best.allocation)
	}
	a.AddFindings(slices.Concat(
		p.pollFindings(), p.inputFindings(a.Plans[0].Partitions), risks, p.doubts(), p.traceRisks(best, backtest),
	)...)
	return a, nil
}

// describeTraffic sets the fields that do not depend on a plan.
func (p *Planner) describeTraffic(a *Advice) {
	d, busiest := p.demand, p.windows[0]
	if d.Partitions > 0 {
		a.Today = new(p.Unchanged(d.Partitions))
	}
	if p.timed() {
		a.Window = &Window{
			Start: p.startOf(busiest), Seconds: float64(p.width) / 1e9,
			Rate: p.recordedRate(), Scaled: !p.measured, Replayed: p.replays(),
		}
	}
	if p.by != d.By {
		a.AssumedRecordBytes = d.recordBytes()
	}
	p.tail(busiest) // This sets unkeyed.
	a.UnkeyedShare = busiest.unkeyed / p.peakRate()
	a.HotKeyCount = p.keysAbove(hotFraction * d.partitionLimit())
	a.IgnoresKeys = p.source.Client.IgnoresKey()
}

// recordedRate returns the rate in the busiest window of a trace, before any scaling.
func (p *Planner) recordedRate() float64 { return p.peak() * p.unit() / float64(p.width) * 1e9 }

// proposal describes an option, and returns its risks.
func (p *Planner) proposal(ctx context.Context, o option) (*Proposal, []finding.Finding, error) {
	d := p.demand
	lowerBound := keyHash(min(max(d.throughputBound(), d.Partitions), d.MaxPartitions))
	a := *cmp.Or(o.allocation, &lowerBound)
	hottest := p.highestRate(a, a.eachPartition())
	r := &Proposal{
		Choice: o.method.choice(), Partitions: a.partitions, Poll: p.poll,
		Feasible: p.feasible(o), Obstacle: p.obstacle(o),
		Utilisation: p.utilisation(a), HottestRate: hottest, Imbalance: hottest * float64(a.partitions) / p.peakRate(),
		WithinCapacity: 1 - p.samplingRisk(a), HotKeys: []HotKey{}, Cost: d.cost(a.partitions),
	}
	if o.allocation == nil {
		r.OversizedKey = p.oversizedKey(o.method)
		return r, nil, nil
	}
	result, err := p.simulate(ctx, a, p.demand.Seed)
	if err != nil {
		return nil, nil, err
	}
	r.Consumers = a.consumers
	r.LatencyP99Seconds = result.LatencyP99Seconds
	r.ReorderedShare = &result.ReorderedShare
	for i, route := range a.table {
		r.HotKeys = append(r.HotKeys, p.hotKey(route.key, p.top[i].peak, route.partitions))
	}
	switch o.method {
	case hashKeys:
		r.SimilarKeys = new(1 - p.hashRisk(a))
		r.Growth = new(p.step(a, keyHash(2*a.partitions)))
	case isolateKeys:
		r.Reserved = len(a.table)
	case isolateTenants:
		r.Pools = a.tenants.describe()
	}
	risks := p.risks(a, result)
	if d.Partitions > 0 {
		moved := p.step(keyHash(d.Partitions), a)
		r.KeysMovedShare, r.RecordsMovedShare = &moved.KeysMovedShare, &moved.RecordsMovedShare
		if r.Feasible {
			risks = append(risks, placement.GrowthFindings(p.source.Client, d.Partitions, r.Partitions)...)
		}
		if r.Feasible && moved.KeysMovedShare > 0 {
			risks = append(risks, finding.Finding{Code: finding.PlanMovesKeys, Value: moved.KeysMovedShare})
		}
	}
	return r, risks, nil
}

func (p *Planner) hotKey(key int, peak float64, partitions []int) HotKey {
	name := p.source.Keys.Name(key, p.source.Encoding)
	return HotKey{Key: name, Rate: peak, Share: peak / p.peakRate(), Partitions: partitions}
}

// step measures the movement of the keys that the client hashes.
func (p *Planner) step(from, to allocation) Step {
	var keys, records, keysMoved, recordsMoved float64
	before, after := from.router(p.digests), to.router(p.digests)
	for key := range p.keys {
		if !p.digests.Rule(key).Decides() {
			continue
		}
		n := float64(p.source.Keys.Records(key))
		keys++
		records += n
		if !slices.Equal(before(key), after(key)) {
			keysMoved++
			recordsMoved += n
		}
	}
	return Step{to.partitions, keysMoved / max(1, keys), recordsMoved / max(1, records)}
}

// keyHashCounts evaluates unchanged producers from the lower bound to twice the planned count.
func (p *Planner) keyHashCounts(planned int) []Count {
	d, list := p.demand, []Count{}
	for n := range sizes(d.throughputBound(), min(max(4, 2*planned), d.MaxPartitions), 12) {
		a, mean := keyHash(n), p.peakRate()/float64(n)
		list = append(list, Count{n, p.highestRate(a, a.eachPartition()) / mean, d.partitionLimit() / mean})
	}
	return list
}

// routing returns the configuration for producers.
func (p *Planner) routing(o option) *deploy.Plan {
	s := p.source
	plan := &deploy.Plan{
		Schema: deploy.Schema, Client: s.Client.Name, KeyEncoding: s.Encoding.String(), Partitions: o.partitions,
	}
	encoding := s.Encoding
	if _, needed := encoding.Schema(); needed { // A partitioner has the serialised key, but no schema.
		encoding = partition.Hex
		plan.KeyEncoding = partition.Hex.String()
	}
	switch o.method {
	case pinKeys, saltKeys:
		for _, r := range o.table {
			plan.Table = append(plan.Table, deploy.Route{KeyText: s.Keys.Text(r.key, encoding), Partitions: r.partitions})
		}
		plan.AddSaltedKeys()
	case isolateKeys:
		plan.Isolated = &deploy.IsolatedKeys{Partitions: len(o.table), Place: "round-robin"}
		for _, r := range o.table {
			plan.Isolated.Keys = append(plan.Isolated.Keys, s.Keys.Text(r.key, encoding))
		}
	case isolateTenants:
		plan.Tenants = map[string]deploy.TenantPlan{}
		plan.QuotaBy = string(p.demand.By)
		plan.Others = new(o.tenants.pools[0].wholeQuota())
		for _, pool := range o.tenants.pools[1:] {
			own := pool.wholeQuota()
			own.Partitions = len(pool.partitions)
			plan.Tenants[pool.tenant] = own
		}
	}
	return plan
}

// brokers returns the load on each broker, in bytes if record sizes are known.
func (p *Planner) brokers(a allocation) *cluster.Report {
	if p.demand.Cluster == nil {
		return nil
	}
	d, s, scale := p.demand, p.sample, p.scale
	if _, size := p.source.Keys.Total(); size > 0 {
		s.by = placement.Bytes
	} else if d.By == placement.Records {
		scale *= cmp.Or(d.RecordBytes, 1)
	}
	t := newEstimate(s, p.digests, scale, 0)
	totals, _ := s.totals()
	mean := ratesOf(t.byPartition(a, totals))
	floats.Scale(scale*float64(s.width)/float64(s.length()), mean)
	return p.demand.Cluster.Grow(a.partitions).Load(cluster.Traffic{
		Peak: t.partitionRates(a), Mean: mean,
		Bytes: d.By == placement.Bytes || d.RecordBytes > 0, RetentionSeconds: d.RetentionSeconds,
	})
}
