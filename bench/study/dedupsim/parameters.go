package dedupsim

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/filter"
	"github.com/keyspread/keyspread/bench/units"
)

// SimulateParameters describes the traffic, redeliveries and stores of a run. Start from
// [DefaultSimulation].
type SimulateParameters struct {
	Seed uint64   `json:"randomSeed"`  // equal seeds give identical results
	Tick Duration `json:"tickSeconds"` // clock resolution; TTLs and the lease must be multiples of it

	// Messages arrive at a constant Rate per second.
	Messages int64   `json:"messages"`
	Rate     float64 `json:"rate"`

	// Redelivered is the fraction of messages that are redelivered. Each of them arrives
	// Redeliveries more times, and Delay is the distribution of the time between its deliveries.
	Redelivered  float64 `json:"redelivered"`
	Redeliveries int     `json:"chain"`
	Delay        Delay   `json:"delay"`
	Causes       Causes  `json:"causes"`

	// ProcessingTime is the time from claim to completion.
	ProcessingTime Duration `json:"effectSeconds"`
	// SlowShare is the fraction of attempts that take SlowTime instead.
	SlowShare float64  `json:"slowShare"`
	SlowTime  Duration `json:"slowSeconds"`
	// RetryAfter is the retry interval of a delivery whose key is claimed.
	RetryAfter Duration `json:"retryAfterSeconds"`
	// StuckFor is the shortest wait for another consumer's claim that is counted in Run.StuckFor.
	StuckFor Duration `json:"stuckForSeconds"`
	// Drain is how long the run continues after the last scheduled delivery.
	Drain Duration `json:"drainSeconds"`

	Key        string `json:"key"`        // names from [MessageFields], joined by +
	Users      int64  `json:"users"`      // distinct user IDs
	Amounts    int64  `json:"amounts"`    // distinct amounts
	Recipients int64  `json:"recipients"` // messages per email_id

	Hot        bool     `json:"hot"`
	TTL        Duration `json:"ttlSeconds"` // hot tier TTL; 0 disables the tier
	Lease      Duration `json:"leaseSeconds"`
	Sliding    bool     `json:"sliding"`
	Durable    bool     `json:"durable"`
	DurableTTL Duration `json:"durableTtlSeconds"` // 0 means no expiry
	Claims     string   `json:"claims"`            // ClaimsDurable or ClaimsHot
	Promotion  string   `json:"promotion"`         // PromotionRefreshes or PromotionKeepsTime

	// InProgress is InProgressWait or InProgressSkip.
	InProgress string `json:"inProgress"`

	Filter         string  `json:"filter"`         // one of the Filter constants
	FalsePositives float64 `json:"falsePositives"` // target rate when the filter holds FilterKeys keys
	FilterKeys     int64   `json:"filterKeys"`     // filter capacity; defaults to Messages
	// FilterRebuild is the time needed to rebuild a prefilter after a flush.
	FilterRebuild Duration `json:"filterRebuildSeconds"`

	FlushHot      []Duration          `json:"flushHotSeconds"`   // times at which the hot tier and filter are emptied
	Outage        *StoreOutage        `json:"outage"`            // optional
	FailurePolicy dedup.FailurePolicy `json:"whenDown,omitzero"` // required with an outage
	Capacity      float64             `json:"capacity"`          // consumer throughput in deliveries/s; 0 means unlimited

	HotLatency     Duration `json:"hotLatencySeconds"` // per call
	DurableLatency Duration `json:"durableLatencySeconds"`

	// Trace, if set, replaces the generated messages. It must be sorted by time.
	Trace []Delivery `json:"trace,omitempty"`
}

// Causes holds the relative weights of the causes of redelivery.
type Causes struct {
	// Crash is a consumer crash before the acknowledgement.
	Crash   float64 `json:"crash"`
	CrashAt CrashAt `json:"crashAt"`
	// LostAck is a lost acknowledgement.
	LostAck float64 `json:"blip"`
	// Retry is a producer retry, which has a new timestamp.
	Retry float64 `json:"retry"`
}

