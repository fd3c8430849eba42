package plancmd

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// tenants compares the tenant with the user as the key.
type tenants struct{ planView }

// review returns nil unless the plan has been reviewed, and its traffic has tenants.
func (v tenants) review() *plan.TenantReview {
	if v.Evidence == nil {
		return nil
	}
	return v.Evidence.Tenants
}

// verdicts answers both questions about tenants in a few sentences each. It is nil without tenants.
func (v tenants) verdicts() []string {
	if v.review() == nil {
		return nil
	}
	choice, reason := v.keyChoice()
	return words.NonEmpty([]string{words.Paragraph(choice, reason), surge(v).answer(), surge(v).quotaRates()})
}

// summary is like verdicts in two lines, for the facts of a review.
func (v tenants) summary() string {
	r := v.review()
	if r == nil {
		return ""
	}
	key, _ := v.keyChoice()
	return words.Paragraph(key, surge(v).summary())
}

// keyChoice compares keying by user with keying by tenant. Both sentences can be empty.
func (v tenants) keyChoice() (choice, reason string) {
	r := v.review()
	if r.ByUser == nil {
		return "", ""
	}
	user, tenant := r.ByUser.Plan, r.ByTenant.Plan
	needs := fmt.Sprintf("%s needs %s times what one %s can do.", largestTenant(r),
		units.FormatNumber(units.Round(r.ByTenant.Largest.Rate/v.Demand.ConsumerRate, 2)), v.worker())
	byUser, unless := "Key by user.", "Key by user, unless a tenant's records must stay in order."
	if v.Generated == nil { // Recorded keys can be anything, such as orders.
		byUser, unless = "Keep the present key.", "Keep the present key, unless a tenant's records must stay in order."
	}
	switch {
	case user == nil && tenant == nil:
		return "", words.Paragraph("Keying by tenant would not help.", needs)
	case tenant == nil && r.ByTenant.Largest.Rate <= v.Demand.ConsumerRate: // Another count might work.
		return byUser, fmt.Sprintf("Keying by tenant does not work on %s.", v.countName(user.Partitions))
	case tenant == nil:
		return byUser, words.Paragraph("Keying by tenant does not work.", needs)
	case user == nil:
		return "Only the tenant works as the key.", ""
	case r.NoTenantShare >= 0.001: // Less would be shown as <0.1%, and can be a rounding error.
		return byUser, fmt.Sprintf("Keyed by tenant, the %s of the traffic that has no tenant would lose its order.",
			units.FormatPercent(r.NoTenantShare))
	case tenant.Choice.Reorders():
		return byUser, words.Paragraph("Keying by tenant would not keep a large tenant in order.", needs)
	case tenant.Cost > user.Cost+1: // Less than a consumer is no reason to prefer a key.
		return unless, fmt.Sprintf("Keying by tenant takes %s.", planWords(tenant))
	}
	return "Keying by tenant costs no more on this count.", "It also keeps each tenant's records in order."
}

// section has the evidence for [tenants.verdicts]. It is nil without tenants.
func (v tenants) section() *document.Document {
	r := v.review()
	if r == nil {
		return nil
	}
	s := &document.Document{Title: "Tenants"}
	if r.Surge != nil {
		surge(v).add(s)
	}
	choice, reason := v.keyChoice()
	largest := fmt.Sprintf("The largest of %s%s has %s of the traffic at its peak.",
		units.Plural(r.Tenants, "tenant"), aside(r.Largest), units.FormatPercent(r.Largest.Share))
	s.Notes = append(s.Notes, words.Paragraph(largest, choice, reason))
	if r.ByUser != nil {
		keys := s.VerboseTable(v.scope(groupByRow).String()) // The note has the verdict.
		finer := "user"
		if v.Generated == nil {
			finer = "present key"
		}
		keys.Add(v.keyingRow(finer, r.ByUser)...)
		keys.Add(v.keyingRow("tenant", r.ByTenant)...)
	}
	return s
}

func (v tenants) keyingRow(key string, k *plan.Keying) document.Row {
	name, needs, order := cell.Text("Key", key), cell.Text("Plan", "none works"), "none"
	if k.Planned {
		name.Gloss = "as reviewed"
	}
	needs.Tone = document.Overloaded
	if k.Plan != nil {
		needs = cell.Text("Plan", planWords(k.Plan))
		order = "each " + key
	}
	if k.Plan != nil && !k.Plan.KeepsOrder {
		order = "not the hot keys"
		if k.Plan.Containment != nil {
			order = "not the moved keys"
		}
	}
	return document.Row{
		name, cell.Count("Keys", k.Keys), cell.Share("Largest key", k.Largest.Share),
		cell.Utilisation("Its load on a "+v.worker(), k.Largest.Rate/v.Demand.ConsumerRate, v.limit()),
		needs, cell.Text("Keeps the order of", order),
	}
}
