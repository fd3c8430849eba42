package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench"
)

// hasTenants reports whether any result says what becomes of tenants.
func hasTenants(o *bench.Outcome) bool {
	return slices.ContainsFunc(o.Results, func(r *bench.Result) bool { return r.Fairness != nil })
}

// fairness shows Jain's index.
func fairness(index float64) string {
	if math.IsNaN(index) {
		return "n/a"
	}
	return fixed(index, 3)
}

// victims shows how many there are.
func victims(n float64) string {
	if math.IsNaN(n) {
		return "n/a"
	}
	return Count(int64(n))
}

// fairnessNote explains the columns.
func fairnessNote(o *bench.Outcome) string {
	above, noisy := 0.0, []string{}
	for _, r := range o.Results {
		above = max(above, r.VictimsAbove)
		for _, n := range r.NoisyTenants {
			noisy = append(noisy, n.Tenant)
		}
	}
	note := "fairness: Jain's index of what tenants get for what they are entitled to, 1 at most"
	if len(noisy) > 0 {
		note += fmt.Sprintf("; victims: tenants whose p99 is more than %s times what it is in the same run without %s", strconv.FormatFloat(above, 'g', -1, 64), strings.Join(unique(noisy), " or "))
	}
	return note
}

// tenantsInWords says who waits because of whom.
func tenantsInWords(r *bench.Result) string {
	if r.Victims == nil || len(r.NoisyTenants) == 0 {
		return ""
	}
	noisy := slices.Clone(r.NoisyTenants)
	slices.SortStableFunc(noisy, func(a, b bench.NoisyTenant) int { return cmp.Compare(b.Victims, a.Victims) })
	var names, harmful []string
	for _, n := range noisy {
		names = append(names, n.Tenant)
		if n.Victims > 0 {
			harmful = append(harmful, fmt.Sprintf("%s from %s", plural(int64(n.Victims), "tenant suffers", "tenants suffer"), n.Tenant))
		}
	}
	if len(harmful) == 0 {
		return "no tenant suffers from " + commas(names)
	}
	text := inFirstRun(r) + strings.Join(harmful, ", ")
	if victims := worstVictims(r); len(victims) > 0 {
		t := victims[0]
		text += fmt.Sprintf(", most of all %s: p99 %s instead of %s", t.Tenant, Latency(value(t.LatencyP99Seconds)), Latency(value(t.BaselineP99Seconds)))
	}
	if meetsAtConsumers(r, noisy[0].Tenant) {
		text += "; partitions of its own do not keep it apart, since their consumers read others, too: give it a topic with members of its own"
	}
	return text
}

// meetsAtConsumers reports whether a strategy gave a tenant partitions that it shares with
// nobody: who waits for it has the same consumers.
func meetsAtConsumers(r *bench.Result, tenant string) bool {
	i := slices.IndexFunc(r.TenantLoads, func(l bench.TenantLoad) bool { return l.Tenant == tenant })
	if r.Strategy != "dedicated" && r.Strategy != "tiered" || i < 0 || len(r.TenantLoads[i].Load) != len(r.Load) {
		return false
	}
	for slot, own := range r.TenantLoads[i].Load {
		if own > 0 && own < r.Load[slot].Records {
			return false
		}
	}
	return true
}

// How many tenants a table shows of each result.
const (
	shownNoisy   = 3
	shownVictims = 2
	tenantTables = 12 // results
)

// sufferTable says what becomes of noisy tenants and of their worst victims; nil if
// there are no victims, or too many results to read it.
func sufferTable(o *bench.Outcome) *Table {
	suffers := func(r *bench.Result) bool { return len(worstVictims(r)) > 0 }
	if len(o.Results) > tenantTables || !slices.ContainsFunc(o.Results, suffers) {
		return nil
	}
	t := &Table{
		Title: "Noisy tenants and their worst victims",
		Columns: []Column{
			{Name: "strategy"}, {Name: "tenant"}, {Name: "records", Right: true}, {Name: "done", Right: true}, {Name: "entitled to", Right: true}, {Name: "consumer time", Right: true},
			{Name: "partitions", Right: true}, {Name: "lag", Right: true}, {Name: "latency p50", Right: true}, {Name: "p99", Right: true}, {Name: "p99 without noisy", Right: true},
		},
		Notes: []string{"done: records within the run; entitled to: what that would be if consumers were shared by max-min fairness; lag: records that are there on average"},
	}
	for _, r := range o.Results {
		for _, l := range tenantsToShow(r) {
			without := ""
			if l.Noisy != "" {
				without = Latency(value(l.BaselineP99Seconds))
			}
			t.Rows = append(t.Rows, []string{
				rowName(o, r), l.Tenant, Count(l.Records), throughput(l.DoneRate), throughput(l.EntitledRate), Percent(l.WorkShare),
				Count(int64(l.Partitions)), Count(int64(l.LagMean + 0.5)), Latency(value(l.LatencyP50Seconds)), Latency(value(l.LatencyP99Seconds)), without,
			})
		}
	}
	return t
}

// tenantsToShow returns the first noisy tenants and the worst victims.
func tenantsToShow(r *bench.Result) []bench.TenantLoad {
	var noisy []bench.TenantLoad
	for _, l := range r.TenantLoads {
		if l.Noisy == "" && len(noisy) < shownNoisy {
			noisy = append(noisy, l)
		}
	}
	victims := worstVictims(r)
	return append(noisy, victims[:min(len(victims), shownVictims)]...)
}

// worstVictims returns the victims that are listed, the one that is slowed down most
// first.
func worstVictims(r *bench.Result) (list []bench.TenantLoad) {
	for _, l := range r.TenantLoads {
		if l.Victim {
			list = append(list, l)
		}
	}
	slices.SortStableFunc(list, func(a, b bench.TenantLoad) int { return cmp.Compare(b.Slowdown(), a.Slowdown()) })
	return list
}

// throughput returns a rate of records with two digits at least.
func throughput(rate float64) string {
	if rate < 9.95 {
		return strconv.FormatFloat(rate, 'g', 2, 64) + "/s"
	}
	return perSecond(math.Round(rate))
}
