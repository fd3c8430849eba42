package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// Protections returns the chart [Tenants]. For each option, it shows how many other tenants are delayed by the noisy tenant,
// which is the one that causes the overload, and what the option costs. There must be at least one option, and the first is the
// baseline without a protection.
//
// The argument noisy is the name of that tenant as it would appear in a sentence. The premise is a sentence for the subtitle
// that says what the tenant sends. [Charts.NoisyPremise] returns both.
func (c *Charts) Protections(noisy, premise string, options ...Option) *document.Chart {
	chart := c.tenantsChart(protectionsTitle(noisy, options), premise, options)
	addNotes(chart, c.capacityNote(options[0]))
	return chart
}

func (c *Charts) tenantsChart(title, premise string, options []Option) *document.Chart {
	chart := c.newChart(Tenants, title, premise, c.peak(), c.topic(options...), c.capacity(options...), simulated)
	chart.Limit = c.target()
	chart.Table = new(document.BarTable)
	for _, o := range options {
		row := document.BarRow{Name: o.Name, Stated: o.Chosen}
		if !sameTopic(options) {
			row.Remark = o.topic()
		}
		chart.Table.Rows = append(chart.Table.Rows, row)
	}
	table, delay := optionTable{chart.Table, options}, delayColumn(true)
	if c.Tenants > 2 { // The label is in the plural.
		delay.Label = fmt.Sprintf("of the %s others", units.FormatCount(int64(c.Tenants-1)))
	}
	table.add(delay, func(o Option) document.BarCell { return delayCell(o, true) })
	table.add(c.busiestColumn(), c.busiestCell)
	table.add(document.BarColumn{Title: "Cost", TextOnly: true}, func(o Option) document.BarCell {
		return document.BarCell{Value: math.NaN(), Text: c.costOf(o, options[0])}
	})
	addNotes(chart, c.doubts(options)...)
	addNotes(chart, c.waitingNote(options), "A tenant is delayed if any of its records queue behind an overloaded consumer, or exceed a quota.")
	return chart
}

// costOf lists all that an option takes, beyond the topic and the group of the baseline.
func (c *Charts) costOf(o, baseline Option) string {
	costs := slices.Clone(o.Costs)
	if more := o.Partitions - baseline.Partitions; more > 0 {
		costs = append(costs, units.Plural(more, "more partition"))
	}
	if more := o.Consumers - baseline.Consumers; more > 0 {
		costs = append(costs, units.Plural(more, "more consumer"))
	}
	if o.Threads > baseline.Threads {
		costs = append(costs, fmt.Sprintf("%d threads in each consumer", o.Threads))
	}
	if o.Utilisation > 1 && o.delayed(true) == 0 {
		costs = append(costs, "the noisy tenant stays overloaded")
	}
	if o.AnyKey {
		costs = append(costs, fmt.Sprintf("any %s can lose its order", Entity(c.OrderedBy)))
	} else if o.OrderingLoss > 0 {
		costs = append(costs, fmt.Sprintf("%s of the records lose their order", units.FormatPercent(o.OrderingLoss)))
	}
	if o.Churn > 0 {
		costs = append(costs, fmt.Sprintf("%s of the records move", units.FormatPercent(o.Churn)))
	}
	return cmp.Or(strings.Join(costs, "; "), "none")
}

func protectionsTitle(noisy string, options []Option) string {
	delayed := options[0].delayed(true)
	if !(delayed > 0) {
		return firstThatFits(
			fmt.Sprintf("With %s, %s delays no other tenant", options[0].Noun, noisy), "The noisy tenant delays no other tenant")
	}
	others := Others(delayed, true)
	best := slices.MinFunc(options, func(a, b Option) int { return cmp.Compare(a.delayed(true), b.delayed(true)) })
	protecting := where(options, func(o Option) bool { return o.delayed(true) == 0 })
	plain := fmt.Sprintf("The noisy tenant delays %s", others)
	switch {
	case len(protecting) > 0:
		return firstThatFits(
			fmt.Sprintf("The noisy tenant delays %s, but none with %s", others, nounsOf(protecting, "or")),
			fmt.Sprintf("The noisy tenant delays %s, and %d of these options protect them all", others, len(protecting)))
	case options[0].Even > 1: // No protection helps, so one tenant is not the whole cause.
		return fmt.Sprintf("The group is too small for this rate, which delays %s", others)
	case best.delayed(true) < delayed:
		return firstThatFits(
			fmt.Sprintf("The noisy tenant delays %s, and still %.0f with %s", others, best.delayed(true), best.Noun), plain)
	case len(options) > 1:
		return fmt.Sprintf("The noisy tenant delays %s, and no option delays fewer", others)
	}
	return plain
}

