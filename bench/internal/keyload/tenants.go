package keyload

import (
	"cmp"
	"iter"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A TenantPeak is the time at which a tenant is busiest.
type TenantPeak struct {
	Tenant string
	Rate   float64            // the tenant's highest; from a trace, it can exceed that in window
	Window *Window            // the one of the estimate in which the tenant has its highest rate
	Rates  map[string]float64 // of every tenant in that window
}

// LargestTenant returns nil with fewer than two tenants.
func (t *Traffic) LargestTenant() *TenantPeak {
	n := t.Tenants()
	if n == nil {
		return nil
	}
	peaks, largest := n.peaks(), 0
	for tenant, name := range n.Names { // A tie goes to the first name, whatever the order of the input.
		if cmp.Or(cmp.Compare(peaks[tenant], peaks[largest]), cmp.Compare(n.Names[largest], name)) > 0 {
			largest = tenant
		}
	}
	if peak := n.Peak(largest); peak != nil && len(peak.Rates) > 1 {
		return peak
	}
	return nil
}

// Peak returns the peak of a tenant, or nil if no window has any of its records.
func (n *Tenants) Peak(tenant int) *TenantPeak {
	peaks := n.peaks()
	if peaks[tenant] == 0 {
		return nil
	}
	w := n.traffic.HighestWindow(func(w *Window) float64 { return n.ratesIn(w)[tenant] })
	peak := &TenantPeak{Tenant: n.Names[tenant], Rate: peaks[tenant], Window: w, Rates: map[string]float64{}}
	for other, rate := range n.ratesIn(w) {
		if n.Names[other] != "" {
			peak.Rates[n.Names[other]] = rate
		}
	}
	return peak
}

// findPeaks returns the highest rate of each tenant, and 0 for the records that have no tenant.
func (n *Tenants) findPeaks() []float64 {
	t, peaks := n.traffic, make([]float64, len(n.Names))
	for _, w := range t.Windows {
		for tenant, rate := range n.ratesIn(w) {
			if n.Names[tenant] != "" {
				peaks[tenant] = max(peaks[tenant], rate)
			}
		}
	}
	// The estimate knows only the bursts of single keys. A trace also shows when many keys of a tenant are busy together.
	for tenant, at := range n.peakSpans() {
		if peaks[tenant] > 0 {
			peaks[tenant] = at.Amount * t.Scale
		}
	}
	return peaks
}

// findPeakSpans returns the busiest window of each tenant, or nil unless the rows have tenants. The result is read-only.
func (n *Tenants) findPeakSpans() []Span {
	if !n.inRows {
		return nil
	}
	type question struct{ tenants int }
	return ofAmounts(&n.traffic.Sample, question{len(n.Names)}, spanBytes*len(n.Names), n.slidePeaks)
}

func (n *Tenants) slidePeaks() []Span {
	t, from := n.traffic, 0
	peaks, now := make([]Span, len(n.Names)), make([]float64, len(n.Names))
	for w, rows := range t.Slide(nil) {
		for ; from < w.from; from++ {
			now[t.Rows[from].Tenant] -= t.amount(&t.Rows[from])
		}
		for _, row := range rows {
			now[row.Tenant] += t.amount(&row)
			if now[row.Tenant] > peaks[row.Tenant].Amount {
				peaks[row.Tenant] = Span{w.from, w.to, now[row.Tenant]}
			}
		}
	}
	return peaks
}

// ratesIn returns the rate of every tenant in a window.
func (n *Tenants) ratesIn(w *Window) []float64 {
	rates := floats.ScaleTo(make([]float64, len(n.Names)), w.Steady.Rate, n.steady)
	for _, k := range w.Bursty {
		for _, s := range n.of(k.Key) {
			rates[s.Tenant] += s.Share * k.Rate
		}
	}
	return rates
}

// AboveOnAny reports for each tenant whether it exceeds a quota that each consumer applies by itself, and returns the
// consumers that throttle a tenant. slotsOf is as in [Others.DelayBy].
func (n *Tenants) AboveOnAny(q QuotaRates, owners []int, slotsOf func(key int) []int) (above []bool, consumers []int) {
	quotas, peaks, anywhere := n.byTenant(q), n.peaks(), EachAlone(len(owners)).Owners
	above = make([]bool, len(n.Names))
	for _, w := range n.traffic.Windows {
		rates := map[[2]int]float64{} // by tenant and consumer
		n.visit(w, func(key, tenant int, rate float64) {
			if peaks[tenant] <= quotas[tenant] {
				return
			}
			slots := anywhere
			if n.traffic.Hashed(key) && len(slotsOf(key)) > 0 {
				slots = slotsOf(key)
			}
			for _, slot := range slots {
				rates[[2]int{tenant, owners[slot]}] += rate / float64(len(slots))
			}
		})
		for pair, rate := range rates {
			if rate > quotas[pair[0]]*(1+roundingSlack) {
				above[pair[0]] = true
				consumers = append(consumers, pair[1])
			}
		}
	}
	return above, consumers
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
	growth := units.Round(factor*peak.Rate/peak.Rates[peak.Tenant], rateDigits)
	if err != nil || growth == 1 {
		return run, err
	}
	run.Rate = units.Round(run.Rate*(1+(growth-1)*recordShare(run.Keys, peak.Tenant)), rateDigits)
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

// recordShare returns a tenant's share of the records. The rate of a run is in records, even if the load is in bytes.
func recordShare(keys *keytable.Table, tenant string) float64 {
	var own int64
	for key := range keys.Len() {
		for load := range keys.Tenants(key) {
			if load.Tenant == tenant {
				own += load.Records
			}
		}
	}
	all, _ := keys.Total()
	return float64(own) / float64(all)
}
