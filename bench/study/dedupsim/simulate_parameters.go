package dedupsim

import "github.com/keyspread/keyspread/bench/consumer/dedup"

// SimulateParameters describes the traffic, redeliveries and stores of a run. Start from
// [DefaultSimulation].
type SimulateParameters struct {
	Seed uint64   `json:"randomSeed"`  // equal seeds give identical results
	Tick Duration `json:"tickSeconds"` // clock resolution; TTLs and the lease must be multiples of it

	// Messages arrive at a constant Rate per second.
	Messages int64   `json:"messages"`
	Rate     float64 `json:"rate"`

	// Redelivered is the fraction of messages that are redelivered. Each of them arrives
	// Redeliveries more times, with gaps drawn from Delay.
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
	// StuckFor is the threshold for reporting a long wait.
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
	FalsePositives float64 `json:"falsePositives"` // target rate with FilterKeys keys
	FilterKeys     int64   `json:"filterKeys"`     // defaults to Messages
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
