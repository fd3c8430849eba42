package plancmd

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// This file shows the surge of a tenant. Package comparison judges the protections, as it does for simulate.

// surge returns nil unless the review has simulated one.
func (v planView) surge() *plan.Surge {
	if v.tenants() == nil {
		return nil
	}
	return v.tenants().Surge
}

// surgesOnPlan reports whether the surge was simulated on the recommendation itself.
func (v planView) surgesOnPlan() bool {
	return v.best.Feasible && v.best.Remedy() == ""
}

// compareSurge returns the comparison with its first lines, in a document of its own, and the title for its figure.
func (v planView) compareSurge() (_ comparison.View, title string) {
	s := v.surge()
	c := comparison.OfSurge(new(document.Document), s)
	c.InBytes = v.Demand.By == placement.Bytes
	c.NewTopic = v.Today == nil
	c.Subtitle = fmt.Sprintf("Simulated for %s, while %s sends %s. Each protection is sized for the traffic before the surge.",
		units.FormatSeconds(s.Results[0].DurationSeconds), words.Name(s.Tenant), v.rate(units.Round(s.Rate, 2)))
	title = c.AddAnswer()
	return c, title
}

// surgePremise says which tenant surges, on which topic, and how far.
func (v planView) surgePremise() string {
	s := v.surge()
	name, topic := words.Name(s.Tenant), "On "+v.surgedTopic()
	if !v.surgesOnPlan() {
		topic = "With key hashing on " + v.surgedTopic()
	}
	var room string
	switch {
	case s.OverloadFactor == 0:
		room = "a consumer is overloaded even without a surge, and the noisy tenant is " + name
	case roundDown(s.OverloadFactor) == 1:
		room = "almost any growth of " + name + " overloads a consumer"
	default:
		room = fmt.Sprintf("%s overloads a consumer beyond %s times its peak", name, units.FormatNumber(roundDown(s.OverloadFactor)))
	}
	if s.Factor == 1 {
		return fmt.Sprintf("%s, %s. Take that tenant's peak as a lasting surge.", topic, room)
	}
	return fmt.Sprintf("%s, %s. Suppose a lasting surge to %s times its peak.", topic, room, units.FormatNumber(s.Factor))
}

func (v planView) surgedTopic() string {
	s := v.surge()
	return v.countName(s.Partitions) + " and " + steps.GroupOf(&plan.Proposal{Consumers: s.Consumers, Threads: s.Threads})
}

// surgeAnswer returns the premise and the first lines of the comparison. It is empty without a surge.
func (v planView) surgeAnswer() string {
	if v.surge() == nil {
		return ""
	}
	c, _ := v.compareSurge()
	return v.surgePremise() + " " + words.Join(" ", c.Summary...)
}

// surgeSummary is like surgeAnswer in one sentence, which leaves the protections to the section.
func (v planView) surgeSummary() string {
	s := v.surge()
	if s == nil || s.Results[0].DelayedTenants == nil {
		return ""
	}
	hashing := "Without a protection"
	if !v.surgesOnPlan() {
		hashing = "With key hashing alone"
	}
	delayed := layout.Delayed(float64(*s.Results[0].DelayedTenants), true)
	return fmt.Sprintf("%s, a surge of %s would delay %s.", hashing, words.Name(s.Tenant), delayed)
}

// quotaRates gives the rates of the row "quota", how to get them, and their limits. It is empty without a surge.
func (v planView) quotaRates() string {
	s := v.surge()
	if s == nil || v.best.Choice == plan.Quota && v.surgesOnPlan() { // The plan itself has said all of that.
		return ""
	}
	rates := "The quotas have " + v.ratesOf(s.Quotas) + "."
	if s.Quotas.HeldBack() != nil {
		rates += " Even without a surge, that holds back " + words.Tenants(s.Quotas.HeldBack()) + "."
	}
	if s.Quotas.Uncontained() != nil {
		rates += " At another time, a surge of " + words.Tenants(s.Quotas.Uncontained()) + " can still overload a consumer."
	}
	return words.Join(" ", rates, v.savingQuotas(), "Quotas "+quotaLimits+".")
}

// savingQuotas points to the choice quota, which keeps the topic and the group that it is given.
func (v planView) savingQuotas() string {
	s, today := v.surge(), v.Find(plan.Today)
	hashesToday := v.Today != nil && today.Remedy() == ""
	switch {
	case v.Generated != nil && v.Generated.Tenants.Count > 0:
		return "These rates fit only the invented keys, so plan the quotas once the real keys are known."
	case words.HasRemainder(v.Findings):
		return "These rates leave out the unlisted keys, so plan the quotas from a full list."
	case hashesToday && s.Partitions == today.Partitions && s.Consumers == today.Consumers && s.Threads == today.Threads:
		return "To save these rates, plan with " + cmp.Or(v.hint("--choice quota"), "the choice quota") + "."
	}
	return fmt.Sprintf("These rates fit only key hashing on %s. Once the topic has that, the choice quota saves them.", v.surgedTopic())
}

// addSurge writes the first lines, the figure and the table of the comparison.
func (v planView) addSurge(d *document.Document) {
	c, _ := v.compareSurge()
	c.AddTable()
	d.Summary = words.NonEmpty([]string{v.surgePremise(), words.Join(" ", c.Summary...), v.quotaRates()})
	d.AddChart(v.ofTopic(v.tenantChart()))
	c.Tables[0].Title = ""  // The figure right above names the group.
	d.Tables = c.Tables[:1] // Nobody switches during the surge, so the cost of that is left out.
	d.Explain("A quota holds a tenant's excess back at the producers. Dedicated consumers read a topic of that " +
		"tenant's own. Per-tenant partitions are taken from this topic, and can be too few even before the surge.")
	d.Basis = c.Legend
	if v.limit() != metrics.UtilisationLimit {
		d.Note("The comparison has the limit of keyspread simulate, and not that of the plan.")
	}
}

// tenantChart is nil without a surge.
func (v planView) tenantChart() *document.Chart {
	if v.surge() == nil {
		return nil
	}
	c, title := v.compareSurge()
	chart := c.Figure(title)
	chart.Name = "tenants"
	return chart
}
