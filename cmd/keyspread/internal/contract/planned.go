package contract

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

// Planned holds the fields of the [Contract] in a plan file. The limit of its utilisation rule is the plan itself.
type Planned struct {
	Topic           string            `json:"topic"`
	Client          string            `json:"client"`
	Partitions      int               `json:"partitions"`
	KeyEncoding     string            `json:"keyEncoding"`
	MinDistinctKeys int               `json:"minDistinctKeys,omitempty"`
	Acknowledged    []Acknowledgement `json:"acknowledged,omitempty"`
}

// ForPlan returns the contract for the best plan of a, which must be feasible. Nil traffic has very many keys.
func ForPlan(name string, today partition.Topic, t *traffic.Traffic, a *plan.Advice) *Planned {
	best := a.Plans[0]
	n := best.Partitions
	// The limit is there to catch a change to a key with few values, such as a country. With 10 keys per partition,
	// hashing leaves a given partition empty with a probability of about e^-10.
	const keysPerPartition = 10
	c := &Planned{
		Topic: name, Client: today.Client.Name, Partitions: n, KeyEncoding: today.Encoding.String(),
		MinDistinctKeys: keysPerPartition * n,
	}
	if t != nil {
		// Unless today's input has twice that many keys, a smaller sample of the same traffic could fail the contract.
		const ample = 2 * keysPerPartition
		if s := newSample(t.Keys, today.Client.ForEncoding(today.Encoding), placement.Records); s.keys < ample*n {
			c.MinDistinctKeys = min(n, s.keys)
		}
	} else if today.Client.IgnoresKey() {
		c.MinDistinctKeys = 0
	}
	if best.Remedy() == plan.NoKey {
		c.MinDistinctKeys = 0
	}
	change := partition.Change{From: today, To: today.Resized(n)}
	if today.Partitions > 0 && !change.CleanSplit() { // This happens with a count that the user has chosen, and with consistent hashing.
		c.Acknowledged = []Acknowledgement{{
			From: strconv.Itoa(today.Partitions), To: strconv.Itoa(n), ByPlan: true,
			Because: "the plan moves " + units.FormatPercent(*best.KeysMovedShare) + " of the keys",
		}}
	}
	return c
}

