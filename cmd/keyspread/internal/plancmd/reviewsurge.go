package plancmd

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// A surge shows what one tenant can do to the others. The protections are judged as for simulate.
type surge struct{ planView }

// result returns nil unless the review has simulated one.
func (v surge) result() *plan.Surge {
	if r := tenants(v).review(); r != nil {
		return r.Surge
	}
	return nil
}

// isOnPlan reports whether the surge was simulated on the recommendation itself.
func (v surge) isOnPlan() bool {
	return v.best.Feasible && v.best.Remedy() == ""
}

// compare returns the comparison with its first lines, in a document of its own.
func (v surge) compare() comparison.View {
	c := comparison.OfSurge(new(document.Document), v.result())
	c.InBytes = v.Demand.By == placement.Bytes
	c.NewTopic = v.Today == nil
	c.AddAnswer()
	return c
}

// premise says which tenant surges, on which topic, and how far.
func (v surge) premise() string {
	s := v.result()
	name := wording.Name(s.Tenant)
	var room string
	switch {
	case s.OverloadFactor == 0:
		room = fmt.Sprintf("With key hashing on %s, a consumer is overloaded even without a surge. The noisy tenant is %s.", v.topic(), name)
	case roundDown(s.OverloadFactor) == 1:
		room = fmt.Sprintf("With key hashing on %s, almost any growth of %s overloads a consumer.", v.topic(), name)
	default:
		room = fmt.Sprintf("With key hashing on %s, %s overloads a consumer beyond %s times its peak.", v.topic(), name,
			units.FormatNumber(roundDown(s.OverloadFactor)))
	}
	if s.Factor == 1 {
		return words.Paragraph(room, "Suppose that this tenant stays at its peak.")
	}
	return words.Paragraph(room, fmt.Sprintf("Suppose a lasting surge to %s times its peak.", units.FormatNumber(s.Factor)))
}

func (v surge) topic() string {
	s := v.result()
	return v.countName(s.Partitions) + " and " + groupOf(&plan.Proposal{Consumers: s.Consumers, Threads: s.Threads})
}

// answer returns the premise and the first lines of the comparison. It is empty without a surge.
func (v surge) answer() string {
	if v.result() == nil {
		return ""
	}
	c := v.compare()
	return v.premise() + " " + words.Paragraph(c.Summary...)
}

// summary is like answer in one sentence, which leaves the protections to the section.
func (v surge) summary() string {
	s := v.result()
	if s == nil || s.Results[0].DelayedTenants == nil {
		return ""
	}
	hashing := "Without a protection"
	if !v.isOnPlan() {
		hashing = "With key hashing alone"
	}
	delayed := reports.Others(float64(*s.Results[0].DelayedTenants), true)
	return fmt.Sprintf("%s, a surge of %s would delay %s.", hashing, wording.Name(s.Tenant), delayed)
}

// quotaRates gives the rates of the row "quota", how to get them, and their limits. It is empty without a surge.
func (v surge) quotaRates() string {
	s := v.result()
	if s == nil || v.best.Choice == plan.Quota && v.isOnPlan() { // The plan itself has said all of that.
		return ""
	}
	list := []string{quotas(v).rates(s.Quotas)}
	if held := s.Quotas.HeldBack(); held != nil {
		list = append(list, fmt.Sprintf("Even without a surge, that holds back %s.", reports.TenantNames(held)))
	}
	if loose := s.Quotas.Uncontained(); loose != nil {
		list = append(list, fmt.Sprintf("At another time, a surge of %s can still overload a consumer.", reports.TenantNames(loose)))
	}
	return words.Paragraph(append(list, v.savingQuotas(), quotaLimits)...)
}

// savingQuotas points to the choice quota, which keeps the topic and the group that it is given.
func (v surge) savingQuotas() string {
	s, today := v.result(), v.Find(plan.Today)
	hashesToday := v.Today != nil && today.Remedy() == ""
	switch {
	case v.Generated != nil && v.Generated.Tenants.Count > 0:
		return "These rates fit only the generated keys, so plan the quotas once the real keys are known."
	case words.HasRemainder(v.Findings):
		return "These rates leave out the unlisted keys, so plan the quotas from a full list."
	case hashesToday && s.Partitions == today.Partitions && s.Consumers == today.Consumers && s.Threads == today.Threads:
		return cmp.Or(v.hint("To save these rates, plan with --choice quota."), "A plan with only quotas saves these rates.")
	}
	return fmt.Sprintf("These rates fit only key hashing on %s. Once the topic has that, a plan with only quotas saves them.", v.topic())
}

// add writes the first lines, the figure and the table of the comparison.
func (v surge) add(d *document.Document) {
	c := v.compare()
	c.AddTable()
	d.Summary = words.NonEmpty([]string{v.premise(), words.Paragraph(c.Summary...), v.quotaRates()})
	d.Charts = charts(v).named(reports.Tenants)
	c.Tables[0].Title = reports.SurgeScope(v.scope(""), v.result()).String()
	d.Tables = c.Tables[:1] // Nobody switches during the surge, so the cost of that is left out.
	d.Explain("A quota holds a tenant's excess back at the producers. Dedicated consumers read a topic of that " +
		"tenant's own. Per-tenant partitions are taken from this topic, and can be too few even before the surge.")
	d.Legend = c.Legend
	d.Notes = append(d.Notes, c.Notes...)
	d.Caveats = c.Caveats
	if v.limit() != metrics.UtilisationLimit {
		d.Note("The comparison has the target of keyspread simulate, and not that of the plan.")
	}
}
