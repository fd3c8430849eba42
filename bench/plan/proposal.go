package plan

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/contract"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// advice simulates and describes the ranked options.
func (p *Planner) advice(ctx context.Context, options []option, backtest *Backtest) (*Advice, error) {
	d, best := p.demand, options[0]
	a := &Advice{
		Schema: deploy.Schema, Topic: p.source.Topic, Input: p.source.Input, Basis: "simulated", Parameters: *d,
		Need: Need{
			Rate: d.designRate(), ConsumerRate: d.consumerLimit(), PartitionRate: d.partitionLimit(),
			Partitions: d.throughputBound(), Consumers: ceil(d.designRate() / d.consumerLimit()),
		},
		Backtest: backtest, Explain: d.explain(), Warnings: p.inputWarnings(backtest),
	}
	for _, o := range options {
		proposal, err := p.proposal(ctx, o)
		if err != nil {
			return nil, err
		}
		a.Plans = append(a.Plans, proposal)
	}
	a.Counts = p.keyHashCounts(a.Plans[0].Partitions)
	a.Notes = p.notes(options, a.Counts)
	if p.timed() {
		start := time.Unix(0, p.rows[p.windows[0].from].Time).UTC()
		a.Window = &Window{start, float64(p.width) / 1e9, !p.measured, p.replays()}
	}
	if p.feasible(best) {
		// The limits hold only with the routing, which a redacted plan lacks.
		if a.Plan = p.routing(best); a.Plan != nil {
			a.Contract = p.contract(*best.layout)
		}
		a.Command, a.Brokers = p.command(best.partitions), p.brokers(*best.layout)
	}
	return a, nil
}

func (p *Planner) proposal(ctx context.Context, o option) (_ *Proposal, err error) {
	d := p.demand
	l := *cmp.Or(o.layout, new(keyHash(min(max(d.throughputBound(), d.Partitions), d.MaxPartitions))))
	hottest := p.highestRate(l, l.eachPartition())
	r := &Proposal{
		Choice: o.method.choice(), Partitions: l.partitions, Feasible: p.feasible(o),
		Utilisation: p.utilisation(l), HottestRate: hottest, Imbalance: hottest * float64(l.partitions) / p.peakRate(),
		WithinCapacity: 1 - p.samplingRisk(l), HotKeys: []HotKey{}, Cost: d.cost(l.partitions), Warnings: []string{},
	}
	for i, route := range l.table {
		peak := p.top[i].peak
		r.HotKeys = append(r.HotKeys, HotKey{p.keyName(route.key), peak, peak / p.peakRate(), route.partitions})
	}
	if err := p.setStrategy(r, o.method, l); err != nil {
		return nil, err
	}
	if o.layout != nil {
		result, err := p.simulate(ctx, l, p.source.Seed)
		if err != nil {
			return nil, err
		}
		r.Consumers, r.LatencyP99Seconds, r.ReorderedShare = l.consumers, result.LatencyP99Seconds, &result.ReorderedShare
		r.Warnings, r.NeedsConsumers = p.warnings(l, result), p.lacksConsumers(o) && !o.slow && !p.breaksOrder(o)
		if d.Partitions > 0 {
			moved := p.step(keyHash(d.Partitions), l)
			r.KeysMovedShare, r.RecordsMovedShare = &moved.KeysMovedShare, &moved.RecordsMovedShare
		}
		if d.Partitions > 0 && r.Feasible {
			r.Warnings = append(r.Warnings, placement.GrowthWarnings(p.source.Client, d.Partitions, l.partitions)...)
		}
		if o.method == hashKeys {
			r.SimilarKeys = new(1 - p.hashRisk(l))
			r.Growth = new(p.step(l, keyHash(2*l.partitions)))
		}
	}
	r.Because = p.reasons(o, r)
	return r, nil
}

// setStrategy describes the routing in the syntax of a scenario.
func (p *Planner) setStrategy(r *Proposal, m method, l layout) (err error) {
	var parameters any = struct{}{}
	r.Strategy = []string{"key-hash", "load-aware", "isolated", "load-aware", "tiered"}[m]
	r.Label = r.Strategy
	switch {
	case l.tenants != nil:
		parameters = l.tenants.strategy(p.tenantName)
		r.Label += "(" + units.Plural(len(l.tenants.pools)-1, "large tenant") + ")"
		for _, o := range l.tenants.pools {
			quota := float64(o.wholeQuota().Rate)
			r.Pools = append(r.Pools, Pool{p.tenantName(o.tenant), o.tenants, len(o.partitions), o.peak, quota})
		}
	case m == isolateKeys:
		isolated := strategy.Isolated{Partitions: len(l.table), Place: "round-robin"}
		for _, key := range r.HotKeys {
			isolated.Keys = append(isolated.Keys, *key.Key)
		}
		parameters = isolated
	case l.table != nil:
		parameters = map[string]any{"table": p.routes(l)}
	}
	if l.table != nil {
		r.Label += "(" + units.Plural(len(l.table), "key") + ")"
	}
	r.Parameters, err = json.Marshal(parameters)
	return err
}

// keyName returns a key's name, redacted if requested.
func (p *Planner) keyName(key int) partition.KeyText {
	text := p.source.Keys.Text(key, p.source.Encoding)
	if p.source.ShowKey != nil {
		return p.source.ShowKey(text)
	}
	return text
}

// tenantName returns a tenant's name, redacted if requested.
func (p *Planner) tenantName(name string) string {
	if p.source.ShowTenant != nil && name != "" {
		return p.source.ShowTenant(name)
	}
	return strings.ToValidUTF8(name, "\uFFFD")
}

func (p *Planner) routes(l layout) (routes []deploy.Route) {
	for _, r := range l.table {
		routes = append(routes, deploy.Route{KeyText: p.keyName(r.key), Partitions: r.partitions})
	}
	return routes
}

