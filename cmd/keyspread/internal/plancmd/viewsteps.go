package plancmd

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/document"
)

// A rollout connects a plan with package steps.
type rollout struct{ planView }

// remarks are for whoever builds the consumers and the producers. There are usually none.
func (r rollout) remarks() []string {
	return words.NonEmpty([]string{r.fleetLimit(), r.springGroup(), r.batches()})
}

// springGroup divides the group into instances, as the steps do at length. It is empty unless the user has named Spring.
func (r rollout) springGroup() string {
	p := r.best.AtStart()
	switch {
	case !r.Site.Spring || !p.Feasible || p.Remedy() == plan.ShareGroup:
		return ""
	case p.Threads > 1: // This is also for a team that has taken its concurrency for such threads.
		return steps.SpringThreads
	}
	instances, each, rest := steps.SplitGroup(p.Consumers)
	list := []string{fmt.Sprintf("In Spring, run for example %s with a concurrency of %d.", units.Plural(instances, "instance"), each)}
	if rest > 0 {
		list = append(list, fmt.Sprintf("Add one more instance with a concurrency of %d.", rest))
	}
	if each > 1 {
		list = append(list, fmt.Sprintf("Restarting an instance then stops %d consumers at once.", each))
	}
	return words.Paragraph(list...)
}

// batches names the alternative to very many handlers. It is usually empty.
func (r rollout) batches() string {
	// Each handler tends to hold a connection, and this is twice what Postgres allows by default. A lower number would
	// suggest rewriting a handler for a group that is easy to run.
	const many = 200
	handlers := r.best.Consumers * r.best.Threads
	if !r.best.Feasible || handlers < many {
		return ""
	}
	return fmt.Sprintf("The plan processes %s at once, which may be too many for a database. Processing batches may need far fewer.",
		units.Plural(handlers, "record"))
}

// fleetLimit says how many producers an overflow plan allows. Each sends one record per decay time to a hot key's own
// partition, to see its offset. The result is empty for other plans, and if the size of records is unknown.
func (r rollout) fleetLimit() string {
	if r.Plan == nil || r.Overflow == nil || r.Overflow.ByBytes && r.Demand.RecordBytes == 0 {
		return ""
	}
	records := r.Overflow.PartitionRate * r.Overflow.DecaySeconds
	if r.Overflow.ByBytes {
		records /= r.Demand.RecordBytes
	}
	return fmt.Sprintf("The overflow partitioner works for up to about %s.",
		units.Plural(int64(max(1, units.Round(records, 2))), "producer"))
}

// floodLimit says from which rate the overflow router of a plan spreads an overload. The result is empty for other plans.
func (r rollout) floodLimit(p *plan.Proposal) string {
	if p.Remedy() != plan.Overflow || p.Consumers == 0 { // A remedy without a size has no group.
		return ""
	}
	// The router levels the partitions, and not the consumers. So of 8 consumers on 12 partitions, those with 2 are
	// overloaded when the topic has the rate of 6 consumers.
	most := (p.Partitions + p.Consumers - 1) / p.Consumers
	threads := max(1, p.Threads)
	limit := r.rate(float64(p.Partitions*threads) / float64(most) * r.Demand.ConsumerRate)
	list := []string{fmt.Sprintf("Above %s, overflow overloads every consumer, whereas a hashed key overloads only its own.", limit)}
	if p.Partitions%min(p.Consumers, p.Partitions) != 0 {
		list[0] = fmt.Sprintf("Above %s, overflow overloads every consumer that has %s, whereas a hashed key overloads only its own.",
			limit, units.Plural(most, "partition"))
	}
	if threads > most { // On each partition, one thread processes all records of a key.
		list = append(list, fmt.Sprintf("The same happens if one key sends over %s.", r.rate(float64(p.Partitions)*r.Demand.ConsumerRate)))
	}
	return words.Paragraph(append(list, "A quota at the producers, or isolation, contains such a flood.")...)
}

// procedure returns the steps of the best plan, or those to a new topic. It has none for any other refusal.
func (r rollout) procedure() document.Procedure {
	switch {
	case r.moves():
		return r.to(r.Binding.Plan).NewTopicProcedure()
	case !r.best.Feasible:
		return document.Procedure{Steps: r.planAgain()}
	case r.NeedsNames:
		return r.to(r.best).UntilNamesAreKnown()
	}
	procedure := r.to(r.best).Procedure()
	procedure.Steps = append(procedure.Steps, r.planAgain()...)
	return procedure
}

// hasSteps reports whether there is anything to carry out.
func (r rollout) hasSteps() bool {
	return r.moves() || r.NeedsNames || r.best.Feasible && !r.to(r.best).IsEmpty()
}

func (r rollout) to(p *plan.Proposal) steps.Change {
	c := steps.Change{Site: r.Site, Client: r.Hashing.Client, Today: r.Demand, To: p.AtStart(), LiveGroups: r.Groups}
	c.Drain, c.Group = r.Drain, r.Demand.Group
	for _, g := range r.ConsumerGroups {
		if g.Plan != nil && g.Plan != r.best && p.Partitions == g.Plan.Partitions {
			c.Others = append(c.Others, rollout{r.ofGroup(g)}.to(g.Plan))
		}
	}
	c.Later = schedule(r).step(p)
	c.Consumer = cmp.Or(r.Demand.Consumer(), clientlib.Of(c.Client))
	c.Findings = r.Findings
	c.OverflowLimits = words.Paragraph(r.fleetLimit(), r.floodLimit(c.To))
	if r.LostOrder != "" {
		c.LostOrder = comparison.Entity(r.LostOrder)
	}
	c.ForReview = r.forReview
	r.forReview = true // The first lines have already named the flags.
	c.Instead = several(r).alternative(alternatives(r).insteadOfGrowth())
	if p.Choice == plan.Salted {
		c.Salts = r.Salts
	}
	if r.Today != nil {
		c.Today.Consumers = r.Today.Consumers
		c.Overloaded = r.Today.Utilisation > 1
	}
	return c
}

// planAgain is the step that leads to the withheld partitions, or to other settings of the clients. It is usually nil.
func (r rollout) planAgain() []document.Step {
	if refusal(r).clientsTooSlow() {
		text := "Set linger.ms=0 in the producers, and simulate that with the delay of your network:"
		return []document.Step{{Action: "plan-again", Text: text, Command: r.Site.QuickerClients}}
	}
	f, _ := finding.Find(r.Findings, finding.SharedLimit)
	if f.Partitions == 0 {
		return nil
	}
	text := "If the consumers are simply too few, plan with their throughput:"
	if r.Site.HasProperties {
		text = "If the consumers are simply too few, plan with their throughput, and add your -X properties:"
	}
	return []document.Step{{Action: "plan-again", Text: words.Paragraph(words.SharedLimitCheck(f), text), Command: r.Site.Stated}}
}