// CrashAt holds the relative weights of the crash points.
type CrashAt struct {
	BeforeClaim   float64 `json:"beforeClaim"`
	AfterClaim    float64 `json:"afterClaim"`  // before the effect
	AfterEffect   float64 `json:"afterEffect"` // before the completion
	AfterComplete float64 `json:"afterMark"`   // before the acknowledgement
}

// A StoreOutage makes a tier unavailable during [From, Until).
type StoreOutage struct {
	From  Duration `json:"fromSeconds"`
	Until Duration `json:"untilSeconds"`
	Tier  string   `json:"tier"` // hot, durable, or all
}

// A Delivery is one row of a trace.
type Delivery struct {
	At     Duration          `json:"atSeconds"`
	Effect int64             `json:"effect"`          // deliveries with the same number are duplicates
	Fields map[string]string `json:"fields"`          // delivery_id and payload_hash are filled in where missing
	Crash  string            `json:"crash,omitempty"` // before-claim, after-claim, after-effect, after-mark; empty for none
}

// MessageFields returns the fields of generated messages that a dedup key can use.
func MessageFields() []string {
	return []string{
		"payment_id", "user_id", "amount", "currency", "timestamp", "payload_hash",
		"email_id", "recipient", "delivery_id",
	}
}

// Values of SimulateParameters.Claims, the tier that arbitrates claims.
const (
	ClaimsDurable = "durable" // safe for several processes
	ClaimsHot     = "hot"     // one process owns the key; the durable tier is written at completion
)

// Values of SimulateParameters.Promotion, the TTL of a record copied to the hot tier.
const (
	PromotionRefreshes = "refreshes"  // the TTL restarts
	PromotionKeepsTime = "keeps-time" // the TTL counts from the completion
)

// Values of SimulateParameters.InProgress, the response to an unfinished claim.
const (
	InProgressWait = "wait" // retry later
	InProgressSkip = "skip" // acknowledge as a duplicate
)

// Values of SimulateParameters.Filter.
const (
	FilterNone      = "none"
	FilterPrefilter = "prefilter" // a miss saves a durable read; rebuilt after a flush
	FilterBlind     = "blind"     // unsafe: trusted after a flush without a rebuild
	FilterCertain   = "certain"   // unsafe: every match is treated as a duplicate
)

// Values of StoreOutage.Tier.
const (
	TierHot     = "hot"
	TierDurable = "durable"
	TierAll     = "all"
)

// These limits bound memory use. Each message needs a few hundred bytes.
const (
	maxMessages   = 20_000_000
	maxFilterKeys = 1 << 30
)

// DefaultSimulation returns one day of payments at one message per second. 1% are redelivered,
// after an hour on average. The hot TTL is one hour, and durable records never expire.
func DefaultSimulation() SimulateParameters {
	return SimulateParameters{
		Seed: 1, Tick: Duration(time.Second),
		Messages: 86_400, Rate: 1, Redelivered: 0.01, Redeliveries: 1,
		Delay: Delay{Kind: "exponential", Values: []Duration{Duration(time.Hour)}},
		Causes: Causes{
			Crash: 1, CrashAt: CrashAt{BeforeClaim: 1, AfterClaim: 1, AfterEffect: 1, AfterComplete: 1}, LostAck: 1, Retry: 1,
		},
		ProcessingTime: Duration(time.Second), SlowTime: Duration(2 * time.Minute),
		RetryAfter: Duration(10 * time.Second), StuckFor: Duration(time.Hour), Drain: Duration(24 * time.Hour),
		Key: "payment_id", Users: 1000, Amounts: 10, Recipients: 1,
		Hot: true, TTL: Duration(time.Hour), Lease: Duration(time.Minute), Durable: true,
		Claims: ClaimsHot, Promotion: PromotionRefreshes, InProgress: InProgressWait,
		Filter: FilterNone, FalsePositives: 0.01, FilterRebuild: Duration(10 * time.Minute),
		HotLatency: Duration(200 * time.Nanosecond), DurableLatency: Duration(time.Millisecond),
	}
}

