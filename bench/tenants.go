package bench

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
)

// A tenantCollector measures fairness, and finds the victims of noisy tenants.
type tenantCollector struct {
	stream    *sharedStream
	config    *engine.Config
	loads     *collect.Tenants
	warmup    int64
	threshold float64            // see Victims.Above
	floor     float64            // the p99 latency up to which no tenant is delayed, in ns
	excluded  int32              // the tenant that a baseline leaves out, or noTenant
	baselines []*tenantCollector // one per noisy tenant
}

func newTenantCollector(t *trial, slots int) *tenantCollector {
	warmup := int64(t.spec.Warmup)
	loads := collect.NewTenants(len(t.stream.tenants.Names), slots, warmup, t.stream.Duration())
	processing := engine.ServiceP99(t.config.Service)
	if t.config.Service.PerByte {
		processing *= t.spec.Traffic.MeanSize()
	}
	return &tenantCollector{
		stream:    t.stream,
		config:    &t.config,
		loads:     loads,
		warmup:    warmup,
		threshold: t.spec.Victims.Above,
		floor:     t.spec.Victims.Above * processing,
		excluded:  t.spec.excluded,
	}
}

// A tenantShare compares a tenant's demand with the service it received, in the unit of the consumer rate.
type tenantShare struct {
	tenant                       int
	demand, processed, fairShare float64

	slowdown float64          // p99 latency relative to baseline; infinite for noisy tenants
	baseline *tenantCollector // the baseline with this tenant's lowest p99; nil for noisy tenants
	victim   bool
}

func (c *tenantCollector) fill(r *Result, threads []engine.ServerLoad) {
	shares := c.shares(threads)
	if len(shares) == 0 {
		return
	}
	// Jain's index of the raw throughput would call it unfair that a small tenant sends little. Relative to its max-min
	// fair share, every tenant that gets what it is entitled to counts as 1.
	var relative []float64
	for _, s := range shares {
		relative = append(relative, s.processed/s.fairShare)
	}
	r.Fairness = finite(collect.Jain(relative))
	c.fillVictims(r, shares)
	for _, s := range tenantsToList(shares) {
		r.TenantLoads = append(r.TenantLoads, c.tenantLoad(s))
	}
}

// shares computes the max-min fair share of every named tenant that has traffic.
func (c *tenantCollector) shares(threads []engine.ServerLoad) (list []tenantShare) {
	var demands []float64
	for tenant, l := range c.loads.Loads() {
		demand := float64(l.Records)
		if c.config.Service.PerByte {
			demand = float64(l.Bytes)
		}
		if demand == 0 || c.stream.tenants.Names[tenant] == "" {
			continue
		}
		done := float64(l.Records-l.Late) / float64(l.Records)
		demands = append(demands, demand)
		list = append(list, tenantShare{tenant: tenant, demand: demand, processed: done * demand, slowdown: math.Inf(1)})
	}
	// The fair shares divide the capacity of the whole group, as if any thread could serve any tenant. A tenant that is
	// stuck behind a neighbour while other threads are idle thus counts as treated unfairly.
	var capacity float64
	for _, thread := range threads {
		capacity += float64(thread.Capacity) / c.config.Service.Mean()
	}
	for i, fairShare := range collect.MaxMin(demands, capacity) {
		list[i].fairShare = fairShare
	}
	return list
}

// fillVictims finds the tenants whose p99 latency is much higher than in a trial without a noisy tenant.
//
// A high latency alone does not show its cause. The baseline has the same records and processing times except for the
// noisy tenant's, so the difference is that tenant's effect.
func (c *tenantCollector) fillVictims(r *Result, shares []tenantShare) {
	r.VictimsAbove = c.threshold
	if len(c.baselines) > 0 {
		r.Victims = new(0)
	}
	for _, tenant := range c.stream.noisy {
		r.NoisyTenants = append(r.NoisyTenants, NoisyTenant{Tenant: c.stream.tenantName(int(tenant))})
	}
	var worst float64
	for i := range shares {
		s := &shares[i]
		if slices.Contains(c.stream.noisy, int32(s.tenant)) {
			continue
		}
		if p99 := c.p99(s.tenant); p99 > worst { // Unlike max, this ignores NaN.
			worst = p99
		}
		c.compareWithBaselines(s)
		if s.victim {
			*r.Victims++
			r.NoisyTenants[slices.Index(c.baselines, s.baseline)].Victims++
		}
	}
	r.TenantP99MaxSeconds = finite(seconds(worst))
}

