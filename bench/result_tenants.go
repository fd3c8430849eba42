package bench

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
)

// A NoisyTenant is one whose victims are looked for.
type NoisyTenant struct {
	Tenant  string `json:"tenant"`
	Victims int    `json:"victims"` // that suffer more from it than from other noisy ones
}

// A TenantLoad is what becomes of the records of a tenant.
type TenantLoad struct {
	Tenant            string   `json:"tenant"`
	Records           int64    `json:"records"`
	Bytes             int64    `json:"bytes"`             // 0 if sizes are unknown
	DoneRate          float64  `json:"doneRate"`          // throughput: records/s that are done within the run
	EntitledRate      float64  `json:"entitledRate"`      // what it would be if consumers were shared by max-min fairness
	WorkShare         float64  `json:"workShare"`         // of the time that consumers are at work
	Partitions        int      `json:"partitions"`        // that its records go to
	LagMean           float64  `json:"lagMean"`           // records that are there on average
	LagEnd            int64    `json:"lagEnd"`            // records that are not done when the traffic ends
	LatencyP50Seconds *float64 `json:"latencyP50Seconds"` // null if all records are of the warm-up, or if it depends on rejected records
	LatencyP99Seconds *float64 `json:"latencyP99Seconds"`
	LatencyMaxSeconds *float64 `json:"latencyMaxSeconds"`

	Noisy              string   `json:"noisy,omitempty"` // the noisy tenant from which it suffers most; empty for those themselves
	BaselineP99Seconds *float64 `json:"calmP99Seconds"`  // its p99 in the same run without that one
	Victim             bool     `json:"victim"`

	Load []int64 `json:"load,omitempty"` // records on each partition, as in Result.Load; of noisy tenants and of those with the highest rates
}

// Slowdown returns how many times as long the latency p99 is as without the noisy
// tenant, 0 if that is not known.
func (t *TenantLoad) Slowdown() float64 {
	if t.LatencyP99Seconds == nil || t.BaselineP99Seconds == nil || *t.BaselineP99Seconds == 0 {
		return 0
	}
	return *t.LatencyP99Seconds / *t.BaselineP99Seconds
}

// A tenantShare is what a tenant asks of the consumers and gets, in work: records, or
// bytes where the consumers' rate is in bytes.
type tenantShare struct {
	tenant                       int
	demand, processed, fairShare float64
	slowdown                     float64 // how many times as long its p99 is as without the noisy tenant that harms it most; infinite for noisy ones themselves
	baseline                     *trial  // in which that one is left out; nil for these
}

// setFairness fills in what becomes of tenants. Each of calm has played the same without
// one noisy tenant.
func (c *trial) setFairness(r *Result) {
	shares := c.shares()
	if len(shares) == 0 {
		return
	}
	var rates, relative []float64
	var missed, entitled float64
	for _, s := range shares {
		l := &c.tenants.Loads()[s.tenant]
		rates = append(rates, float64(l.Records-l.Late))
		relative = append(relative, s.processed/s.fairShare)
		missed += max(0, s.fairShare-s.processed)
		entitled += s.fairShare
	}
	r.Fairness, r.ThroughputFairness = pointer(metrics.Jain(relative)), pointer(metrics.Jain(rates))
	r.MissedShare = pointer(missed / entitled)
	c.setVictims(r, shares)
	r.TenantLoads = []TenantLoad{}
	for _, s := range tenantsToList(shares) {
		r.TenantLoads = append(r.TenantLoads, c.tenantLoad(s, r.VictimsAbove))
	}
}

// shares returns the share of each tenant that has a name and work for consumers.
func (c *trial) shares() (list []tenantShare) {
	var demand, weights []float64
	for tenant, l := range c.tenants.Loads() {
		work := l.Records
		if c.service.PerByte {
			work = l.Bytes
		}
		if work == 0 || c.stream.tenants.Names[tenant] == "" {
			continue
		}
		done := float64(l.Records-l.Late) / float64(l.Records)
		demand = append(demand, float64(work))
		if c.weight != nil {
			weights = append(weights, float64(c.weight(int32(tenant))))
		}
		list = append(list, tenantShare{tenant: tenant, demand: float64(work), processed: done * float64(work), slowdown: math.Inf(1)})
	}
	var capacity float64
	for _, server := range c.sim.Servers() {
		capacity += float64(server.Capacity) / c.service.Mean()
	}
	for i, entitled := range metrics.MaxMin(demand, weights, capacity) {
		list[i].fairShare = entitled
	}
	return list
}

