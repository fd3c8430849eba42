package dedupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
)

// simulateSchema identifies the JSON format of a [SimulateResult].
const simulateSchema = "keyspread/dedup-simulate/v1"

// A Scenario is the traffic and the failures that all runs share. Times count from the first message.
type Scenario struct {
	Messages    int64   `json:"messages"`
	Rate        float64 `json:"rate"`        // new messages per second
	Redelivered float64 `json:"redelivered"` // share of messages that are delivered twice
	Delay       Delay   `json:"delay"`       // between the two deliveries
	Seed        uint64  `json:"seed"`

	// Flushes lists the times at which the hot tier loses its data, as in a restart.
	Flushes []Duration `json:"flushesSeconds,omitempty"`
	Outage  *Outage    `json:"outage,omitempty"`
	// ConsumerRate is the number of deliveries that the consumer can handle per second, or 0 for no limit.
	ConsumerRate float64 `json:"consumerRate,omitempty"`
}

// An Outage is a time in which every call to the store fails at once. The store keeps its data.
type Outage struct {
	From  Duration `json:"fromSeconds"`
	Until Duration `json:"untilSeconds"` // exclusive
}

// ParseOutage parses a range such as 6h..7h.
func ParseOutage(text string) (*Outage, error) {
	from, until, ok := strings.Cut(text, "..")
	if !ok {
		return nil, fmt.Errorf("%q is not a time range; write it like 6h..7h", text)
	}
	outage := new(Outage)
	return outage, cmp.Or(outage.From.Set(from), outage.Until.Set(until))
}

func (o *Outage) covers(at Duration) bool { return o != nil && o.From <= at && at < o.Until }

// A Setup is the configuration of the consumer in one run.
type Setup struct {
	Key   string   `json:"key"` // names from KeyFields, joined by "+"
	Tiers Tiers    `json:"tiers"`
	TTL   Duration `json:"ttlSeconds"` // of the hot tier; the durable tier keeps all keys
	// FailurePolicy is required if the scenario has an outage.
	FailurePolicy dedup.FailurePolicy `json:"failurePolicy,omitzero"`
}

// Tiers selects the stores.
type Tiers string

// The choices of tiers.
const (
	HotTier     Tiers = "hot"     // a memory.Table
	DurableTier Tiers = "durable" // a dedup.Reference, which stands for a database
	BothTiers   Tiers = "both"    // a dedup.TwoTier of these, with claims in the durable tier
)

// The assumed latency of one call to each tier. It is added up, but does not delay the consumer.
const (
	hotLatency     = 200 * time.Nanosecond
	durableLatency = time.Millisecond
)

// A SimulateResult holds one run for each setup.
type SimulateResult struct {
	Schema   string   `json:"schema"`
	Basis    string   `json:"basis"`
	Scenario Scenario `json:"scenario"`
	Runs     []Run    `json:"runs"`
}

// A Run is the outcome of one setup. Once, Duplicated and Lost add up to the number of messages.
type Run struct {
	Setup Setup `json:"setup"`

	Once       int64 `json:"once"`
	Duplicated int64 `json:"duplicated"`
	// Lost counts the messages that were never applied, because another message had the same key.
	Lost   int64           `json:"lost"`
	Causes DuplicateCauses `json:"duplicateCauses"`

	Redeliveries int64 `json:"redeliveries"`
	// Late counts the redeliveries that were handled more than Setup.TTL after the first delivery.
	Late int64 `json:"lateRedeliveries"`

	Hot     TierUse `json:"hot"`
	Durable TierUse `json:"durable"`
	// LatencySeconds is the mean time per delivery in store calls; see [hotLatency].
	LatencySeconds float64 `json:"latencySeconds"`

	// Backlog is the number of deliveries that were waiting when the outage ended.
	Backlog int64 `json:"backlog"`
	// Drain is the time from the end of the outage until no delivery was waiting. It is nil without
	// a backlog, without Scenario.ConsumerRate, and if the messages ran out first.
	Drain *Duration `json:"drainSeconds"`
}

// DuplicateCauses counts each duplicated message under the first cause that applies.
type DuplicateCauses struct {
	KeyChanged   int64 `json:"keyChanged"`   // the redelivery had another key
	DuringOutage int64 `json:"duringOutage"` // the redelivery could not be checked
	AfterOutage  int64 `json:"afterOutage"`  // the first delivery could not be recorded
	Expired      int64 `json:"expired"`
	Flushed      int64 `json:"flushed"`
}

// TierUse counts the work of one tier.
type TierUse struct {
	Calls   int64 `json:"calls"`
	Skipped int64 `json:"skipped"` // deliveries that this tier reported as done
}

