package bench

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// noTenant stands for no tenant.
const noTenant = -1

// watchTenants chooses the tenants of a run that are looked at.
func watchTenants(s *Scenario, of *sharedStream) (err error) {
	f := of.tenants
	if of.noisy, err = noisyTenants(s, f, of.rates); err != nil {
		return err
	}
	of.listed = slices.Clone(of.noisy)
	for _, tenant := range f.ByRate()[:min(maxListedTenants, len(f.Names))] {
		if !slices.Contains(of.listed, tenant) {
			of.listed = append(of.listed, tenant)
		}
	}
	return nil
}

// noisy returns the tenants whose victims are looked for.
func noisyTenants(s *Scenario, f *TenantInfo, rates *workload.Rates) ([]int32, error) {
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