// ticks converts a duration to the stores' clock, which counts one nanosecond per tick.
func (p *SimulateParameters) ticks(s Duration) time.Duration { return time.Duration(s / p.Tick) }

// check validates p and fills in derived values.
func (p *SimulateParameters) check() error {
	for _, part := range []func() error{p.checkMessages, p.checkTrace, p.checkStores, p.checkOutage} {
		if err := part(); err != nil {
			return err
		}
	}
	p.FilterKeys = cmp.Or(p.FilterKeys, max(p.Messages, int64(len(p.Trace)), 1))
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
		return fmt.Errorf("tick %s: must be positive, e.g. 1s", p.Tick)
	case p.RetryAfter < p.Tick:
		return fmt.Errorf("retry after %s: must be at least one tick (%s)", p.RetryAfter, p.Tick)
	case p.ProcessingTime < 0 || p.SlowTime < 0 || p.StuckFor < 0 || p.Drain < 0:
		return errors.New("processing, slow, stuck-for and drain times must not be negative")
	case !isShare(p.SlowShare):
		return fmt.Errorf("slow share %g: must be between 0 and 1", p.SlowShare)
	case len(p.Trace) > 0:
		return nil
	case p.Messages < 1 || p.Messages > maxMessages:
		return fmt.Errorf("%s messages: must be between 1 and %s; lower the rate to cover more time",
			units.FormatCount(p.Messages), units.FormatCount(maxMessages))
	case !(p.Rate > 0) || math.IsInf(p.Rate, 0):
		return fmt.Errorf("rate %g: must be positive", p.Rate)
	case float64(p.Messages)/p.Rate > maxDuration.Seconds():
		return fmt.Errorf("%d messages at %g/s take more than 100 years", p.Messages, p.Rate)
	case !isShare(p.Redelivered):
		return fmt.Errorf("redelivered %g: must be between 0 and 1", p.Redelivered)
	case p.Redelivered > 0 && (p.Redeliveries < 1 || p.Redeliveries > 1000):
		return fmt.Errorf("%d redeliveries per message: must be between 1 and 1000", p.Redeliveries)
	case !isWeight(c.Crash, c.LostAck, c.Retry) || p.Redelivered > 0 && c.Crash+c.LostAck+c.Retry == 0:
		return errors.New("causes: weights for crash, blip and retry must be non-negative and not all zero")
	case !isWeight(c.CrashAt.BeforeClaim, c.CrashAt.AfterClaim, c.CrashAt.AfterEffect, c.CrashAt.AfterComplete) ||
		p.Redelivered > 0 && c.Crash > 0 && c.CrashAt == CrashAt{}:
		return errors.New("crash steps: weights must be non-negative and not all zero")
	case p.Users < 1 || p.Amounts < 1 || p.Recipients < 1:
		return fmt.Errorf("%d users, %d amounts, %d recipients: each must be at least 1", p.Users, p.Amounts, p.Recipients)
	}
	if p.Redelivered > 0 {
		if err := p.Delay.validate(); err != nil {
			return fmt.Errorf("delay: %w", err)
		}
		if longest, _ := p.Delay.longest(); float64(longest)*float64(p.Redeliveries) > float64(maxDuration) {
			return fmt.Errorf("delay %s: %d redeliveries take more than 100 years", p.Delay, p.Redeliveries)
		}
	}
	return nil
}

const maxDuration = Duration(100 * 365 * 24 * time.Hour)

func (p *SimulateParameters) checkTrace() error {
	if len(p.Trace) > maxMessages {
		return fmt.Errorf("trace of %d deliveries: the limit is %d", len(p.Trace), maxMessages)
	}
	last := Duration(0)
	for i, d := range p.Trace {
		switch {
		case d.At < last || d.At > maxDuration:
			return fmt.Errorf("trace, delivery %d at %s: times must be sorted and between 0s and 100 years", i+1, d.At)
		case d.Crash != "" && !slices.Contains(crashSteps(), d.Crash):
			return fmt.Errorf("trace, delivery %d: crash %q: use one of %s", i+1, d.Crash, strings.Join(crashSteps(), ", "))
		}
		last = d.At
	}
	return nil
}

