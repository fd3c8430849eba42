package keyload

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
)

// A TenantPeak is the time at which the largest tenant is busiest.
type TenantPeak struct {
	Tenant string
	Rate   float64            // the tenant's highest; from a trace, it can exceed that in window
	Window *Window            // the one of the estimate in which the tenant has its highest rate
	Rates  map[string]float64 // of every tenant in that window
}

// LargestTenant returns nil with fewer than two tenants.
func (t *Traffic) LargestTenant() *TenantPeak {
	byWindow, highest := t.tenantRates(), map[string]float64{}
	for _, rates := range byWindow {
		for tenant, rate := range rates {
			highest[tenant] = max(highest[tenant], rate)
		}
	}
	// The estimate knows only the bursts of single keys. A trace also shows when many keys of a tenant are busy together.
	if t.Counted.Trace != nil && t.Timed() {
		s, names := t.Sample, t.Table.TenantNames()
		s.Rows = slices.Clone(s.Rows)
		for i, row := range s.Rows {
			s.Rows[i].Key = row.Tenant
		}
		for i, amount := range s.Rekeyed(len(names), s.Rows).GroupPeaks(len(names), func(tenant int) int { return tenant }) {
			if highest[names[i]] > 0 {
				highest[names[i]] = amount * t.Scale
			}
		}
	}
	if len(highest) < 2 {
		return nil
	}
	// The names are sorted, so that a tie has the same winner in every run.
	tenant := slices.MaxFunc(slices.Sorted(maps.Keys(highest)), func(a, b string) int { return cmp.Compare(highest[a], highest[b]) })
	at := traffic.Largest(1, len(byWindow), func(i int) float64 { return byWindow[i][tenant] })[0]
	return &TenantPeak{Tenant: tenant, Rate: highest[tenant], Window: t.Windows[at], Rates: byWindow[at]}
}

// tenantRates returns the rate of every tenant in each window. It leaves out the records that have no tenant.
func (t *Traffic) tenantRates() (byWindow []map[string]float64) {
	// The steady keys have the same proportions in every window, so one pass over them serves all windows.
	steady := map[string]float64{}
	for key, l := range t.Steady {
		for tenant, share := range t.TenantShares(key) {
			steady[tenant] += share * l.Rate
		}
	}
	for _, w := range t.Windows {
		rates := make(map[string]float64, len(steady))
		for tenant, amount := range steady {
			rates[tenant] = amount * w.Steady.Rate
		}
		for _, k := range w.Bursty {
			for tenant, share := range t.TenantShares(k.Key) {
				rates[tenant] += share * k.Rate
			}
		}
		delete(rates, "")
		byWindow = append(byWindow, rates)
	}
	return byWindow
}

// TenantShares yields the tenants of a key, with their shares of its load. Several tenants can use one key, and a surge
// of one tenant must raise only that tenant's part.
func (t *Traffic) TenantShares(key int) iter.Seq2[string, float64] {
	keys := t.Table
	return func(yield func(string, float64) bool) {
		total := max(1, t.of(keys.Records(key), keys.Bytes(key)))
		for load := range keys.Tenants(key) {
			if !yield(load.Tenant, t.of(load.Records, load.Bytes)/total) {
				return
			}
		}
	}
}

// Surge is like [Traffic.During] for the window of a tenant's peak, in which that tenant sends so many times its highest rate.
// The result is nil beyond [traffic.MaxRate].
func (t *Traffic) Surge(peak *TenantPeak, factor float64) (*traffic.Traffic, error) {
	run, err := t.During(peak.Window)
	inWindow := peak.Rates[peak.Tenant]
	growth := units.Round(factor*peak.Rate/inWindow, rateDigits)
	if err != nil || growth == 1 {
		return run, err
	}
	run.Rate = units.Round(run.Rate*(1+(growth-1)*inWindow/peak.Window.Total()), rateDigits)
	if !(run.Rate <= traffic.MaxRate) { // No such run is possible, and its counts could overflow.
		return nil, nil
	}
	records, _ := run.Keys.Total()
	precision := max(1, float64(traffic.DefaultRecords/records)) // A table holds whole records.
	run.Keys, err = Scaled(run.Keys, func(_ int, tenant string) float64 {
		if tenant == peak.Tenant {
			return precision * growth
		}
		return precision
	})
	return run, err
}
