package dedupsim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// Steps at which the consumer of the first delivery dies.
const (
	crashBeforeClaim = "before-claim"
	crashAfterClaim  = "after-claim"
	crashAfterEffect = "after-effect"
	crashAfterMark   = "after-mark"
)

// crashSteps are in the order in which a consumer takes them.
func crashSteps() []string {
	return []string{crashBeforeClaim, crashAfterClaim, crashAfterEffect, crashAfterMark}
}

var crashWords = map[string]string{
	crashBeforeClaim: "before it claims",
	crashAfterClaim:  "after the claim, before the effect",
	crashAfterEffect: "after the effect, before the mark",
	crashAfterMark:   "after the mark, before it acknowledges",
}

// DefaultCrash is the matrix on a few ticks: a time to live of 5, which an unfinished
// claim has too, and redeliveries within it and after it, or only after it.
func DefaultCrash() CrashParameters {
	return CrashParameters{TTL: 5, Lease: 5, Redeliveries: [][]int64{{1, 6, 7}, {6, 7}}}
}

// longLease is how many times the last redelivery the lease is in the run that shows
// what such a lease does.
const longLease = 100

// CrashMatrix runs one message through each policy, each step at which its first
// consumer can crash, each schedule of redeliveries, and a hot tier that is kept or
// lost, on real stores.
func CrashMatrix(ctx context.Context, p CrashParameters) (*CrashResult, error) {
	if err := p.Validate(); err != nil {
		return nil, fmt.Errorf("dedup crash: %w", err)
	}
	r := &CrashResult{
		Schema: CrashSchema, Basis: "modelled", Parameters: p,
		Choices: storeChoices(), Warnings: []string{}, Advice: []string{},
	}
	for _, rules := range crashRules() {
		played, err := playCrashes(ctx, rules, p)
		if err != nil {
			return nil, fmt.Errorf("dedup crash: %s: %w", rules.name, err)
		}
		r.Policies = append(r.Policies, *played)
	}
	long := p
	for _, schedule := range p.Redeliveries {
		long.Lease = max(long.Lease, longLease*slices.Max(schedule))
	}
	played, err := playCrashes(ctx, crashRules()[1], long)
	if err != nil {
		return nil, fmt.Errorf("dedup crash: long lease: %w", err)
	}
	played.Name = "defer, long lease"
	played.Rule += fmt.Sprintf("; the lease is %d ticks", long.Lease)
	r.LongLease = *played
	r.advise()
	return r, nil
}

// Validate reports parameters that make no sense.
func (p CrashParameters) Validate() error {
	switch {
	case p.TTL < 1:
		return fmt.Errorf("ttl of %d ticks: give 1 or more", p.TTL)
	case p.Lease < 1:
		return fmt.Errorf("lease of %d ticks: give 1 or more", p.Lease)
	case len(p.Redeliveries) == 0:
		return errors.New("no redeliveries: give at least one schedule of ticks, such as 1, 6, 7")
	}
	const most = 1 << 32 // ticks; a long lease is some times as many
	for _, schedule := range p.Redeliveries {
		last := int64(0)
		for _, at := range schedule {
			if at <= last || at > most {
				return fmt.Errorf("redeliveries %v: give ticks that rise, from 1 to %d", schedule, int64(most))
			}
			last = at
		}
		if last == 0 {
			return errors.New("an empty schedule of redeliveries: give at least one tick")
		}
	}
	if p.TTL > most || p.Lease > most {
		return fmt.Errorf("ttl %d and lease %d: give at most %d ticks", p.TTL, p.Lease, int64(most))
	}
	return nil
}

// A crashRule is how a consumer handles deliveries.
type crashRule struct {
	name, rule string
	skipOpen   bool // acknowledges what is in progress
	oneCommit  bool // claim, effect and mark are one transaction of a durable store
	receiver   bool // the receiver drops a repeated key
}

func crashRules() []crashRule {
	return []crashRule{
		{name: "script", skipOpen: true, rule: "any record of the key means duplicate: skip and acknowledge"},
		{name: "defer", rule: "in progress means wait for the next delivery; done means skip and acknowledge"},
		{name: "transaction", oneCommit: true, rule: "dedup row and effect commit together in one database; no hot tier"},
		{name: "downstream-key", receiver: true, rule: "as defer, and the receiver drops a key that it has seen, for ever"},
	}
}