// crashNamed converts a name from [crashSteps]. The empty name gives noCrash.
func crashNamed(name string) crash { return crash(1 + slices.Index(crashSteps(), name)) }

func oneOf(what, word string, words ...string) error {
	if slices.Contains(words, word) {
		return nil
	}
	return fmt.Errorf("%s %q: use one of %s", what, word, strings.Join(words, ", "))
}

func (p *SimulateParameters) checkStores() error {
	for _, s := range []struct {
		name string
		span Duration
	}{{"ttl", p.TTL}, {"lease", p.Lease}, {"durable ttl", p.DurableTTL}} {
		if s.span < 0 || s.span%p.Tick != 0 {
			return fmt.Errorf("%s %s: must be a non-negative multiple of the tick (%s)", s.name, s.span, p.Tick)
		}
	}
	if p.Lease == 0 && (p.Hot || p.Durable) {
		return errors.New("lease 0s: must be at least one tick")
	}
	if p.Hot && p.Durable && p.DurableTTL > 0 && p.DurableTTL < p.TTL {
		return fmt.Errorf("durable ttl %s: must be at least the hot ttl %s, or 0 for no expiry", p.DurableTTL, p.TTL)
	}
	for _, flush := range p.FlushHot {
		if flush < 0 {
			return fmt.Errorf("flush at %s: must not be negative", flush)
		}
	}
	if p.Filter != FilterNone {
		if !(p.FalsePositives >= filter.MinRate && p.FalsePositives <= filter.MaxRate) {
			return fmt.Errorf("false positives %g: must be between %g and %g", p.FalsePositives, filter.MinRate, filter.MaxRate)
		}
		if p.FilterRebuild < 0 {
			return fmt.Errorf("filter rebuild time %s: must not be negative", p.FilterRebuild)
		}
		if p.FilterKeys < 0 || p.FilterKeys > maxFilterKeys {
			return fmt.Errorf("filter of %d keys: must be between 1 and %d", p.FilterKeys, maxFilterKeys)
		}
	}
	if (p.Filter == FilterPrefilter || p.Filter == FilterBlind) &&
		!(p.Hot && p.TTL > 0 && p.Durable && p.Claims == ClaimsHot) {
		return fmt.Errorf("filter %s: requires both tiers and claims %s", p.Filter, ClaimsHot)
	}
	return errors.Join(
		oneOf("claims", p.Claims, ClaimsHot, ClaimsDurable),
		oneOf("promotion", p.Promotion, PromotionRefreshes, PromotionKeepsTime),
		oneOf("in progress", p.InProgress, InProgressWait, InProgressSkip),
		oneOf("filter", p.Filter, FilterNone, FilterPrefilter, FilterBlind, FilterCertain),
	)
}

func (p *SimulateParameters) checkOutage() error {
	o := p.Outage
	if o != nil || p.FailurePolicy != 0 {
		if err := p.FailurePolicy.Validate(); err != nil {
			return err
		}
	}
	if p.FailurePolicy == dedup.DurableOnly && p.Hot && p.TTL > 0 && p.Durable && p.Claims == ClaimsHot {
		return fmt.Errorf("failure policy %s cannot be used with claims %s: use claims %s or policy %s",
			p.FailurePolicy, p.Claims, ClaimsDurable, dedup.FailClosed)
	}
	if !(p.Capacity >= 0) || math.IsInf(p.Capacity, 0) {
		return fmt.Errorf("capacity %g: must be positive, or 0 for no limit", p.Capacity)
	}
	if o == nil {
		return nil
	}
	if o.From < 0 || o.Until <= o.From || o.Until > maxDuration {
		return fmt.Errorf("outage from %s until %s: must start at 0s or later and end after it starts", o.From, o.Until)
	}
	if err := oneOf("outage tier", o.Tier, TierHot, TierDurable, TierAll); err != nil {
		return err
	}
	if o.Tier == TierHot && !(p.Hot && p.TTL > 0) || o.Tier == TierDurable && !p.Durable {
		return fmt.Errorf("outage of the %s tier: the tier is not enabled", o.Tier)
	}
	return nil
}
