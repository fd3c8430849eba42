package plancmd

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// tenants returns nil unless the plan has been reviewed, and its traffic has tenants.
func (v planView) tenants() *plan.TenantReview {
	if v.Evidence == nil {
		return nil
	}
	return v.Evidence.Tenants
}

// tenantVerdicts answers both questions about tenants in a few sentences each. It is nil without tenants.
func (v planView) tenantVerdicts() []string {
	if v.tenants() == nil {
		return nil
	}
	choice, reason := v.keyChoice()
	return words.NonEmpty([]string{words.Join(" ", choice, reason), v.surgeAnswer(), v.quotaRates()})
}

// tenantNews returns those of the tenantVerdicts that bear on the recommendation. The review has them all.
func (v planView) tenantNews() (news []string) {
	r := v.tenants()
	if r == nil {
		return nil
	}
	// An existing topic has its key, so the comparison with the tenant matters only if that key does not work.
	if v.Today == nil || r.ByUser == nil || r.ByUser.Plan == nil {
		choice, reason := v.keyChoice()
		news = append(news, words.Join(" ", choice, reason))
	}
	if r.Surge != nil && v.surgesOnPlan() {
		news = append(news, v.surgeAnswer(), v.quotaRates())
	}
	return words.NonEmpty(news)
}

// tenantSummary is like tenantVerdicts in two lines, so that the first screen of a review keeps its chart.
func (v planView) tenantSummary() string {
	r := v.tenants()
	if r == nil {
		return ""
	}
	key, _ := v.keyChoice()
	return words.Join(" ", key, v.surgeSummary())
}

// keyChoice compares keying by user with keying by tenant. Both sentences can be empty.
func (v planView) keyChoice() (choice, reason string) {
	r := v.tenants()
	if r.ByUser == nil {
		return "", ""
	}
	user, tenant := r.ByUser.Plan, r.ByTenant.Plan
	needs := fmt.Sprintf("%s needs %s times what one %s can do", largestTenant(r),
		units.FormatNumber(units.Round(r.ByTenant.Largest.Rate/v.Demand.ConsumerRate, 2)), v.worker())
	byUser := "Key by user"
	if v.Generated == nil { // Recorded keys can be anything, such as orders.
		byUser = "Keep the present key"
	}
	switch {
	case user == nil && tenant == nil:
		return "", fmt.Sprintf("Keying by tenant would not help, because %s.", needs)
	case tenant == nil && r.ByTenant.Largest.Rate <= v.Demand.ConsumerRate: // Another count might work.
		return byUser + ".", fmt.Sprintf("Keying by tenant does not work on %s.", v.countName(user.Partitions))
	case tenant == nil:
		return byUser + ".", fmt.Sprintf("Keying by tenant does not work, because %s.", needs)
	case user == nil:
		return "Only the tenant works as the key.", ""
	case r.NoTenantShare >= 0.001: // Less would be shown as <0.1%, and can be a rounding error.
		return byUser + ".", fmt.Sprintf("Keyed by tenant, the %s of the traffic that has no tenant would lose its order.",
			units.FormatPercent(r.NoTenantShare))
	case tenant.Choice.Reorders():
		return byUser + ".", fmt.Sprintf("Keying by tenant would not keep a large tenant in order, because %s.", needs)
	case tenant.Cost > user.Cost+1: // Less than a consumer is no reason to prefer a key.
		return byUser + ", unless a tenant's records must stay in order.",
			"Keying by tenant takes " + planWords(tenant, v.limit()) + "."
	}
	return "Keying by tenant costs no more on this count.", "It also keeps each tenant's records in order."
}

// tenantSection has the evidence for [planView.tenantVerdicts]. It is nil without tenants.
func (v planView) tenantSection() *document.Document {
	r := v.tenants()
	if r == nil {
		return nil
	}
	s := &document.Document{Title: "Tenants"}
	if r.Surge != nil {
		v.addSurge(s)
	}
	choice, reason := v.keyChoice()
	largest := fmt.Sprintf("The largest of %s%s has %s of the traffic at its peak.",
		units.Plural(r.Tenants, "tenant"), aside(r.Largest), units.FormatPercent(r.Largest.Share))
	s.Notes = append(s.Notes, words.Join(" ", largest, choice, reason))
	if r.ByUser != nil {
		keys := s.VerboseTable("") // The note has the verdict, and a review must print on four sheets.
		finer := "user"
		if v.Generated == nil {
			finer = "present key"
		}
		keys.Add(v.keyingRow(finer, r.ByUser)...)
		keys.Add(v.keyingRow("tenant", r.ByTenant)...)
	}
	return s
}

func (v planView) keyingRow(key string, k *plan.Keying) document.Row {
	name, needs, order := cell.Text("key", key), cell.Text("plan", "none fits"), "none"
	if k.Planned {
		name.Gloss = "as reviewed"
	}
	needs.Tone = document.Overloaded
	if k.Plan != nil {
		needs = cell.Text("plan", planWords(k.Plan, v.limit()))
		order = "each " + key
	}
	if k.Plan != nil && !k.Plan.KeepsOrder {
		order = "not the hot keys"
		if k.Plan.Containment != nil {
			order = "not the moved keys"
		}
	}
	return document.Row{
		name, cell.Count("keys", k.Keys), cell.Share("largest key", k.Largest.Share),
		cell.Utilisation("its load on a "+v.worker(), k.Largest.Rate/v.Demand.ConsumerRate, v.limit()),
		needs, cell.Text("keeps the order of", order),
	}
}
