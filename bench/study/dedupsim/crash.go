package dedupsim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// CrashSchema identifies the JSON format of a [CrashResult].
const CrashSchema = "keyspread/dedup-crash/v1"

// CrashParameters configures [CrashMatrix]. Times are in ticks. Start from [DefaultCrash].
type CrashParameters struct {
	TTL   int64 `json:"ttlTicks"`   // lifetime of a completion in the hot tier
	Lease int64 `json:"leaseTicks"` // lifetime of an unfinished claim
	// Redeliveries lists the schedules to test. Each holds the ticks at which an unacknowledged
	// message is redelivered.
	Redeliveries [][]int64 `json:"redeliveriesTicks"`
}

// A CrashResult shows the outcomes for a message whose first consumer crashes.
type CrashResult struct {
	Schema     string          `json:"schema"`
	Basis      string          `json:"basis"`
	Parameters CrashParameters `json:"parameters"`
	Policies   []CrashPolicy   `json:"policies"`
	// LongLease holds the runs of the "defer" policy (wait while the key is claimed) with a lease
	// that outlasts all deliveries. It shows the cost of using the TTL as the lease.
	LongLease CrashPolicy   `json:"longLease"`
	Choices   []StoreChoice `json:"choices"`
	Warnings  []string      `json:"warnings"`
	Advice    []string      `json:"advice"`
}

// A CrashPolicy holds all runs of one delivery-handling policy.
type CrashPolicy struct {
	Name      string     `json:"name"` // script, defer, transaction, downstream-key
	Rule      string     `json:"rule"`
	Runs      int        `json:"runs"`
	Once      int        `json:"once"`
	Lost      int        `json:"lost"`
	Duplicate int        `json:"duplicate"`
	Stuck     int        `json:"stuck"`
	Cells     []CrashRun `json:"cells"`
}

// A CrashRun is one combination of crash point, redelivery schedule and hot tier loss.
type CrashRun struct {
	CrashAt      string  `json:"crashAt"` // before-claim, after-claim, after-effect, after-mark
	Redeliveries []int64 `json:"redeliveriesTicks"`
	HotLost      bool    `json:"hotLost"` // the hot tier is flushed before the first redelivery
	// Verdict is once, duplicate, lost (acknowledged but not applied) or stuck (never
	// acknowledged).
	Verdict   string   `json:"verdict"`
	Applied   int      `json:"applied"`
	AppliedAt []int64  `json:"appliedAtTicks"`
	AckedAt   *int64   `json:"ackedAtTick"` // nil if never acknowledged
	Log       []string `json:"story"`       // one sentence per delivery
}

// A StoreChoice describes the trade-offs of one kind of dedup store.
type StoreChoice struct {
	Store string `json:"store"` // in memory, redis, relational
	// Survives lists how the store handles each kind of failure.
	Survives []Survival `json:"survives"`
	Latency  string     `json:"latency"`
	Expiry   string     `json:"expiry"`
	UseWhen  string     `json:"useWhen"`
	// Policy names the best [CrashPolicy] that the store supports.
	Policy string `json:"policy"`
}

// A Survival states whether deduplication survives a failure.
type Survival struct {
	Failure string `json:"danger"`
	Answer  string `json:"answer"` // yes, no, or a condition
	Why     string `json:"why"`
}

// Points at which a consumer can crash.
const (
	crashBeforeClaim   = "before-claim"
	crashAfterClaim    = "after-claim"
	crashAfterEffect   = "after-effect"
	crashAfterComplete = "after-mark"
)

// crashSteps returns the crash points in processing order.
func crashSteps() []string {
	return []string{crashBeforeClaim, crashAfterClaim, crashAfterEffect, crashAfterComplete}
}

var crashDescriptions = map[string]string{
	crashBeforeClaim:   "before the claim",
	crashAfterClaim:    "between claim and effect",
	crashAfterEffect:   "between effect and completion",
	crashAfterComplete: "between completion and acknowledgement",
}

// DefaultCrash returns a TTL and lease of 5 ticks and two schedules. The first redelivery is
// within the lease in one schedule and after it in the other.
func DefaultCrash() CrashParameters {
	return CrashParameters{TTL: 5, Lease: 5, Redeliveries: [][]int64{{1, 6, 7}, {6, 7}}}
}

// longLease is the lease of [CrashResult.LongLease], as a multiple of the last redelivery time.
const longLease = 100