// step measures the movement of the keys that the client hashes.
func (p *Planner) step(from, to layout) Step {
	var keys, records, keysMoved, recordsMoved float64
	before, after := from.router(p.digests), to.router(p.digests)
	for key := range p.keys {
		if !p.digests.Rule(key).Decides() {
			continue
		}
		n := float64(p.source.Keys.Records(key))
		if keys, records = keys+1, records+n; !slices.Equal(before(key), after(key)) {
			keysMoved, recordsMoved = keysMoved+1, recordsMoved+n
		}
	}
	return Step{to.partitions, keysMoved / max(1, keys), recordsMoved / max(1, records)}
}

// keyHashCounts evaluates unchanged producers from the lower bound to twice the planned count.
func (p *Planner) keyHashCounts(planned int) []Count {
	d, list := p.demand, []Count{}
	for n := range sizes(d.throughputBound(), min(max(4, 2*planned), d.MaxPartitions), 12) {
		l, mean := keyHash(n), p.peakRate()/float64(n)
		list = append(list, Count{n, p.highestRate(l, l.eachPartition()) / mean, d.partitionLimit() / mean})
	}
	return list
}

// routing returns the configuration for producers, or nil if it would have redacted names.
func (p *Planner) routing(o option) *deploy.Plan {
	s := p.source
	if o.method != hashKeys && (s.ShowKey != nil || s.ShowTenant != nil) {
		return nil
	}
	plan := &deploy.Plan{
		Schema: deploy.Schema, Client: s.Client.Name, KeyEncoding: s.Encoding.String(), Partitions: o.partitions,
	}
	encoding := s.Encoding
	if _, needed := encoding.Schema(); needed { // A partitioner has the serialised key, but no schema.
		encoding, plan.KeyEncoding = partition.Hex, partition.Hex.String()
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
		plan.Tenants, plan.QuotaBy = map[string]deploy.TenantPlan{}, string(p.demand.By)
		plan.Others = new(o.tenants.pools[0].wholeQuota())
		for _, pool := range o.tenants.pools[1:] {
			own := pool.wholeQuota()
			own.Partitions = len(pool.partitions)
			plan.Tenants[pool.tenant] = own
		}
	}
	return plan
}

// contract returns limits for later samples. A check sees only the average shares of the hashed keys, so the
// limits are those of this sample, raised by the headroom that the plan has in its worst window.
func (p *Planner) contract(l layout) *ContractFields {
	s, n, from := p.source, l.partitions, p.demand.Partitions
	c := &ContractFields{Topic: s.Topic, Client: s.Client.Name, Partitions: n, KeyEncoding: s.Encoding.String(), By: p.by}
	amounts, keys, parts := make([]load, p.keys), 0, 1
	for key := range amounts {
		if p.digests.Rule(key).Decides() && s.Keys.Records(key) > 0 {
			amounts[key].rate = float64(p.by.Of(s.Keys.Records(key), s.Keys.Bytes(key)))
			keys++
		}
	}
	for _, r := range l.table {
		parts = max(parts, len(r.partitions))
	}
	if loads := ratesOf(p.byPartition(l, amounts)); floats.Sum(loads) > 0 {
		share := slices.Max(loads) / floats.Sum(loads) / p.fullness(l)
		c.MaxImbalance, c.MaxKeyShare = min(roundUp(share*float64(n)), float64(n)), min(roundUp(share*float64(parts)), 1)
	}
	if c.MinDistinctKeys = 10 * n; keys < 20*n {
		c.MinDistinctKeys = min(n, keys)
	}
	mapping := partition.Topic{Client: s.Client, Encoding: s.Encoding}
	change := partition.Change{
		From: mapping.Resized(from), To: mapping.Resized(n),
	}
	if from > 0 && !change.CleanSplit() { // This happens with reserved partitions and with consistent hashing.
		c.Acknowledged = []contract.Acknowledgement{{
			From: strconv.Itoa(from), To: strconv.Itoa(n),
			Because: "the plan moves " + units.FormatPercent(p.step(keyHash(from), l).KeysMovedShare) + " of the keys",
		}}
	}
	return c
}

func roundUp(x float64) float64 { return math.Ceil(x*1e4*(1-2*roundingSlack)) / 1e4 }

// command returns the shell command that gives the topic n partitions, or "" if it has them.
func (p *Planner) command(n int) string {
	const format = `kafka-topics.sh --bootstrap-server %s --%s --topic %s --partitions %d`
	d, topic := p.demand, ingest.ShellQuote(p.source.Topic)
	brokers := ingest.ShellQuote(cmp.Or(p.source.Bootstrap, "localhost:9092"))
	switch d.Partitions {
	case n:
		return ""
	case 0:
		create := fmt.Sprintf(format+" --replication-factor %d", brokers, "create", topic, n, max(1, d.Replication))
		if d.RetentionSeconds > 0 {
			create += fmt.Sprintf(" --config retention.ms=%.0f", 1000*d.RetentionSeconds)
		}
		return create
	}
	return fmt.Sprintf(format, brokers, "alter", topic, n)
}

// brokers returns the load on each broker, in bytes if record sizes are known.
func (p *Planner) brokers(l layout) *cluster.Report {
	if p.source.Cluster == nil {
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
	mean := ratesOf(t.byPartition(l, totals))
	floats.Scale(scale*float64(s.width)/float64(s.length()), mean)
	return p.source.Cluster.Grow(l.partitions).Load(cluster.Traffic{
		Peak: t.partitionRates(l), Mean: mean,
		Bytes: d.By == placement.Bytes || d.RecordBytes > 0, RetentionSeconds: d.RetentionSeconds,
	})
}
