package dedupsim

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/filter"
)

// Limits of a run: a message takes some hundred bytes.
const (
	maxMessages   = 20_000_000
	maxFilterKeys = 1 << 30
)

// DefaultSimulation is a payment consumer over a day with a message per second: 1
// in 100 comes again, an hour later on average, for each of the three causes as
// often. The hot tier remembers an hour, the durable one for ever.
func DefaultSimulation() SimulateParameters {
	return SimulateParameters{
		Seed: 1, Tick: Span(time.Second),
		Messages: 86_400, Rate: 1, Redelivered: 0.01, Chain: 1,
		Delay: Delay{Kind: "exponential", Spans: []Span{Span(time.Hour)}},
		Causes: Causes{
			Crash: 1, CrashAt: CrashAt{BeforeClaim: 1, AfterClaim: 1, AfterEffect: 1, AfterMark: 1}, Blip: 1, Retry: 1,
		},
		EffectTime: Span(time.Second), SlowTime: Span(2 * time.Minute),
		RetryAfter: Span(10 * time.Second), StuckFor: Span(time.Hour), Drain: Span(24 * time.Hour),
		Key: "payment_id", Users: 1000, Amounts: 10, Recipients: 1,
		Hot: true, TTL: Span(time.Hour), Lease: Span(time.Minute), Durable: true,
		Claims: ClaimsHot, Promotion: PromotionRefreshes, InProgress: InProgressWait,
		Filter: FilterNone, FalsePositives: 0.01, FilterRebuild: Span(10 * time.Minute),
		HotLatency: Span(200 * time.Nanosecond), DurableLatency: Span(time.Millisecond),
	}
}

// ticks returns a span as the stores count it.
func (p *SimulateParameters) ticks(s Span) time.Duration { return time.Duration(s / p.Tick) }

// Validate reports parameters that make no sense, or that do not go together.
func (p SimulateParameters) Validate() error { return p.check() }

// check reports parameters that make no sense, and fills in those that follow from
// others.
func (p *SimulateParameters) check() error {
	for _, part := range []func() error{p.checkMessages, p.checkTrace, p.checkStores, p.checkOutage} {
		if err := part(); err != nil {
			return err
		}
	}
	orElse(&p.FilterKeys, max(p.Messages, int64(len(p.Trace)), 1))
	p.FlushHot = slices.Sorted(slices.Values(p.FlushHot))
	return nil
}

func isShare(x float64) bool { return x >= 0 && x <= 1 }

func isWeight(weights ...float64) bool {
	for _, w := range weights {
		if !(w >= 0) || math.IsInf(w, 0) {
			return false
		}
	}
	return true
}

func (p *SimulateParameters) checkMessages() error {
	c := p.Causes
	switch {
	case p.Tick <= 0:
		return fmt.Errorf("tick %s: give the time that the stores count in, such as 1s", p.Tick)
	case p.RetryAfter < p.Tick:
		return fmt.Errorf("retry after %s: give at least one tick, %s", p.RetryAfter, p.Tick)
	case p.EffectTime < 0 || p.SlowTime < 0 || p.StuckFor < 0 || p.Drain < 0:
		return errors.New("effect, slow, stuck-for and drain times are 0 or more")
	case !isShare(p.SlowShare):
		return fmt.Errorf("slow share %g: give the share of the effects that are slow, 0 to 1", p.SlowShare)
	case len(p.Trace) > 0:
		return nil
	case p.Messages < 1 || p.Messages > maxMessages:
		return fmt.Errorf("%s messages: give 1 to %s; a lower rate over the same time has the same shares", thousands(p.Messages), thousands(maxMessages))
	case !(p.Rate > 0) || math.IsInf(p.Rate, 0):
		return fmt.Errorf("rate %g: give messages per second, above 0", p.Rate)
	case float64(p.Messages)/p.Rate > maxSpan.Seconds():
		return fmt.Errorf("%d messages at %g/s take more than 100 years", p.Messages, p.Rate)
	case !isShare(p.Redelivered):
		return fmt.Errorf("redelivered %g: give the share of the messages that come again, 0 to 1", p.Redelivered)
	case p.Redelivered > 0 && (p.Chain < 1 || p.Chain > 1000):
		return fmt.Errorf("chain of %d redeliveries: give 1 to 1000", p.Chain)
	case !isWeight(c.Crash, c.Blip, c.Retry) || p.Redelivered > 0 && c.Crash+c.Blip+c.Retry == 0:
		return errors.New("causes: give weights of 0 or more for crash, blip and retry, one of them above 0")
	case !isWeight(c.CrashAt.BeforeClaim, c.CrashAt.AfterClaim, c.CrashAt.AfterEffect, c.CrashAt.AfterMark) ||
		p.Redelivered > 0 && c.Crash > 0 && c.CrashAt == CrashAt{}:
		return errors.New("crash steps: give weights of 0 or more, one of them above 0")
	case p.Users < 1 || p.Amounts < 1 || p.Recipients < 1:
		return fmt.Errorf("%d users, %d amounts, %d recipients: give 1 or more of each", p.Users, p.Amounts, p.Recipients)
	}
	if p.Redelivered > 0 {
		if err := p.Delay.Validate(); err != nil {
			return fmt.Errorf("delay: %w", err)
		}
		if longest, _ := p.Delay.Longest(); float64(longest)*float64(p.Chain) > float64(maxSpan) {
			return fmt.Errorf("delay %s: a chain of %d lasts more than 100 years", p.Delay, p.Chain)
		}
	}
	return nil
}