// CrashMatrix delivers one message under every combination of policy, crash point, redelivery
// schedule and hot tier loss.
func CrashMatrix(ctx context.Context, p CrashParameters) (*CrashResult, error) {
	if err := p.validate(); err != nil {
		return nil, fmt.Errorf("dedup crash: %w", err)
	}
	r := &CrashResult{
		Schema: CrashSchema, Basis: "simulated", Parameters: p,
		Choices: storeChoices(), Warnings: []string{}, Advice: []string{},
	}
	for _, rules := range crashRules() {
		result, err := runCrashPolicy(ctx, rules, p)
		if err != nil {
			return nil, fmt.Errorf("dedup crash: %s: %w", rules.name, err)
		}
		r.Policies = append(r.Policies, *result)
	}
	long := p
	for _, schedule := range p.Redeliveries {
		long.Lease = max(long.Lease, longLease*slices.Max(schedule))
	}
	result, err := runCrashPolicy(ctx, crashRules()[1], long)
	if err != nil {
		return nil, fmt.Errorf("dedup crash: long lease: %w", err)
	}
	result.Name = "defer, long lease"
	result.Rule += fmt.Sprintf("; the lease is %d ticks", long.Lease)
	r.LongLease = *result
	r.advise()
	return r, nil
}

func (p CrashParameters) validate() error {
	switch {
	case p.TTL < 1:
		return fmt.Errorf("ttl of %d ticks: must be at least 1", p.TTL)
	case p.Lease < 1:
		return fmt.Errorf("lease of %d ticks: must be at least 1", p.Lease)
	case len(p.Redeliveries) == 0:
		return errors.New("no redeliveries: add a schedule of ticks, e.g. 1,6,7")
	}
	const upper = 1 << 32 // leaves room to multiply by longLease
	for _, schedule := range p.Redeliveries {
		last := int64(0)
		for _, at := range schedule {
			if at <= last || at > upper {
				return fmt.Errorf("redeliveries %v: ticks must increase and be between 1 and %d", schedule, int64(upper))
			}
			last = at
		}
		if last == 0 {
			return errors.New("empty redelivery schedule: add at least one tick")
		}
	}
	if p.TTL > upper || p.Lease > upper {
		return fmt.Errorf("ttl %d and lease %d: must be at most %d ticks", p.TTL, p.Lease, int64(upper))
	}
	return nil
}

// A crashRule defines the behaviour of a [CrashPolicy].
type crashRule struct {
	name, rule string
	skipOpen   bool // acknowledge a message whose claim is in progress
	oneCommit  bool // claim, effect and completion share a transaction
	receiver   bool // the receiver drops a repeated key
}

func crashRules() []crashRule {
	return []crashRule{
		{name: "script", skipOpen: true, rule: "skip the message if its key has any record"},
		{name: "defer", rule: "wait if the key is in progress; skip if it is done"},
		{name: "transaction", oneCommit: true, rule: "commit the dedup row and the effect in one transaction"},
		{name: "downstream-key", receiver: true, rule: "like defer, but the receiver also drops repeated keys"},
	}
}

func runCrashPolicy(ctx context.Context, rule crashRule, p CrashParameters) (*CrashPolicy, error) {
	policy := &CrashPolicy{Name: rule.name, Rule: rule.rule}
	for _, step := range crashSteps() {
		for _, schedule := range p.Redeliveries {
			for _, hotLost := range []bool{false, true} {
				run, err := runCrashTrial(ctx, rule, p,
					CrashRun{CrashAt: step, Redeliveries: slices.Clone(schedule), HotLost: hotLost})
				if err != nil {
					return nil, err
				}
				policy.add(run)
			}
		}
	}
	return policy, nil
}

func (c *CrashPolicy) add(run *CrashRun) {
	c.Runs++
	switch run.Verdict {
	case "once":
		c.Once++
	case "lost":
		c.Lost++
	case "duplicate":
		c.Duplicate++
	case "stuck":
		c.Stuck++
	}
	c.Cells = append(c.Cells, *run)
}

type crashTrial struct {
	CrashRun
	ctx   context.Context
	rule  crashRule
	store dedup.Store
	seen  bool // the receiver has seen the key
}

var messageKey = dedup.Key("message")

func runCrashTrial(ctx context.Context, rule crashRule, p CrashParameters, run CrashRun) (*CrashRun, error) {
	lease := time.Duration(p.Lease)
	s, err := newStack(stackOptions{
		hot: !rule.oneCommit, hotLifetimes: dedup.Lifetimes{Lease: lease, TTL: time.Duration(p.TTL)},
		durable: true, durableLifetimes: dedup.Lifetimes{Lease: lease},
		claims: ClaimsHot, promotion: PromotionRefreshes,
	})
	if err != nil {
		return nil, err
	}
	c := &crashTrial{CrashRun: run, ctx: ctx, rule: rule, store: s.store}
	c.AppliedAt = []int64{}
	for i, tick := range append([]int64{0}, c.Redeliveries...) {
		if i == 1 && c.HotLost && s.hot != nil {
			s.table.Flush()
		}
		crash := ""
		if i == 0 {
			crash = c.CrashAt
		}
		if err := c.deliver(dedup.Time(tick), crash); err != nil {
			return nil, err
		}
		if c.AckedAt != nil {
			break
		}
	}
	c.Applied = len(c.AppliedAt)
	switch {
	case c.AckedAt == nil:
		c.Verdict = "stuck"
	case c.Applied == 0:
		c.Verdict = "lost"
	case c.Applied == 1:
		c.Verdict = "once"
	default:
		c.Verdict = "duplicate"
	}
	return &c.CrashRun, nil
}