// setVictims finds out who suffers from whom.
func (c *trial) setVictims(r *Result, shares []tenantShare) {
	worst := 0.0
	if len(c.baselines) > 0 {
		r.Victims = new(int)
	}
	r.NoisyTenants = []NoisyTenant{}
	for _, other := range c.baselines {
		r.NoisyTenants = append(r.NoisyTenants, NoisyTenant{Tenant: c.stream.tenants.Names[other.spec.excluded]})
	}
	r.VictimsAbove = c.scenario.VictimThreshold()
	for i := range shares {
		s := &shares[i]
		if slices.ContainsFunc(c.baselines, func(other *trial) bool { return other.spec.excluded == int32(s.tenant) }) {
			continue
		}
		p99, highest := c.p99(s.tenant), 0
		if p99 > worst { // it may be NaN
			worst = p99
		}
		for j, other := range c.baselines {
			if slowdown := p99 / other.p99(s.tenant); s.baseline == nil || slowdown > s.slowdown {
				s.slowdown, s.baseline, highest = slowdown, other, j
			}
		}
		if s.baseline != nil && s.slowdown > r.VictimsAbove {
			*r.Victims++
			r.NoisyTenants[highest].Victims++
		}
	}
	r.TenantP99MaxSeconds = pointer(seconds(worst))
}

// p99 returns the latency of a tenant, NaN if it has none.
func (c *trial) p99(tenant int) float64 { return c.tenants.Loads()[tenant].Latency.Quantile(0.99) }

// maxListedVictims is how many tenants a result lists because they suffer, beside
// [maxListedTenants] with most work.
const maxListedVictims = 10

// tenantsToList returns the tenants that a result lists, noisy ones among them.
func tenantsToList(shares []tenantShare) []tenantShare {
	slices.SortStableFunc(shares, func(a, b tenantShare) int { return cmp.Compare(b.demand, a.demand) })
	rest := shares[min(maxListedTenants, len(shares)):]
	slices.SortStableFunc(rest, func(a, b tenantShare) int { return cmp.Compare(b.slowdown, a.slowdown) })
	return shares[:min(maxListedTenants+maxListedVictims, len(shares))]
}

// tenantLoad returns what becomes of a tenant.
func (c *trial) tenantLoad(s tenantShare, above float64) TenantLoad {
	l := &c.tenants.Loads()[s.tenant]
	duration := seconds(c.stream.Duration())
	t := TenantLoad{
		Tenant: c.stream.tenants.Names[s.tenant], Records: l.Records, Bytes: l.Bytes,
		DoneRate: float64(l.Records-l.Late) / duration, EntitledRate: s.fairShare / s.demand * float64(l.Records) / duration,
		WorkShare: float64(l.Work) / float64(c.tenants.Work()), Partitions: c.tenants.Reach(s.tenant),
		LagMean: c.tenants.Lag(s.tenant), LagEnd: l.Late, Load: c.tenants.OnSlots(s.tenant),
	}
	if h := &l.Latency; h.Count() > 0 {
		t.LatencyP50Seconds, t.LatencyP99Seconds = pointer(seconds(h.Quantile(0.5))), pointer(seconds(h.Quantile(0.99)))
		t.LatencyMaxSeconds = maxLatency(h)
	}
	if s.baseline != nil {
		t.Noisy, t.BaselineP99Seconds = c.stream.tenants.Names[s.baseline.spec.excluded], pointer(seconds(s.baseline.p99(s.tenant)))
		t.Victim = s.slowdown > above
	}
	return t
}

const maxListedTenants = 20
