package plancmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// quotas has the sentences for a plan that gives each tenant a quota.
type quotas struct{ planView }

func neverCatchesUp(p *plan.Proposal) bool {
	return slices.ContainsFunc(p.Quotas.HeldBack(), func(t metrics.TenantQuota) bool { return !t.CatchesUp() })
}

// areDeployed reports whether the plan starts from one that has only quotas.
func (q quotas) areDeployed() bool {
	base := q.Demand.Base
	return base != nil && base.Routing != nil && base.Routing.Others != nil && base.Remedy == ""
}

// whoIsHeldBack also names the tenants whose quota protects nobody.
func (q quotas) whoIsHeldBack() string {
	var held, loose string
	if q.best.Choice == plan.Quota {
		held = cmp.Or(reports.HeldBack(q.best.Quotas), "No tenant is held back at its peak.")
	}
	if list := q.best.Quotas.Uncontained(); list != nil {
		loose = fmt.Sprintf("A surge of %s can still overload a consumer, because a quota must admit the tenant's own peak at any time.",
			reports.TenantNames(list))
	}
	return words.Paragraph(held, loose)
}

// quotaLimits says what quotas can and cannot do.
const quotaLimits = "Quotas protect against the surge of one tenant at a time, and not against a hot key inside a large tenant."

// fact gives the first few rates, and the price of quotas that stand in for capacity.
func (q quotas) fact() string {
	p := q.best
	if p.Quotas == nil {
		return ""
	}
	list := []string{q.rates(p.Quotas)}
	if q.NeedsNames {
		list = append(list, "These rates fit only the generated tenants.")
	}
	list = append(list, quotaLimits)
	if p.Choice == plan.Quota && p.DecidedBy == plan.PartitionLimit {
		list = append(list, "A surge can still exceed the write limit of a partition.")
	}
	if p.Choice == plan.Quota && (q.toneOf(q.Find(plan.Today)) != document.Fine || p.Quotas.HeldBack() != nil) {
		list = append(list, "They only divide what today's consumers can process, and add no capacity.", q.alternative())
	}
	return words.Paragraph(list...)
}

// rates gives the default and the largest quotas.
func (q quotas) rates(all *metrics.Quotas) string {
	if len(all.Tenants) == 0 {
		return fmt.Sprintf("Each tenant may send %s.", q.rate(all.Default))
	}
	const shown = 3 // The others are in a verbose table.
	var examples []string
	for _, t := range layout.First(all.Tenants, shown) {
		examples = append(examples, q.rate(t.Rate)+" for "+wording.Name(t.Tenant))
	}
	if len(all.Tenants) <= shown {
		return fmt.Sprintf("The default quota is %s. The others are: %s.", q.rate(all.Default), strings.Join(examples, "; "))
	}
	return fmt.Sprintf("The default quota is %s, and %d tenants have their own, such as: %s.", q.rate(all.Default), len(all.Tenants), strings.Join(examples, "; "))
}

// alternative names the ordinary plan, which holds nobody back.
func (q quotas) alternative() string {
	p := q.Find(q.WithoutQuotas)
	switch reordering := q.ReorderingWayOut(); {
	case q.WithoutQuotas == "" && reordering == nil:
		return words.Paragraph("No other plan works.", q.hint("To see why, plan without --choice."))
	case q.WithoutQuotas == "":
		return words.Paragraph("To hold nobody back, some keys must lose their order.", q.hint("For that plan, use --choice %s.", reordering.Choice))
	case p.Choice == plan.Today:
		return words.Paragraph("Without quotas, today's setup holds nobody back.", q.hint("To change nothing, use --choice today."))
	}
	return words.Paragraph(fmt.Sprintf("To hold nobody back, use %s.", sizeOf(p)), routingOf(p), q.hint("For that plan, use --choice %s.", p.Choice))
}

// obstacle says why quotas do not meet the demand.
func (q quotas) obstacle() string {
	switch p := q.best; {
	case p.Obstacle == plan.TooSlow:
		return "A tenant that is held back would miss the latency target."
	case p.Utilisation > 1+1e-9: // A consumer that is exactly full can exceed 1 by a rounding error.
		return fmt.Sprintf("Records without a tenant have no quota, and would keep a consumer at %s.", q.utilisation(p.Utilisation))
	case p.Written() > 1:
		return fmt.Sprintf("Quotas are sized for the consumers, and a partition would get more than the %s that it accepts.", q.partitionRate())
	}
	return fmt.Sprintf("Quotas only remove overloads, and a consumer at %s would recover from an outage too slowly.", q.utilisation(q.best.Utilisation))
}

// addTable lists every rate of a feasible plan.
func (q quotas) addTable(d *document.Document) {
	all := q.best.Quotas
	if all == nil || !q.best.Feasible {
		return
	}
	table := d.VerboseTable(fmt.Sprintf("These tenants have a quota of their own. Each other tenant gets %s.", q.rate(all.Default)))
	for _, t := range all.Tenants {
		table.Add(
			cell.Text("Tenant", words.NameInCell(t.Tenant)), cell.Text("Peak rate", q.rate(t.Peak)), cell.Text("Quota", q.rate(t.Rate)),
			cell.Utilisation("Its busiest consumer at the quota", t.SurgeUtilisation, 1),
		)
	}
}