// deliver processes one delivery, crashing at the given point if set, and logs what happened.
func (c *crashTrial) deliver(now dedup.Time, crash string) error {
	logf := func(format string, args ...any) {
		c.Log = append(c.Log, fmt.Sprintf("tick %d: ", now)+fmt.Sprintf(format, args...))
	}
	died := "; the consumer crashes " + crashDescriptions[crash]
	if crash == crashBeforeClaim {
		logf("the consumer crashes %s", crashDescriptions[crash])
		return nil
	}
	claim, err := c.store.Claim(c.ctx, messageKey, now)
	if err != nil {
		return err
	}
	switch {
	case claim.Outcome == dedup.Done:
		c.ack(now)
		logf("already done: skipped and acknowledged")
		return nil
	case claim.Outcome == dedup.InProgress && c.rule.skipOpen:
		c.ack(now)
		if len(c.AppliedAt) == 0 {
			logf("the abandoned claim is treated as a duplicate: acknowledged, but never applied")
		} else {
			logf("the abandoned claim is treated as a duplicate: acknowledged, and applied before the crash")
		}
		return nil
	case claim.Outcome == dedup.InProgress:
		logf("in progress until tick %d: not acknowledged, waits for the next delivery", claim.Expires)
		return nil
	}

	action := "claimed"
	if claim.TookOver {
		action = "took over the expired claim"
	}
	if crash == crashAfterClaim {
		if c.rule.oneCommit {
			logf("%s%s: the transaction rolls back", action, died)
			return c.store.Release(c.ctx, messageKey, claim.Token, now)
		}
		logf("%s%s: the claim stays until its lease ends", action, died)
		return nil
	}
	if crash == crashAfterEffect && c.rule.oneCommit {
		logf("%s, applied%s: the row and the effect roll back", action, died)
		return c.store.Release(c.ctx, messageKey, claim.Token, now)
	}
	action += c.apply(now)
	if crash == crashAfterEffect {
		logf("%s%s: the effect is not recorded", action, died)
		return nil
	}
	if err := c.store.Complete(c.ctx, messageKey, claim.Token, nil, now); err != nil {
		return err
	}
	if crash == crashAfterComplete {
		logf("%s, completed%s", action, died)
		return nil
	}
	c.ack(now)
	logf("%s, completed and acknowledged", action)
	return nil
}

// apply applies the effect unless the receiver drops it, and returns a phrase for the log.
func (c *crashTrial) apply(now dedup.Time) string {
	if c.rule.receiver && c.seen {
		return ", sent, and the receiver drops the repeated key"
	}
	c.seen = true
	c.AppliedAt = append(c.AppliedAt, int64(now))
	if len(c.AppliedAt) > 1 {
		return ", applied again"
	}
	return ", applied"
}

func (c *crashTrial) ack(now dedup.Time) {
	at := int64(now)
	c.AckedAt = &at
}

func (r *CrashResult) advise() {
	for _, p := range r.Policies {
		if p.Lost > 0 {
			r.Warnings = append(r.Warnings,
				fmt.Sprintf("%s: %d of %d runs lose the message, because an unfinished claim is treated as done.",
					p.Name, p.Lost, p.Runs))
		}
		if p.Duplicate > 0 {
			r.Warnings = append(r.Warnings,
				fmt.Sprintf("%s: %d of %d runs apply the effect twice, after a crash between effect and completion.",
					p.Name, p.Duplicate, p.Runs))
		}
		if p.Stuck > 0 {
			r.Warnings = append(r.Warnings,
				fmt.Sprintf("%s: %d of %d runs are stuck, because the lease outlasts the last delivery.", p.Name, p.Stuck, p.Runs))
		}
	}
	r.Advice = append(r.Advice,
		"For database effects, commit the dedup row and the effect in one transaction.",
		"For external effects, send an idempotency key that the receiver keeps for the whole redelivery window.",
		"Size the lease by the processing time. With a lease that outlasts all deliveries, "+
			fmt.Sprintf("%d of %d runs are stuck.", r.LongLease.Stuck, r.LongLease.Runs))
}