// NoisyPremise returns the first two arguments of [Charts.Protections] for a row: the name of its noisy tenant, and a sentence
// such as "40 tenants; the noisy one is org7, with 30% of the peak rate."
func (c *Charts) NoisyPremise(r *Row) (name, premise string) {
	tenants := units.Plural(c.Tenants, "tenant")
	if r.NoisyTenants == nil {
		return "the largest tenant", tenants + "."
	}
	name = noisyName(r)
	i := slices.IndexFunc(c.LargestTenants, func(k bench.KeyPeak) bool { return k.Key.Equal(r.NoisyTenants[0]) })
	switch {
	case len(r.NoisyTenants) > 1:
		return "the noisy tenant", fmt.Sprintf("%s, of which %d are noisy.", tenants, len(r.NoisyTenants))
	case i < 0:
		return name, fmt.Sprintf("%s; the noisy one is %s.", tenants, name)
	}
	return name, fmt.Sprintf("%s; the noisy one is %s, with %s of the peak rate.", tenants, name,
		units.FormatPercent(c.LargestTenants[i].Share))
}

// Surge returns the chart [Tenants] for a stress test, in which one tenant sends a multiple of its peak rate; see [plan.Surge].
// Set newTopic if the topic does not exist yet, so that the chart does not count moved keys as a cost. The result is nil if the
// simulations in s do not say which tenants are delayed.
func (c *Charts) Surge(s *plan.Surge, newTopic bool) *document.Chart {
	comparison := NewComparison(s.Results...)
	if !comparison.WithTenants() {
		return nil
	}
	comparison.NewTopic = newTopic
	surging := *c
	surging.Tenants = s.Tenants
	surging.PeakRate = units.Rate{} // The premise has the rate that matters.

	tenants, name := units.Plural(s.Tenants, "tenant"), wording.Subject(s.Tenant)
	rate := strings.TrimSpace(units.Rate{PerSecond: units.Round(s.Rate, 2), Bytes: c.ThreadRate.Bytes}.InWords() + " " + c.When)
	options := comparison.Options(comparison.Results...)
	if s.Factor == 1 { // The tenant overloads a consumer as it is.
		return surging.Protections(name, fmt.Sprintf("%s, of which %s sends %s.", tenants, name, rate), options...)
	}
	options[0].Name = "Key hashing, without a protection" // The load is not today's.
	premise := fmt.Sprintf("%s, of which %s surges to %s%s, and the others stay as they are.", tenants, name, rate, c.assumed(finding.PeakRate))
	chart := surging.tenantsChart(surgeTitle(s.Factor, options[0]), premise, options)
	addNotes(chart, "This surge is only a test. Each protection is sized for the traffic before it.")
	if s.OverloadFactor > 0 {
		addNotes(chart, fmt.Sprintf("Without a protection, a consumer is overloaded beyond %s times the tenant's peak.",
			units.FormatNumber(units.RoundDown(s.OverloadFactor, 2))))
	}
	return chart
}

func surgeTitle(factor float64, unprotected Option) string {
	if delayed := unprotected.delayed(true); delayed > 0 {
		return fmt.Sprintf("At %s times its peak, the noisy tenant would delay %s", units.FormatNumber(factor), Others(delayed, true))
	}
	return fmt.Sprintf("Even at %s times its peak, the noisy tenant would delay no other tenant", units.FormatNumber(factor))
}
