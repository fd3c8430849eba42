package bench

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
)

// Victims says who is a victim of a noisy tenant: a tenant whose latency p99 is much
// longer than in the same run without the noisy one.
type Victims struct {
	Of    []string `json:"of,omitempty" jsonschema:"minItems=1,maxItems=10,uniqueItems=true,example=tenant-0" jsonschema_description:"Noisy tenants, up to 10: the traffic is played once more without each. Default: the one with the highest rate at any time."`
	Above float64  `json:"above,omitempty" jsonschema:"minimum=1,example=2" jsonschema_description:"How many times as long the p99 of a victim is. Default 2."`
}

// defaultVictimsAbove is Victims.Above where it is not given.
const defaultVictimsAbove = 2

func (s *Scenario) VictimThreshold() float64 {
	if s.Victims == nil || s.Victims.Above == 0 {
		return defaultVictimsAbove
	}
	return s.Victims.Above
}

// noTenant stands for no tenant.
const noTenant = -1

// watchTenants chooses the tenants of a run that are looked at.
func (s *Scenario) watchTenants(of *sharedStream) (err error) {
	f := of.tenants
	if of.noisy, err = s.noisy(f, of.rates); err != nil {
		return err
	}
	of.listed = slices.Clone(of.noisy)
	heaviest, err := TenantSelection{Top: TopTenants}.find(f, slices.Repeat([]int32{tenancy.Shared}, len(f.Names)))
	for _, tenant := range heaviest {
		if !slices.Contains(of.listed, tenant) {
			of.listed = append(of.listed, tenant)
		}
	}
	return err
}

// noisy returns the tenants whose victims are looked for.
func (s *Scenario) noisy(f *TenantInfo, rates *workload.Rates) ([]int32, error) {
	if len(f.Names) < 2 {
		return nil, nil // nobody else suffers
	}
	if s.Victims == nil || s.Victims.Of == nil {
		return []int32{noisiest(f, rates)}, nil
	}
	var list []int32
	for i, name := range s.Victims.Of {
		tenant := slices.Index(f.Names, name)
		if tenant < 0 {
			return nil, fmt.Errorf("victims.of[%d]: there is no tenant %s", i, config.Quote(name))
		}
		list = append(list, int32(tenant))
	}
	return list, nil
}

// noisiest returns the tenant with the highest rate at any time.
func noisiest(f *TenantInfo, rates *workload.Rates) int32 {
	peak := slices.Clone(f.Rates)
	for tenant, rate := range rates.TenantPeaks() {
		peak[tenant] = max(peak[tenant], rate)
	}
	for _, w := range rates.Windows {
		if tenant, ok := f.Owner(int(w.Key)); ok {
			outside := 1 - float64(w.To-w.From)/float64(rates.Duration) // of the window, which the mean counts in
			peak[tenant] = max(peak[tenant], f.Rates[tenant]+w.Rate*outside)
		}
	}
	return int32(slices.Index(peak, slices.Max(peak)))
}

// send plays the records of a batch, but for those of the tenant that is left out.
// All others keep their names, and with them all that is random about them.
func (c *trial) send(b *partition.Batch) {
	if c.spec.excluded == noTenant {
		c.push(b)
		return
	}
	for from, n := 0, b.Len(); from < n; from++ {
		to := from
		for to < n && b.Tenant[to] != c.spec.excluded {
			to++
		}
		if to > from {
			c.filtered = b.Part(from, to)
			c.push(&c.filtered)
		}
		from = to // whose record it is
	}
}