const (
	// resolution is the default resolution of the in-memory table. Arrivals are multiples of it, so expiry is exact.
	resolution = Duration(time.Millisecond)
	// maxDuration keeps sums of times within int64.
	maxDuration = Duration(5 * 365 * units.Day)
)

// simulateSetups runs each setup on the same deliveries. One seed determines the result. The function progress,
// if not nil, receives the finished share of the work.
//
// A handler takes no time and never crashes, so a claim is never left unfinished. simulateSetups returns an error
// if a parameter is invalid or ctx ends.
func simulateSetups(ctx context.Context, s Scenario, setups []Setup, progress func(share float64)) (*SimulateResult, error) {
	if err := s.validate(); err != nil {
		return nil, err
	}
	if len(setups) == 0 {
		return nil, errors.New("no setups: pass at least one")
	}
	for _, setup := range setups {
		if err := setup.validate(s); err != nil {
			return nil, err
		}
	}
	r := &SimulateResult{Schema: simulateSchema, Basis: "simulated", Scenario: s}
	for i, setup := range setups {
		c, err := newConsumer(s, setup)
		if err != nil {
			return nil, err
		}
		for d := range s.deliveries() {
			if err := c.consume(ctx, d); err != nil {
				return nil, err
			}
			if progress != nil && d.cause == firstDelivery && d.payment%1024 == 0 {
				progress((float64(i) + float64(d.payment)/float64(s.Messages)) / float64(len(setups)))
			}
		}
		r.Runs = append(r.Runs, c.result())
	}
	return r, nil
}

func (s Scenario) validate() error {
	deliveryRate := s.Rate * (1 + s.Redelivered)
	switch {
	case s.Messages < 1 || s.Messages > limits.DedupMessages:
		return fmt.Errorf("%d messages: must be between 1 and %s", s.Messages, units.FormatCount(limits.DedupMessages))
	case !(s.Rate > 0):
		return fmt.Errorf("rate %g: must be positive", s.Rate)
	case float64(s.Messages)/s.Rate > maxDuration.Seconds():
		return fmt.Errorf("%d messages at %g/s take more than 5 years: raise the rate", s.Messages, s.Rate)
	case !(s.Redelivered >= 0 && s.Redelivered <= 1):
		return fmt.Errorf("redelivered share %g: must be between 0 and 1", s.Redelivered)
	case s.ConsumerRate != 0 && !(s.ConsumerRate > deliveryRate):
		return fmt.Errorf("consumer rate %g/s: must exceed the %.6g deliveries per second, or no backlog ever drains",
			s.ConsumerRate, deliveryRate)
	}
	if err := s.Delay.validate(); err != nil {
		return fmt.Errorf("delay: %w", err)
	}
	// A failure after the last message would look harmless.
	end := s.arrival(s.Messages)
	for _, at := range s.Flushes {
		if at < 0 || at > end {
			return fmt.Errorf("flush at %s: the messages end at %s: choose an earlier time or more messages", at, end)
		}
	}
	switch o := s.Outage; {
	case o == nil:
	case o.From < 0 || o.Until <= o.From:
		return fmt.Errorf("outage %s..%s: the start must come first", o.From, o.Until)
	case o.Until > end:
		return fmt.Errorf("outage %s..%s: the messages end at %s: choose an earlier time or more messages", o.From, o.Until, end)
	}
	return nil
}

func (s Setup) validate(in Scenario) error {
	switch {
	case !slices.Contains([]Tiers{BothTiers, HotTier, DurableTier}, s.Tiers):
		return fmt.Errorf("tiers %q: choose both, hot or durable", s.Tiers)
	case s.TTL < 0 || s.TTL > maxDuration:
		return fmt.Errorf("ttl %s: must be between 0 and 5 years", s.TTL)
	case s.TTL%resolution != 0:
		return fmt.Errorf("ttl %s: must be a whole number of milliseconds", s.TTL)
	}
	if _, err := parseKey(s.Key); err != nil {
		return err
	}
	if in.Outage != nil {
		return s.FailurePolicy.Validate()
	}
	return nil
}

// ParseFailurePolicy parses fail-open or fail-closed.
func ParseFailurePolicy(text string) (dedup.FailurePolicy, error) {
	for _, policy := range []dedup.FailurePolicy{dedup.FailOpen, dedup.FailClosed} {
		if policy.String() == text {
			return policy, nil
		}
	}
	return 0, fmt.Errorf("failure policy %q: choose fail-open or fail-closed", text)
}