const maxSpan = Span(100 * 365 * 24 * time.Hour)

func (p *SimulateParameters) checkTrace() error {
	if len(p.Trace) > maxMessages {
		return fmt.Errorf("trace of %d deliveries: give %d at most", len(p.Trace), maxMessages)
	}
	last := Span(0)
	for i, d := range p.Trace {
		switch {
		case d.At < last || d.At > maxSpan:
			return fmt.Errorf("trace, delivery %d at %s: deliveries are in order of time, from 0s to 100 years", i+1, d.At)
		case d.Crash != "" && !slices.Contains(crashSteps(), d.Crash):
			return fmt.Errorf("trace, delivery %d: crash %q: give %s, or nothing", i+1, d.Crash, strings.Join(crashSteps(), ", "))
		}
		last = d.At
	}
	return nil
}

// crashNamed returns the step of a name of [crashSteps]; none for the empty one.
func crashNamed(name string) crash { return crash(1 + slices.Index(crashSteps(), name)) }

// oneOf reports a word that is none of those that there are.
func oneOf(what, word string, words ...string) error {
	if slices.Contains(words, word) {
		return nil
	}
	return fmt.Errorf("%s %q: give %s", what, word, strings.Join(words, ", "))
}

func (p *SimulateParameters) checkStores() error {
	for _, s := range []struct {
		name string
		span Span
	}{{"ttl", p.TTL}, {"lease", p.Lease}, {"durable ttl", p.DurableTTL}} {
		if s.span < 0 || s.span%p.Tick != 0 {
			return fmt.Errorf("%s %s: give a whole number of ticks of %s", s.name, s.span, p.Tick)
		}
	}
	if p.Lease == 0 && (p.Hot || p.Durable) {
		return errors.New("lease 0s: an unfinished claim must end some time: give at least one tick")
	}
	if p.Hot && p.Durable && p.DurableTTL > 0 && p.DurableTTL < p.TTL {
		return fmt.Errorf("durable ttl %s: give one that is not shorter than the hot ttl %s, or 0 for ever", p.DurableTTL, p.TTL)
	}
	for _, flush := range p.FlushHot {
		if flush < 0 {
			return fmt.Errorf("flush at %s: give a time of 0 or more", flush)
		}
	}
	if p.Filter != FilterNone {
		if !(p.FalsePositives >= filter.MinRate && p.FalsePositives <= filter.MaxRate) {
			return fmt.Errorf("false positives %g: give a rate from %g to %g", p.FalsePositives, filter.MinRate, filter.MaxRate)
		}
		if p.FilterRebuild < 0 {
			return fmt.Errorf("filter rebuilt after %s: give a time of 0 or more", p.FilterRebuild)
		}
		if p.FilterKeys < 0 || p.FilterKeys > maxFilterKeys {
			return fmt.Errorf("filter of %d keys: give 1 to %d", p.FilterKeys, maxFilterKeys)
		}
	}
	if (p.Filter == FilterAhead || p.Filter == FilterBlind) && !(p.Hot && p.TTL > 0 && p.Durable && p.Claims == ClaimsHot) {
		return fmt.Errorf("filter %s: it saves reads of a durable tier behind a hot one that claims: set both tiers and claims %s", p.Filter, ClaimsHot)
	}
	return errors.Join(
		oneOf("claims", p.Claims, ClaimsHot, ClaimsDurable),
		oneOf("promotion", p.Promotion, PromotionRefreshes, PromotionKeepsTime),
		oneOf("in progress", p.InProgress, InProgressWait, InProgressSkip),
		oneOf("filter", p.Filter, FilterNone, FilterAhead, FilterBlind, FilterCertain),
	)
}

func (p *SimulateParameters) checkOutage() error {
	o := p.Outage
	if o != nil || p.WhenDown != 0 {
		if err := p.WhenDown.Validate(); err != nil {
			return err
		}
	}
	if p.WhenDown == dedup.DurableOnly && p.Hot && p.TTL > 0 && p.Durable && p.Claims == ClaimsHot {
		return fmt.Errorf("when down %s with claims %s: without the hot tier nobody knows who holds a key: set claims %s, or %s", p.WhenDown, p.Claims, ClaimsDurable, dedup.FailClosed)
	}
	if !(p.Capacity >= 0) || math.IsInf(p.Capacity, 0) {
		return fmt.Errorf("capacity %g: give the deliveries per second that the consumers can handle, or 0 for no limit", p.Capacity)
	}
	if o == nil {
		return nil
	}
	if o.From < 0 || o.Until <= o.From || o.Until > maxSpan {
		return fmt.Errorf("outage from %s until %s: give a time that begins at 0s or later and ends after that", o.From, o.Until)
	}
	if err := oneOf("outage of tier", o.Tier, TierHot, TierDurable, TierAll); err != nil {
		return err
	}
	if o.Tier == TierHot && !(p.Hot && p.TTL > 0) || o.Tier == TierDurable && !p.Durable {
		return fmt.Errorf("outage of the %s tier: there is none", o.Tier)
	}
	return nil
}
