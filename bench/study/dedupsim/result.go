package dedupsim

// SimulateSchema identifies the JSON format of a [SimulateResult].
const SimulateSchema = "keyspread/dedup-simulate/v1"

// A SimulateResult holds one run per parameter set, in the order given.
type SimulateResult struct {
	Schema   string     `json:"schema"`
	Basis    string     `json:"basis"`
	Runs     []*Run     `json:"runs"`
	ByTTL    []TTLPoint `json:"slip"` // filled in by the caller from [SweepTTL]
	Warnings []string   `json:"warnings"`
	Advice   []string   `json:"advice"`
}

// A Run is the result of one simulation. Each effect should be applied exactly once, however often
// its message is delivered.
type Run struct {
	Label      string             `json:"label"` // the parameters that differ between runs
	Parameters SimulateParameters `json:"parameters"`

	Effects      int64 `json:"effects"`
	Deliveries   int64 `json:"deliveries"`   // includes redeliveries and retries that waited for a claim
	Redeliveries int64 `json:"redeliveries"` // excludes retries that waited for a claim

	// Once + Twice + Lost + Stuck = Effects.
	Once  int64 `json:"once"`
	Twice int64 `json:"twice"` // applied more than once
	Lost  int64 `json:"lost"`  // acknowledged but never applied
	Stuck int64 `json:"stuck"` // neither applied nor acknowledged by the end

	// Waited counts effects that had to wait for another consumer's claim, and WaitMax is the
	// longest such wait. StuckFor counts waits of at least Parameters.StuckFor. Waiting for an
	// unavailable store is reported in Outage instead.
	Waited   int64    `json:"waited"`
	WaitMax  Duration `json:"waitMaxSeconds"`
	StuckFor int64    `json:"stuckFor"`

	Applications     int64 `json:"applications"`     // effects applied, including duplicates
	MissedDuplicates int64 `json:"missedDuplicates"` // repeated applications of effects
	FalseMerges      int64 `json:"falseMerges"`      // effects skipped because another has the same key

	Reasons []Reason    `json:"why"` // causes of duplicates and losses, most frequent first
	Tiers   []TierStats `json:"tiers"`

	FilterAsked     int64    `json:"filterAsked"`
	FilterMaybe     int64    `json:"filterMaybe"`     // matches, including false positives
	FilterFalse     int64    `json:"filterFalse"`     // false positives
	FalsePositive   *float64 `json:"falsePositive"`   // FilterFalse / lookups of new keys; nil if none
	FilterDropped   int64    `json:"filterDropped"`   // effects lost to false positives
	FilterRebuilds  int64    `json:"filterRebuilds"`  // rebuilds after a flush
	DurableReads    int64    `json:"durableReads"`    // lookups, excluding claims
	DurableReadRate *float64 `json:"durableReadRate"` // per delivery; nil without a durable tier

	// PeakEntries is the largest sampled number of live records in the hot tier.
	PeakEntries int64 `json:"peakEntries"`

	Latency LatencyStats `json:"latency"`
	Outage  *OutageStats `json:"outage"` // nil without an outage
	Causes  []Cause      `json:"causes"`
}

// A Reason counts the duplicates or losses with one cause.
type Reason struct {
	Kind   string `json:"kind"`   // duplicate or loss
	Reason string `json:"reason"` // identifier, e.g. forgotten or false-merge
	Count  int64  `json:"count"`
	Text   string `json:"text"` // explanation and remedy
}

// TierStats counts the calls to one tier.
type TierStats struct {
	Tier    string `json:"tier"` // hot or durable
	Purpose string `json:"concern"`
	Calls   int64  `json:"calls"`
	Reads   int64  `json:"reads"` // lookups, excluding claims
	Claims  int64  `json:"claims"`
	Hits    int64  `json:"hits"`   // reads and claims that found a record
	Writes  int64  `json:"writes"` // successful claims, completions, releases and promotions
	Errors  int64  `json:"errors"` // calls while the tier was down
}

// LatencyStats is the mean store latency per delivery, assuming a constant time per call.
// MeanSeconds is the sum over both tiers.
type LatencyStats struct {
	MeanSeconds    float64 `json:"meanSeconds"`
	HotSeconds     float64 `json:"hotSeconds"`
	DurableSeconds float64 `json:"durableSeconds"`
}

// OutageStats holds the simulated impact of an outage and its analytical expectation. An Expected
// field is nil if no formula applies.
type OutageStats struct {
	Arrived int64 `json:"arrived"` // deliveries due while the tier was down

	// Duplicates counts the duplicates caused during the outage. It excludes duplicates with other
	// causes, such as a crash.
	Duplicates         int64    `json:"duplicates"`
	ExpectedDuplicates *float64 `json:"expectedDuplicates"`
	// LaterDuplicates counts duplicates after the outage, caused by effects that were not recorded
	// during it.
	LaterDuplicates         int64    `json:"laterDuplicates"`
	ExpectedLaterDuplicates *float64 `json:"expectedLaterDuplicates"`

	// Backlog is the number of queued deliveries when the outage ends.
	Backlog         int64    `json:"backlog"`
	ExpectedBacklog *float64 `json:"expectedBacklog"`
	// Drain is the time from the end of the outage until the backlog is empty. It is nil without a
	// backlog or a capacity limit, and if messages stop arriving first.
	Drain         *Duration `json:"drainSeconds"`
	ExpectedDrain *Duration `json:"expectedDrainSeconds"`

	// Delayed counts the deliveries that queued because of the outage or its backlog.
	Delayed   int64    `json:"delayed"`
	DelayMean Duration `json:"delayMeanSeconds"`
	DelayMax  Duration `json:"delayMaxSeconds"`

	Waiting []BacklogPoint `json:"waiting"` // backlog over time
	Notes   []string       `json:"notes"`   // explanations for nil fields
}

// A BacklogPoint is one sample of the backlog.
type BacklogPoint struct {
	At         Duration `json:"atSeconds"`
	Deliveries int64    `json:"deliveries"`
}

// A Cause counts the redeliveries and resulting duplicates with one cause.
type Cause struct {
	Cause        string `json:"cause"` // crash, blip, retry, trace
	Redeliveries int64  `json:"redeliveries"`
	Missed       int64  `json:"missedDuplicates"`
	Text         string `json:"text"`
}

// A TTLPoint is the duplicate rate at one hot tier TTL.
type TTLPoint struct {
	TTL          Duration `json:"ttlSeconds"`
	Redeliveries int64    `json:"redeliveries"`
	Duplicates   int64    `json:"slipped"` // duplicates with only the hot tier
	Share        float64  `json:"share"`
	// Expected is the probability that the redelivery delay exceeds the TTL.
	Expected float64 `json:"expected"`
	// WithDurable counts the duplicates when a durable tier is added.
	WithDurable int64 `json:"withDurable"`
	PeakEntries int64 `json:"peakEntries"`
}
