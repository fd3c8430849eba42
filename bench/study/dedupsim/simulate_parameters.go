package dedupsim

import "github.com/keyspread/keyspread/bench/consumer/dedup"

// SimulateParameters describe messages, what makes them come again, and the stores
// that should notice. [DefaultSimulation] returns a set that works; WhenDown has no
// default and must be chosen where there is an outage.
type SimulateParameters struct {
	Seed uint64 `json:"randomSeed"`  // determines the run to the byte
	Tick Span   `json:"tickSeconds"` // the stores count these; TTL and lease are whole numbers of them

	// Messages come one after the other at an even Rate per second.
	Messages int64   `json:"messages"`
	Rate     float64 `json:"rate"`

	// Redelivered is the share of the messages that come again, 0…1; each of them
	// Chain times, one Delay after the other.
	Redelivered float64 `json:"redelivered"`
	Chain       int     `json:"chain"`
	Delay       Delay   `json:"delay"`
	Causes      Causes  `json:"causes"`

	// EffectTime is how long an effect takes from claim to completion.
	EffectTime Span `json:"effectSeconds"`
	// SlowShare of the claims take SlowTime instead: longer than the lease, they
	// are taken over.
	SlowShare float64 `json:"slowShare"`
	SlowTime  Span    `json:"slowSeconds"`
	// RetryAfter is when a delivery that must wait comes again.
	RetryAfter Span `json:"retryAfterSeconds"`
	// StuckFor is the wait that people call stuck.
	StuckFor Span `json:"stuckForSeconds"`
	// Drain is how long after the last scheduled delivery the run goes on; what
	// still waits then is stuck.
	Drain Span `json:"drainSeconds"`

	Key        string `json:"key"`        // fields that make the dedup key, joined by +: see [MessageFields]
	Users      int64  `json:"users"`      // that the messages belong to
	Amounts    int64  `json:"amounts"`    // different amounts
	Recipients int64  `json:"recipients"` // of one e-mail: as many messages share an email_id

	Hot        bool   `json:"hot"`
	TTL        Span   `json:"ttlSeconds"` // of completions in the hot tier; 0 remembers nothing
	Lease      Span   `json:"leaseSeconds"`
	Sliding    bool   `json:"sliding"`
	Durable    bool   `json:"durable"`
	DurableTTL Span   `json:"durableTtlSeconds"` // 0 for ever
	Claims     string `json:"claims"`            // where two tiers claim: durable or hot
	Promotion  string `json:"promotion"`         // what a copy from durable to hot gets: refreshes or keeps-time

	// InProgress is what a delivery does that meets an unfinished claim: wait, or
	// skip, which acknowledges it.
	InProgress string `json:"inProgress"`

	Filter         string  `json:"filter"`         // none, prefilter, certain (maybe is taken for seen) or blind (trusted after a wipe)
	FalsePositives float64 `json:"falsePositives"` // wanted rate at FilterKeys
	FilterKeys     int64   `json:"filterKeys"`     // 0 is Messages
	// FilterRebuild is how long after a flush a prefilter has been rebuilt from the
	// durable tier; until then nothing is certainly new.
	FilterRebuild Span `json:"filterRebuildSeconds"`

	FlushHot []Span         `json:"flushHotSeconds"`   // when the hot tier, and a filter, lose everything
	Outage   *StoreOutage   `json:"outage"`            // null for none
	WhenDown dedup.WhenDown `json:"whenDown,omitzero"` // required with an outage: there is no default
	Capacity float64        `json:"capacity"`          // deliveries per second that the consumers can handle; 0 is without limit

	HotLatency     Span `json:"hotLatencySeconds"` // of one call, modelled
	DurableLatency Span `json:"durableLatencySeconds"`

	// Trace replaces the generated messages: exactly these deliveries, by time.
	Trace []Delivery `json:"trace,omitempty"`
}

// Causes are weights of why a message comes again: none of them need sum to 1.
type Causes struct {
	// Crash: the consumer dies before it acknowledges, at one of four steps.
	Crash   float64 `json:"crash"`
	CrashAt CrashAt `json:"crashAt"`
	// Blip: the acknowledgement is lost on its way.
	Blip float64 `json:"blip"`
	// Retry: the producer did not hear back and sends again, with a new timestamp.
	Retry float64 `json:"retry"`
}

// CrashAt are weights of the steps at which a consumer crashes.
type CrashAt struct {
	BeforeClaim float64 `json:"beforeClaim"`
	AfterClaim  float64 `json:"afterClaim"`  // before the effect
	AfterEffect float64 `json:"afterEffect"` // before the mark
	AfterMark   float64 `json:"afterMark"`   // before the acknowledgement
}

// A StoreOutage is a time in which a tier cannot be asked: from From, until just
// before Until.
type StoreOutage struct {
	From  Span   `json:"fromSeconds"`
	Until Span   `json:"untilSeconds"`
	Tier  string `json:"tier"` // hot, durable, or all
}

// A Delivery of a trace.
type Delivery struct {
	At     Span              `json:"atSeconds"`
	Effect int64             `json:"effect"`          // what should happen once: equal numbers are the same thing
	Fields map[string]string `json:"fields"`          // delivery_id and payload_hash are filled in where missing
	Crash  string            `json:"crash,omitempty"` // before-claim, after-claim, after-effect, after-mark; empty for none
}

// MessageFields are the fields of generated messages, from which keys are made.
func MessageFields() []string {
	return []string{
		"payment_id", "user_id", "amount", "currency", "timestamp", "payload_hash",
		"email_id", "recipient", "delivery_id",
	}
}