// compareWithBaselines finds the noisy tenant that slows s down most.
func (c *tenantCollector) compareWithBaselines(s *tenantShare) {
	p99 := c.p99(s.tenant)
	for _, baseline := range c.baselines {
		slowdown := p99 / baseline.p99(s.tenant)
		if s.baseline == nil || slowdown > s.slowdown {
			s.baseline = baseline
			s.slowdown = slowdown
		}
	}
	if s.baseline != nil {
		// The ratio alone would flag a tenant whose few records were processed very quickly in the baseline, by chance.
		s.victim = s.slowdown > c.threshold && p99 > c.floor && p99-s.baseline.p99(s.tenant) > c.latencyNoise()
	}
}

// latencyNoise returns by how many ns the Kafka model's latency can differ without any queueing. For a
// tenant with few records, that can double the p99.
func (c *tenantCollector) latencyNoise() float64 {
	if k := c.config.Kafka; k != nil {
		// A record waits for anything up to the whole linger, depending on the other records in its request. It may
		// also just miss a fetch, which costs a round trip of two delays. Allowing twice that, for jitter, errs towards
		// fewer victims. With the defaults, the sum is 13 ms.
		const delays = 4
		return float64(k.Linger + delays*k.Delay)
	}
	return 0
}

// p99 returns a tenant's p99 latency in nanoseconds, or NaN without samples.
func (c *tenantCollector) p99(tenant int) float64 {
	return c.loads.Loads()[tenant].Latency.Quantile(0.99)
}

// maxListedTenants keeps a result small when there are thousands of tenants. The metrics still cover all of them.
const maxListedTenants = 20

// maxListedVictims is the number of affected tenants listed in addition to the largest ones.
const maxListedVictims = 10

// tenantsToList returns the largest tenants, followed by the noisy and most affected ones.
func tenantsToList(shares []tenantShare) []tenantShare {
	slices.SortStableFunc(shares, func(a, b tenantShare) int { return cmp.Compare(b.demand, a.demand) })
	// Victims are often small tenants, which a list by size would leave out. Noisy tenants have an infinite slowdown,
	// so they come first among the rest.
	rest := shares[min(maxListedTenants, len(shares)):]
	slices.SortStableFunc(rest, func(a, b tenantShare) int { return cmp.Compare(b.slowdown, a.slowdown) })
	return shares[:min(maxListedTenants+maxListedVictims, len(shares))]
}

func (c *tenantCollector) tenantLoad(s tenantShare) TenantLoad {
	l := &c.loads.Loads()[s.tenant]
	duration := seconds(c.stream.Duration())
	load := TenantLoad{
		Tenant:       c.stream.tenantName(s.tenant),
		Records:      l.Records,
		Bytes:        l.Bytes,
		DoneRate:     float64(l.Records-l.Late) / duration,
		EntitledRate: s.fairShare / s.demand * float64(l.Records) / duration,
		Partitions:   c.loads.Fanout(s.tenant),
		LagEnd:       l.Late,
	}
	if h := &l.Latency; h.Count() > 0 {
		load.LatencyP99Seconds = finite(seconds(h.Quantile(0.99)))
		load.LatencyMaxSeconds = maxLatency(h)
	}
	if s.baseline != nil {
		load.Noisy = c.stream.tenantName(int(s.baseline.excluded))
		load.BaselineP99Seconds = finite(seconds(s.baseline.p99(s.tenant)))
		load.Victim = s.victim
	}
	return load
}