// utilisation applies a plan to the sample.
func (k *checker) utilisation() *RuleResult {
	if k.advice == nil {
		return nil
	}
	r := k.result(RuleUtilisation, Share)
	a := *k.advice
	a.Routing = k.routing(k.checked.Partitions)
	if saved := k.advice.Routing; k.Routing == nil { // Quotas alone are no routing.
		a.Routing.Tenants, a.Routing.Others, a.Routing.QuotaBy = saved.Tenants, saved.Others, saved.QuotaBy
	}
	load, err := a.Apply(k.traffic, k.checked)
	if invalid, ok := errors.AsType[*finding.FieldError](err); ok { // Its field is not one of the contract.
		err = errors.New(invalid.Problem)
		if invalid.Field == "Traffic.Tenants" {
			err = fmt.Errorf("%w; name their field with --tenant", err)
		}
	}
	if err != nil {
		r.Message = fmt.Sprintf("The load of the busiest consumer cannot be calculated: %v.", err)
		return r
	}
	k.warn(load.Findings...)
	k.window = load.Window
	subject := "The busiest consumer"
	if load.OneKey {
		subject = "The one thread that the largest key can use"
	}
	best, sample := a.Plans[0], "The sample is"
	if best.Containment != nil {
		subject = "Without the keys that the plan leaves overloaded, the busiest consumer"
		sample = "The other keys are"
	}
	judged := load.Utilisation
	if load.Wait != nil {
		subject, judged = "On average, the busiest consumer", load.Wait.MeanUtilisation
	}
	limit := units.Round(load.Limit, 15) // The limit is a quotient, whose last digit is floating-point error.
	r = k.limitResult(RuleUtilisation, Share, subject, &judged, limit)
	if finding.Blocked(load.Findings) {
		return r
	}
	rate := func(x float64) string {
		return units.Rate{PerSecond: x, Bytes: a.Demand.By == placement.Bytes}.InWords()
	}
	switch {
	case load.Wait != nil:
		r.Message += fmt.Sprintf(" Bursts wait, with a p99 latency of %s for a target of %s. The peak is %s of capacity.",
			units.FormatSeconds(load.Wait.P99Seconds), units.FormatSeconds(a.Demand.LatencyP99Seconds),
			units.FormatUtilisation(load.Utilisation, limit))
	case best.LetsBurstsWait() && !load.Fits && !r.Passed:
		r.Message += " The plan lets bursts wait, but this input does not show that the backlog drains."
	case load.Fits && !r.Passed:
		r.Message += " Sampling error can explain the excess."
	case !load.Fits && r.Passed && load.Outgrown == nil:
		r.Message += fmt.Sprintf(" But a partition receives %s, and the plan allows it %s.",
			rate(load.HottestRate), rate(load.PartitionLimit))
	}
	r.Passed = load.Fits
	r.mentionTenants(load.Outgrown, "has outgrown its quota of", rate)
	r.mentionTenants(load.HeldBack, "is held back as planned, to", rate)
	r.mentionTenants(load.Uncontained, "can overload a consumer within its quota of", rate)
	if k.scan != nil || best.ConsumersToday > 0 { // The group that runs may be another.
		group := units.Plural(best.Consumers, "consumer")
		if best.Threads > 1 {
			group += fmt.Sprintf(" with %d threads each", best.Threads)
		}
		r.Message += fmt.Sprintf(" This assumes the plan's %s.", group)
	}
	if best.ConsumersToday > 0 && best.Headroom != nil {
		r.Message += fmt.Sprintf(" The %d to start with are enough only up to %s.", best.ConsumersToday,
			rate(units.Round(best.Headroom.TodayRate, 3)))
	}
	if load.Window > 0 && load.HeldBack == nil && !load.HasSurge() { // The window is the worst one without quotas.
		r.Message += fmt.Sprintf(" That is %s.", describeWindow(load.Start, load.Window.Seconds()))
	}
	if load.Scaled {
		r.Message += fmt.Sprintf(" %s scaled to a peak of %s.", sample, rate(load.Rate))
	}
	if !k.missalted.IsZero() {
		r.mention(" Key ", k.missalted)
		r.Message += " has suffixes, but not the plan's salts in turn. Append those that the plan has under chosenSalts."
	} else if !r.Passed && load.HasSurge() {
		r.Message += fmt.Sprintf(" Check that every producer enforces the quotas. If the rise is to last, plan with --base %s from "+
			"a normal period, because a surge would lower the other quotas.", words.ShellQuote(k.Name))
	} else if !r.Passed {
		r.Message += fmt.Sprintf(" Plan again with this traffic and --base %s.", words.ShellQuote(k.Name))
		if k.scan != nil && k.scan.Since.IsZero() {
			r.Message += " If the load is from before the plan, leave those records out with --since."
		}
	}
	return r
}

// mentionTenants names the largest of some tenants that are above their quotas.
func (r *RuleResult) mentionTenants(tenants []metrics.TenantQuota, verb string, rate func(float64) string) {
	const most = 3 // Each takes about a line.
	for _, t := range tenants[:min(most, len(tenants))] {
		r.mention(" Tenant ", t.Tenant)
		r.Message += fmt.Sprintf(" sends %s, and %s %s.", rate(t.Peak), verb, rate(t.Rate))
	}
	if more := len(tenants) - most; more > 0 {
		r.Message += fmt.Sprintf(" The same goes for %s.", units.Plural(more, "more tenant"))
	}
}

func describeWindow(start time.Time, seconds float64) string {
	if seconds == 0 { // Generated traffic has no dates.
		return "in its busiest window"
	}
	return fmt.Sprintf("in the %s from %s", units.FormatSeconds(seconds), start.Format(time.RFC3339))
}
