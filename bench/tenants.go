package bench

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
)

// A tenantCollector measures fairness, and the latency of each tenant.
type tenantCollector struct {
	stream *sharedStream
	config *engine.Config
	loads  *collect.Tenants
	warmup int64
	noisy  []int
}

func newTenantCollector(d *deployment, slots int, noisy []string) *tenantCollector {
	names, warmup := d.stream.tenants.Names, int64(d.experiment.Warmup)
	return &tenantCollector{
		stream: d.stream,
		config: &d.config,
		loads:  collect.NewTenants(len(names), slots, warmup, d.stream.Duration()),
		warmup: warmup,
		noisy:  indexesOf[int](names, noisy),
	}
}

// A tenantShare compares a tenant's demand with the service it received, in the unit of the consumer rate.
type tenantShare struct {
	tenant                       int
	demand, processed, fairShare float64
	p99                          float64 // the latency in ns; infinite for noisy tenants, and NaN without samples
}

func (c *tenantCollector) fill(r *Result, threads []engine.ServerLoad) {
	for _, tenant := range c.noisy {
		r.NoisyTenants = append(r.NoisyTenants, c.stream.tenantName(tenant))
	}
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
	c.fillLatencies(r, shares)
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
		list = append(list, tenantShare{tenant: tenant, demand: demand, processed: done * demand, p99: math.Inf(1)})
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

// fillLatencies sets the latency of each tenant that is not noisy, and gives the result the highest.
func (c *tenantCollector) fillLatencies(r *Result, shares []tenantShare) {
	var worst float64
	for i := range shares {
		s := &shares[i]
		if slices.Contains(c.noisy, s.tenant) {
			continue
		}
		s.p99 = c.p99(s.tenant)
		if s.p99 > worst { // Unlike max, this ignores NaN.
			worst = s.p99
		}
	}
	r.TenantP99MaxSeconds = finite(seconds(worst))
}

// p99 returns a tenant's p99 latency in nanoseconds, or NaN without samples.
func (c *tenantCollector) p99(tenant int) float64 {
	return c.loads.Loads()[tenant].Latency.Quantile(0.99)
}

// maxListedTenants keeps a result small when there are thousands of tenants. The metrics still cover all of them.
const maxListedTenants = 20

// maxSlowTenants is the number of slow tenants listed in addition to the largest ones.
const maxSlowTenants = 10

// tenantsToList returns the largest tenants, followed by the noisy and the slowest ones.
func tenantsToList(shares []tenantShare) []tenantShare {
	slices.SortStableFunc(shares, func(a, b tenantShare) int { return cmp.Compare(b.demand, a.demand) })
	// Delayed tenants are often small, so a list by size would leave them out. Noisy tenants have an infinite p99,
	// so they come first among the rest.
	rest := shares[min(maxListedTenants, len(shares)):]
	slices.SortStableFunc(rest, func(a, b tenantShare) int { return cmp.Compare(b.p99, a.p99) })
	return shares[:min(maxListedTenants+maxSlowTenants, len(shares))]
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
	return load
}
