package bench

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
)

// A tenantShare compares a tenant's demand with the service it received, in the unit of the
// consumer rate.
type tenantShare struct {
	tenant                       int
	demand, processed, fairShare float64
	slowdown                     float64 // p99 latency relative to baseline; infinite for noisy tenants
	baseline                     *trial  // the baseline trial with this tenant's lowest p99; nil for noisy tenants
	victim                       bool
}

func (t *trial) setFairness(r *Result) {
	shares := t.shares()
	if len(shares) == 0 {
		return
	}
	var relative []float64
	for _, s := range shares {
		relative = append(relative, s.processed/s.fairShare)
	}
	r.Fairness = finite(metrics.Jain(relative))
	t.setVictims(r, shares)
	r.TenantLoads = []TenantLoad{}
	for _, s := range tenantsToList(shares) {
		r.TenantLoads = append(r.TenantLoads, t.tenantLoad(s))
	}
}

// shares computes the max-min fair share of every named tenant that has traffic.
func (t *trial) shares() (list []tenantShare) {
	var demand []float64
	for tenant, l := range t.tenants.Loads() {
		work := l.Records
		if t.config.Service.PerByte {
			work = l.Bytes
		}
		if work == 0 || t.stream.tenants.Names[tenant] == "" {
			continue
		}
		done := float64(l.Records-l.Late) / float64(l.Records)
		demand = append(demand, float64(work))
		list = append(list,
			tenantShare{tenant: tenant, demand: float64(work), processed: done * float64(work), slowdown: math.Inf(1)})
	}
	var capacity float64
	for _, server := range t.sim.Servers() {
		capacity += float64(server.Capacity) / t.config.Service.Mean()
	}
	for i, fairShare := range metrics.MaxMin(demand, capacity) {
		list[i].fairShare = fairShare
	}
	return list
}

// setVictims finds the tenants whose p99 latency is much higher than in a trial without a noisy tenant.
func (t *trial) setVictims(r *Result, shares []tenantShare) {
	worst := 0.0
	if len(t.baselines) > 0 {
		r.Victims = new(int)
	}
	r.NoisyTenants = []NoisyTenant{}
	for _, other := range t.baselines {
		r.NoisyTenants = append(r.NoisyTenants, NoisyTenant{Tenant: t.stream.tenants.Names[other.spec.excluded]})
	}
	r.VictimsAbove = t.scenario.VictimThreshold()
	for i := range shares {
		s := &shares[i]
		if slices.ContainsFunc(t.baselines, func(other *trial) bool { return other.spec.excluded == int32(s.tenant) }) {
			continue
		}
		p99, noisiestIndex := t.p99(s.tenant), 0
		if p99 > worst { // Unlike max, this ignores NaN.
			worst = p99
		}
		for j, other := range t.baselines {
			if slowdown := p99 / other.p99(s.tenant); s.baseline == nil || slowdown > s.slowdown {
				s.slowdown, s.baseline, noisiestIndex = slowdown, other, j
			}
		}
		if s.victim = s.baseline != nil && s.slowdown > r.VictimsAbove &&
			p99-s.baseline.p99(s.tenant) > t.latencyNoise(); s.victim {
			*r.Victims++
			r.NoisyTenants[noisiestIndex].Victims++
		}
	}
	r.TenantP99MaxSeconds = finite(seconds(worst))
}

// latencyNoise returns by how many ns the Kafka model's latency can differ without any queueing. For a
// tenant with few records, that can double the p99.
func (t *trial) latencyNoise() float64 {
	if k := t.config.Kafka; k != nil {
		return float64(k.Linger + 4*k.Delay)
	}
	return 0
}

// p99 returns a tenant's p99 latency in nanoseconds, or NaN without samples.
func (t *trial) p99(tenant int) float64 { return t.tenants.Loads()[tenant].Latency.Quantile(0.99) }

// maxListedVictims is the number of affected tenants listed in addition to the largest ones.
const maxListedVictims = 10

// tenantsToList returns the largest tenants, followed by the noisy and most affected ones.
func tenantsToList(shares []tenantShare) []tenantShare {
	slices.SortStableFunc(shares, func(a, b tenantShare) int { return cmp.Compare(b.demand, a.demand) })
	rest := shares[min(maxListedTenants, len(shares)):]
	slices.SortStableFunc(rest, func(a, b tenantShare) int { return cmp.Compare(b.slowdown, a.slowdown) })
	return shares[:min(maxListedTenants+maxListedVictims, len(shares))]
}

func (t *trial) tenantLoad(s tenantShare) TenantLoad {
	l := &t.tenants.Loads()[s.tenant]
	duration := seconds(t.stream.Duration())
	load := TenantLoad{
		Tenant: t.stream.tenants.Names[s.tenant], Records: l.Records, Bytes: l.Bytes,
		DoneRate: float64(l.Records-l.Late) / duration, EntitledRate: s.fairShare / s.demand * float64(l.Records) / duration,
		Partitions: t.tenants.Fanout(s.tenant), LagEnd: l.Late, Load: t.tenants.SlotRecords(s.tenant),
	}
	if h := &l.Latency; h.Count() > 0 {
		load.LatencyP99Seconds = finite(seconds(h.Quantile(0.99)))
		load.LatencyMaxSeconds = maxLatency(h)
	}
	if s.baseline != nil {
		load.Noisy = t.stream.tenants.Names[s.baseline.spec.excluded]
		load.BaselineP99Seconds = finite(seconds(s.baseline.p99(s.tenant)))
		load.Victim = s.victim
	}
	return load
}

const maxListedTenants = 20

// noTenant marks a trial that includes every tenant.
const noTenant = -1

// watchTenants selects the noisy and largest tenants for detailed reporting.
func watchTenants(s *scenario.Scenario, stream *sharedStream) (err error) {
	f := stream.tenants
	if stream.noisy, err = noisyTenants(s, f, stream.rates); err != nil {
		return err
	}
	stream.listed = slices.Clone(stream.noisy)
	for _, tenant := range f.ByRate()[:min(maxListedTenants, len(f.Names))] {
		if !slices.Contains(stream.listed, tenant) {
			stream.listed = append(stream.listed, tenant)
		}
	}
	return nil
}

// noisyTenants returns the tenants in victims.of, or by default the one with the highest peak
// rate.
func noisyTenants(s *scenario.Scenario, f *strategy.TenantInfo, rates *traffic.Rates) ([]int32, error) {
	if len(f.Names) < 2 {
		return nil, nil
	}
	if s.Victims == nil || s.Victims.Of == nil {
		return []int32{noisiest(f, rates)}, nil
	}
	var list []int32
	for i, name := range s.Victims.Of {
		tenant := slices.Index(f.Names, name)
		if tenant < 0 {
			return nil, fmt.Errorf("victims.of[%d]: unknown tenant %s", i, config.Quote(name))
		}
		list = append(list, int32(tenant))
	}
	return list, nil
}

// noisiest returns the tenant with the highest peak rate.
func noisiest(f *strategy.TenantInfo, rates *traffic.Rates) int32 {
	peak := slices.Clone(f.Rates)
	for tenant, rate := range rates.TenantPeaks() {
		peak[tenant] = max(peak[tenant], rate)
	}
	for _, w := range rates.Windows {
		if tenant, ok := f.Owner(int(w.Key)); ok {
			outside := 1 - float64(w.To-w.From)/float64(rates.Duration) // Avoid counting the burst twice.
			peak[tenant] = max(peak[tenant], f.Rates[tenant]+w.Rate*outside)
		}
	}
	return int32(slices.Index(peak, slices.Max(peak)))
}
