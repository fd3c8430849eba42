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

	Noisy          string   `json:"noisy,omitempty"` // the noisy tenant from which it suffers most; empty for those themselves
	CalmP99Seconds *float64 `json:"calmP99Seconds"`  // its p99 in the same run without that one
	Victim         bool     `json:"victim"`

	Load []int64 `json:"load,omitempty"` // records on each partition, as in Result.Load; of noisy tenants and of those with the highest rates
}

// Slowdown returns how many times as long the latency p99 is as without the noisy
// tenant, 0 if that is not known.
func (t *TenantLoad) Slowdown() float64 {
	if t.LatencyP99Seconds == nil || t.CalmP99Seconds == nil || *t.CalmP99Seconds == 0 {
		return 0
	}
	return *t.LatencyP99Seconds / *t.CalmP99Seconds
}

// A tenantShare is what a tenant asks of the consumers and gets, in work: records, or
// bytes where the consumers' rate is in bytes.
type tenantShare struct {
	tenant               int
	asked, got, entitled float64
	slower               float64 // how many times as long its p99 is as without the noisy tenant that harms it most; infinite for noisy ones themselves
	without              *cell   // in which that one is left out; nil for these
}

// fairness fills in what becomes of tenants. Each of calm has played the same without
// one noisy tenant.
func (c *cell) fairness(r *Result, calm []*cell) {
	shares := c.shares()
	if len(shares) == 0 {
		return
	}
	var rates, relative []float64
	var missed, entitled float64
	for _, s := range shares {
		l := &c.tenants.Loads()[s.tenant]
		rates = append(rates, float64(l.Records-l.Late))
		relative = append(relative, s.got/s.entitled)
		missed += max(0, s.entitled-s.got)
		entitled += s.entitled
	}
	r.Fairness, r.ThroughputFairness = pointer(metrics.Jain(relative)), pointer(metrics.Jain(rates))
	r.MissedShare = pointer(missed / entitled)
	c.victims(r, shares, calm)
	r.TenantLoads = []TenantLoad{}
	for _, s := range listed(shares) {
		r.TenantLoads = append(r.TenantLoads, c.tenantLoad(s, r.VictimsAbove))
	}
}

// shares returns the share of each tenant that has a name and work for consumers.
func (c *cell) shares() (list []tenantShare) {
	var asked, weights []float64
	for tenant, l := range c.tenants.Loads() {
		work := l.Records
		if c.service.PerByte {
			work = l.Bytes
		}
		if work == 0 || c.of.tenants.Names[tenant] == "" {
			continue
		}
		done := float64(l.Records-l.Late) / float64(l.Records)
		asked = append(asked, float64(work))
		if c.weight != nil {
			weights = append(weights, float64(c.weight(int32(tenant))))
		}
		list = append(list, tenantShare{tenant: tenant, asked: float64(work), got: done * float64(work), slower: math.Inf(1)})
	}
	var capacity float64
	for _, server := range c.sim.Servers() {
		capacity += float64(server.Capacity) / c.service.Mean()
	}
	for i, entitled := range metrics.MaxMin(asked, weights, capacity) {
		list[i].entitled = entitled
	}
	return list
}

// victims finds out who suffers from whom.
func (c *cell) victims(r *Result, shares []tenantShare, calm []*cell) {
	worst := 0.0
	if len(calm) > 0 {
		r.Victims = new(int)
	}
	r.NoisyTenants = []NoisyTenant{}
	for _, other := range calm {
		r.NoisyTenants = append(r.NoisyTenants, NoisyTenant{Tenant: c.of.tenants.Names[other.job.without]})
	}
	r.VictimsAbove = c.scenario.victimsAbove()
	for i := range shares {
		s := &shares[i]
		if slices.ContainsFunc(calm, func(other *cell) bool { return other.job.without == int32(s.tenant) }) {
			continue
		}
		p99, most := c.p99(s.tenant), 0
		if p99 > worst { // it may be NaN
			worst = p99
		}
		for j, other := range calm {
			if slower := p99 / other.p99(s.tenant); s.without == nil || slower > s.slower {
				s.slower, s.without, most = slower, other, j
			}
		}
		if s.without != nil && s.slower > r.VictimsAbove {
			*r.Victims++
			r.NoisyTenants[most].Victims++
		}
	}
	r.TenantP99MaxSeconds = pointer(seconds(worst))
}

// p99 returns the latency of a tenant, NaN if it has none.
func (c *cell) p99(tenant int) float64 { return c.tenants.Loads()[tenant].Latency.Quantile(0.99) }

// worstVictims is how many tenants a result lists because they suffer, beside
// [TopTenants] with most work.
const worstVictims = 10

// listed returns the tenants that a result lists, noisy ones among them.
func listed(shares []tenantShare) []tenantShare {
	slices.SortStableFunc(shares, func(a, b tenantShare) int { return cmp.Compare(b.asked, a.asked) })
	rest := shares[min(TopTenants, len(shares)):]
	slices.SortStableFunc(rest, func(a, b tenantShare) int { return cmp.Compare(b.slower, a.slower) })
	return shares[:min(TopTenants+worstVictims, len(shares))]
}

// tenantLoad returns what becomes of a tenant.
func (c *cell) tenantLoad(s tenantShare, above float64) TenantLoad {
	l := &c.tenants.Loads()[s.tenant]
	duration := seconds(c.of.Duration())
	t := TenantLoad{
		Tenant: c.of.tenants.Names[s.tenant], Records: l.Records, Bytes: l.Bytes,
		DoneRate: float64(l.Records-l.Late) / duration, EntitledRate: s.entitled / s.asked * float64(l.Records) / duration,
		WorkShare: float64(l.Work) / float64(c.tenants.Work()), Partitions: c.tenants.Reach(s.tenant),
		LagMean: c.tenants.Lag(s.tenant), LagEnd: l.Late, Load: c.tenants.OnSlots(s.tenant),
	}
	if h := &l.Latency; h.Count() > 0 {
		t.LatencyP50Seconds, t.LatencyP99Seconds = pointer(seconds(h.Quantile(0.5))), pointer(seconds(h.Quantile(0.99)))
		t.LatencyMaxSeconds = maxLatency(h)
	}
	if s.without != nil {
		t.Noisy, t.CalmP99Seconds = c.of.tenants.Names[s.without.job.without], pointer(seconds(s.without.p99(s.tenant)))
		t.Victim = s.slower > above
	}
	return t
}
