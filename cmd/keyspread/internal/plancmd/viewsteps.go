package plancmd

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/document"
)

// springGroup divides the group into instances, as the steps do at length. It is empty unless the user has named Spring.
func (v planView) springGroup() string {
	p := startingPlan(v.best)
	switch {
	case !v.Site.Spring || !p.Feasible || p.Remedy() == plan.ShareGroup:
		return ""
	case p.Threads > 1:
		return steps.SpringThreads
	}
	instances, each, rest := steps.SplitGroup(p.Consumers)
	text := fmt.Sprintf("In Spring, consumers are instances times concurrency, such as %d times %d", instances, each)
	if rest > 0 {
		text += fmt.Sprint(", and one instance with ", rest)
	}
	if each > 1 {
		text += fmt.Sprintf(" (a restart then stops %d)", each)
	}
	return text + "."
}

// batches names the alternative to very many handlers. It is usually empty.
func (v planView) batches() string {
	// Each handler tends to hold a connection, and this is twice what Postgres allows by default. A lower number would
	// suggest rewriting a handler for a group that is easy to run.
	const many = 200
	handlers := v.best.Consumers * v.best.Threads
	if !v.best.Feasible || handlers < many {
		return ""
	}
	return fmt.Sprintf("The plan runs %s at once; processing records in batches may need far fewer.",
		units.Plural(handlers, "handler"))
}

// fleetLimit says how many producers an overflow plan allows. Each sends one record per decay time to a hot key's own
// partition, to see its offset. The result is empty for other plans, and if the size of records is unknown.
func (v planView) fleetLimit() string {
	if v.Plan == nil || v.Overflow == nil || v.Overflow.ByBytes && v.Demand.RecordBytes == 0 {
		return ""
	}
	records := v.Overflow.PartitionRate * v.Overflow.DecaySeconds
	if v.Overflow.ByBytes {
		records /= v.Demand.RecordBytes
	}
	return fmt.Sprintf("Overflow works for up to about %s.",
		units.Plural(int64(max(1, units.Round(records, 2))), "producer"))
}

// floodLimit says from which rate the overflow router of a plan spreads an overload. The result is empty for other plans.
func (v planView) floodLimit(p *plan.Proposal) string {
	if p.Remedy() != plan.Overflow || p.Consumers == 0 { // A remedy without a size has no group.
		return ""
	}
	// The router levels the partitions, and not the consumers. So of 8 consumers on 12 partitions, those with 2 are
	// overloaded when the topic has the rate of 6 consumers.
	most := (p.Partitions + p.Consumers - 1) / p.Consumers
	threads := max(1, p.Threads)
	limit := v.rate(float64(p.Partitions*threads) / float64(most) * v.Demand.ConsumerRate)
	if threads > most { // On each partition, one thread processes all records of a key.
		limit += " in all, or " + v.rate(float64(p.Partitions)*v.Demand.ConsumerRate) + " of one key"
	}
	overloaded := "every consumer"
	if p.Partitions%min(p.Consumers, p.Partitions) != 0 {
		overloaded += " that has " + units.Plural(most, "partition")
	}
	return fmt.Sprintf("Above %s, overflow overloads %s, whereas a hashed key overloads only its own. "+
		"A quota at the producers, or isolation%s, contains such a flood.", limit, overloaded, v.hint(" (--choice isolated)"))
}

// procedure returns the steps of the best plan, or those to a new topic. It has none for any other refusal.
func (v planView) procedure() document.Procedure {
	switch {
	case v.moves():
		return v.changeTo(v.Binding.Plan).NewTopicProcedure()
	case !v.best.Feasible:
		return document.Procedure{Steps: v.planAgain()}
	case v.NeedsNames:
		return v.changeTo(v.best).UntilNamesAreKnown()
	}
	procedure := v.changeTo(v.best).Procedure()
	procedure.Steps = append(procedure.Steps, v.planAgain()...)
	return procedure
}

// hasSteps reports whether there is anything to carry out.
func (v planView) hasSteps() bool {
	return v.moves() || v.NeedsNames || v.best.Feasible && !v.changeTo(v.best).IsEmpty()
}

func (v planView) changeTo(p *plan.Proposal) steps.Change {
	c := steps.Change{Site: v.Site, Client: v.Hashing.Client, Today: v.Demand, To: startingPlan(p), LiveGroups: v.Groups}
	c.Drain = v.Drain
	c.Later = v.laterGroup(p)
	c.Consumer = cmp.Or(v.Demand.Consumer(), clientlib.Of(c.Client))
	c.Findings = v.Findings
	c.OverflowLimits = words.Join(" ", v.fleetLimit(), v.floodLimit(c.To))
	if v.LostOrder != "" {
		c.LostOrder = comparison.Entity(v.LostOrder)
	}
	c.ForReview = v.forReview
	v.forReview = true // The first lines have already named the flags.
	c.Instead = v.insteadOfGrowth()
	if p.Choice == plan.Salted {
		c.Salts = v.Salts
	}
	if v.Today != nil {
		c.Today.Consumers = v.Today.Consumers
		c.Overloaded = v.Today.Utilisation > 1
	}
	return c
}

// moves reports whether the only plan is a new topic, because today's cannot grow.
func (v planView) moves() bool {
	return !v.best.Feasible && v.Binding != nil && v.Binding.Limit == plan.KeysLimit
}

// startingPlan returns a plan with the group and the figures for today's rate.
func startingPlan(p *plan.Proposal) *plan.Proposal {
	first := *p
	first.Consumers = cmp.Or(p.ConsumersToday, p.Consumers)
	first.Threads = cmp.Or(p.ThreadsToday, p.Threads)
	if h := p.Headroom; h != nil && h.TodayRate > 0 {
		first.Utilisation = h.TodayUtilisation
		first.UtilisationOneDown = h.TodayUtilisationOneDown
		first.CarriedRate = h.TodayCarriedRate
		first.Headroom = &plan.Headroom{Rate: h.TodayRate}
		first.WriteUtilisation = &h.TodayWriteUtilisation
	}
	return &first
}

// laterGroup says when the group of startingPlan must grow. It is empty if the plan has only one size.
func (v planView) laterGroup(p *plan.Proposal) string {
	if p.ConsumersToday == 0 {
		return ""
	}
	return fmt.Sprintf("When the rate reaches %s, enlarge the group. The horizon needs %s.",
		v.rate(units.Round(p.Headroom.TodayRate, 3)), steps.GroupOf(p))
}
