package figures

import (
	"fmt"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/reports"
)

// tenants returns the figures of what becomes of the tenants of a result: latency with
// and without the noisy one, throughput against what each is entitled to, and who is
// on which partition.
func tenants(o *bench.Outcome, i int) (list []Named) {
	r := o.Results[i]
	add := func(kind, text string, f interface {
		Save(dir, base string) ([]string, error)
	}) {
		list = append(list, Named{kind, o.Info().Name, fmt.Sprintf("%d-%s-%d", i+1, fileName(r.Strategy), r.Partitions),
			captioned(o.Info().Name, fmt.Sprintf("%s, %s over %s", text, r.Label, reports.PartitionsText(r))), f})
	}
	if f := TenantLatency(o, r); len(f.Rows) > 0 {
		add("tenant-latency", "latency p99 of tenants with and without the noisy one", f)
	}
	if f := TenantShares(o, r); len(f.Rows) > 0 {
		add("tenant-share", "throughput of tenants, with a line to what each is entitled to", f)
	}
	if f := TenantMap(o, r); len(f.Cells) > 0 {
		add("tenant-map", "records of tenants on each partition", f)
	}
	return list
}

// TenantLatency returns the latency of each tenant that is not noisy, with a line from
// what it is without the noisy one.
func TenantLatency(o *bench.Outcome, r *bench.Result) Dots {
	f := Dots{Title: fmt.Sprintf("%s: p99 of tenants, with and without the noisy one", r.Label), Subtitle: subtitleOf(o), XLabel: "latency p99 in seconds, with a line to what it is without the noisy tenant"}
	for _, t := range r.TenantLoads {
		with, without := t.LatencyP99Seconds, t.BaselineP99Seconds
		if with == nil || without == nil || len(f.Rows) == MaxDots {
			continue
		}
		row := Dot{Name: t.Tenant, Value: *with, Low: min(*with, *without), High: max(*with, *without)}
		if row.Low < 1e-9 {
			continue
		}
		if t.Victim {
			row.Note = reports.Ratio(t.Slowdown()) + " because of " + t.Noisy
		}
		f.Rows = append(f.Rows, row)
	}
	return f
}

// TenantShares returns the throughput of tenants, with a line to what each is entitled
// to.
func TenantShares(o *bench.Outcome, r *bench.Result) Dots {
	f := Dots{Title: fmt.Sprintf("%s: what tenants get of what they are entitled to", r.Label), Subtitle: subtitleOf(o), XLabel: "records/s that are done, with a line to what the tenant is entitled to"}
	for _, t := range r.TenantLoads {
		if t.EntitledRate < 1e-9 || len(f.Rows) == MaxDots {
			continue
		}
		share := t.DoneRate / t.EntitledRate
		done := max(t.DoneRate, t.EntitledRate/100) // there is no 0 on a logarithmic axis
		f.Rows = append(f.Rows, Dot{Name: t.Tenant, Value: done, Low: min(done, t.EntitledRate), High: max(done, t.EntitledRate), Note: reports.Percent(share)})
	}
	return f
}

// mappedTenants is how many names have room beside a heat map.
const mappedTenants = 16

// TenantMap returns which tenant has how many records on which partition.
func TenantMap(o *bench.Outcome, r *bench.Result) HeatMap {
	f := HeatMap{
		Title: fmt.Sprintf("%s: where the records of tenants are", r.Label), Subtitle: subtitleOf(o),
		Columns: len(r.Load), XLabel: "partition", YLabel: "tenant", Unit: "records",
	}
	for _, t := range r.TenantLoads {
		if len(t.Load) == 0 || f.Rows == mappedTenants {
			continue
		}
		for p, n := range t.Load {
			f.Cells = append(f.Cells, Cell{f.Rows, p, float64(n)})
		}
		f.RowNames = append(f.RowNames, t.Tenant)
		f.Rows++
	}
	return f
}
