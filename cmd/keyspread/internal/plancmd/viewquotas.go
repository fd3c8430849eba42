package plancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// This file has the words for a plan that gives each tenant a quota.

func neverCatchesUp(p *plan.Proposal) bool {
	return slices.ContainsFunc(p.Quotas.HeldBack(), func(t metrics.TenantQuota) bool { return !t.CatchesUp() })
}

// hasDeployedQuotas reports whether the plan starts from one that has only quotas.
func (v planView) hasDeployedQuotas() bool {
	base := v.Demand.Base
	return base != nil && base.Routing != nil && base.Routing.Others != nil && base.Remedy == ""
}

// whoIsHeldBack also names the tenants whose quota protects nobody. It is empty for a plan without quotas.
func (v planView) whoIsHeldBack() string {
	q := v.best.Quotas
	var list words.Clauses
	if v.best.Choice == plan.Quota {
		list = append(list, cmp.Or(words.HeldBack(q), "No tenant is held back at its peak."))
	}
	if loose := q.Uncontained(); loose != nil {
		list.Add(true, "For %s, a surge is not contained: a quota must admit the tenant's own peak, which at another time "+
			"would overload a consumer.", words.Tenants(loose))
	}
	return words.Join(" ", list...)
}

// priceOfQuotas is empty unless quotas stand in for capacity that today's group lacks.
func (v planView) priceOfQuotas() string {
	if v.best.Choice != plan.Quota || v.toneOf(v.Find(plan.Today)) == document.Fine && v.best.Quotas.HeldBack() == nil {
		return ""
	}
	price := fmt.Sprintf("Quotas add no capacity, so the default for a tenant is only %s.", v.rate(v.best.Quotas.Default))
	return words.Join(" ", price, v.withoutQuotas())
}

// withoutQuotas names the ordinary plan.
func (v planView) withoutQuotas() string {
	switch v.WithoutQuotas {
	case "":
		if p := v.reorderingWayOut(); p != nil {
			return fmt.Sprintf("To hold nobody back, some keys must lose their order%s.", v.hint(" (--choice %s)", p.Choice))
		}
		return "No other plan fits" + v.hint("; plan without --choice to see why") + "."
	case plan.Today:
		return "Today's setup holds nobody back" + v.hint(" (--choice today)") + "."
	}
	p := v.Find(v.WithoutQuotas)
	change := words.Join(", and ", routingOf(p), "use "+sizeOf(p))
	return fmt.Sprintf("To hold nobody back, %s%s.", change, v.hint(" (--choice %s)", p.Choice))
}

// whyNoQuotas names the cause of a refusal.
func (v planView) whyNoQuotas() string {
	const noPlan = "No plan of quotas"
	var why string
	switch p := v.best; {
	case p.Obstacle == plan.TooSlow && p.Quotas.HeldBack() == nil:
		return v.tooSlow(noPlan)
	case p.Obstacle == plan.TooSlow:
		why = "a tenant that is held back would miss the latency target"
	case p.Utilisation > 1:
		why = "records without a tenant have no quota, and a consumer would stay at " + v.utilisation(p.Utilisation)
	case written(p) > 1:
		why = "quotas are sized for the consumers, and a partition is above its write limit of " + v.partitionRate()
	default:
		why = fmt.Sprintf("quotas only remove overloads, and a consumer at %s recovers too slowly", v.utilisation(p.Utilisation))
	}
	return fmt.Sprintf("%s fits %s: %s.", noPlan, v.designRate(), why)
}

// firstQuotas is the fact about the first few rates and the default.
func (v planView) firstQuotas() string {
	q := v.best.Quotas
	if q == nil {
		return ""
	}
	if v.NeedsNames {
		return v.ratesOf(q) + "; for the simulated names"
	}
	return v.ratesOf(q)
}

// ratesOf words some quotas, as in "a default of 247/s, and 12 listed tenants, with 3,890/s for org0".
func (v planView) ratesOf(q *metrics.Quotas) string {
	if len(q.Tenants) == 0 {
		return v.rate(q.Default) + " for each tenant"
	}
	const shown = 3 // With the default, they fit two lines.
	var list words.Clauses
	for _, t := range layout.First(q.Tenants, shown) {
		list.Add(true, "%s for %s", v.rate(t.Rate), words.Name(t.Tenant))
	}
	return fmt.Sprintf("a default of %s, and %s, with %s", v.rate(q.Default), units.Plural(len(q.Tenants), "listed tenant"), list)
}

// quotaLimits is what quotas can and cannot do, without a subject.
const quotaLimits = "contain one surge at a time, and not one hot key inside a large tenant"

// limitsOfQuotas is the fact about what quotas cannot do.
func (v planView) limitsOfQuotas() string {
	if v.best.Quotas == nil {
		return ""
	}
	text := "they " + quotaLimits
	if v.best.Choice == plan.Quota && v.best.DecidedBy == plan.PartitionLimit {
		text += "; a surge can still pass the write limit"
	}
	return text
}

// addQuotas lists every rate of a feasible plan.
func (v planView) addQuotas(d *document.Document) {
	q := v.best.Quotas
	if q == nil || !v.best.Feasible {
		return
	}
	table := d.Table(fmt.Sprintf("Listed quotas. Each other tenant gets %s.", v.rate(q.Default)))
	table.Verbose = true
	for _, t := range q.Tenants {
		table.Add(
			cell.Text("tenant", words.NameInCell(t.Tenant)), cell.Text("peak rate", v.rate(t.Peak)), cell.Text("quota", v.rate(t.Rate)),
			cell.Utilisation("its busiest consumer at the quota", t.SurgeUtilisation, 1),
		)
	}
}