func playCrashes(ctx context.Context, rule crashRule, p CrashParameters) (*CrashPolicy, error) {
	policy := &CrashPolicy{Name: rule.name, Rule: rule.rule}
	for _, step := range crashSteps() {
		for _, schedule := range p.Redeliveries {
			for _, hotLost := range []bool{false, true} {
				run, err := playCrash(ctx, rule, p, CrashRun{CrashAt: step, Redeliveries: slices.Clone(schedule), HotLost: hotLost})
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

// A crashPlay is one run of the matrix.
type crashPlay struct {
	CrashRun
	ctx   context.Context
	rule  crashRule
	store dedup.Store
	seen  bool // by the receiver
}

var crashKey = dedup.Key("message")

func playCrash(ctx context.Context, rule crashRule, p CrashParameters, run CrashRun) (*CrashRun, error) {
	lease := time.Duration(p.Lease)
	s, err := newStack(stackOptions{
		hot: !rule.oneCommit, hotLifetimes: dedup.Lifetimes{Lease: lease, TTL: time.Duration(p.TTL)},
		durable: true, durableLifetimes: dedup.Lifetimes{Lease: lease},
		claims: ClaimsHot, promotion: PromotionRefreshes,
	})
	if err != nil {
		return nil, err
	}
	c := &crashPlay{CrashRun: run, ctx: ctx, rule: rule, store: s.store}
	c.AppliedAt = []int64{}
	for i, tick := range append([]int64{0}, c.Redeliveries...) {
		if i == 1 && c.HotLost && s.hot != nil {
			s.flushHot()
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

// deliver hands the message to a consumer, which may crash, and adds a sentence to
// the story.
func (c *crashPlay) deliver(now dedup.Time, crash string) error {
	say := func(format string, args ...any) {
		c.Story = append(c.Story, fmt.Sprintf("tick %d: ", now)+fmt.Sprintf(format, args...))
	}
	died := "; the consumer dies " + crashWords[crash]
	if crash == crashBeforeClaim {
		say("the consumer dies %s: nothing happened", crashWords[crash])
		return nil
	}
	claim, err := c.store.Claim(c.ctx, crashKey, now)
	if err != nil {
		return err
	}
	switch {
	case claim.Outcome == dedup.Done:
		c.ack(now)
		say("done already: skipped and acknowledged")
		return nil
	case claim.Outcome == dedup.InProgress && c.rule.skipOpen:
		c.ack(now)
		if len(c.AppliedAt) == 0 {
			say("a record is there, of the consumer that died: taken for a duplicate and acknowledged, and the effect never happens")
		} else {
			say("a record is there, of the consumer that died: taken for a duplicate and acknowledged; by luck the effect had happened")
		}
		return nil
	case claim.Outcome == dedup.InProgress:
		say("in progress until tick %d: not acknowledged, waits for the next delivery", claim.Expires)
		return nil
	}

	how := "claimed"
	if claim.TookOver {
		how = "the lease is over, taken over"
	}
	if crash == crashAfterClaim {
		if c.rule.oneCommit {
			say("%s%s: the transaction is undone, no row is left", how, died)
			return c.store.Release(c.ctx, crashKey, claim.Token, now)
		}
		say("%s%s: the claim stays until its lease ends", how, died)
		return nil
	}
	if crash == crashAfterEffect && c.rule.oneCommit {
		say("%s, applied%s: the transaction undoes both, row and effect", how, died)
		return c.store.Release(c.ctx, crashKey, claim.Token, now)
	}
	how += c.apply(now)
	if crash == crashAfterEffect {
		say("%s%s: the effect happened and no tier has it as done", how, died)
		return nil
	}
	if err := c.store.Complete(c.ctx, crashKey, claim.Token, nil, now); err != nil {
		return err
	}
	if crash == crashAfterMark {
		say("%s, marked%s", how, died)
		return nil
	}
	c.ack(now)
	say("%s, marked and acknowledged", how)
	return nil
}

// apply lets the effect happen, unless the receiver knows the key, and says which.
func (c *crashPlay) apply(now dedup.Time) string {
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

func (c *crashPlay) ack(now dedup.Time) {
	at := int64(now)
	c.AckedAt = &at
}

// advise names what the matrix shows.
func (r *CrashResult) advise() {
	for _, p := range r.Policies {
		if p.Lost > 0 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s: %d of %d runs lose the message: a record in progress is no proof that the effect happened", p.Name, p.Lost, p.Runs))
		}
		if p.Duplicate > 0 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s: %d of %d runs apply the effect twice: the crash came between effect and mark", p.Name, p.Duplicate, p.Runs))
		}
		if p.Stuck > 0 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s: %d of %d runs never acknowledge the message: the lease outlives the last delivery", p.Name, p.Stuck, p.Runs))
		}
	}
	r.Advice = append(r.Advice,
		"effects in a database: commit the dedup row and the effect in one transaction",
		"effects elsewhere: send the dedup key along, to a receiver that honours it for as long as redelivery can happen",
		"a lease is as long as an effect takes, not as long as a completion is remembered: with a lease that outlives the deliveries "+
			fmt.Sprintf("%d of %d runs are stuck", r.LongLease.Stuck, r.LongLease.Runs))
}
