package dedupsim

// SimulateSchema is the schema of a saved [SimulateResult].
const SimulateSchema = "keyspread/dedup-simulate/v1"

// A SimulateResult holds one run per set of parameters, in the order given, and
// perhaps a slip curve.
type SimulateResult struct {
	Schema   string      `json:"schema"`
	Basis    string      `json:"basis"` // modelled
	Runs     []*Run      `json:"runs"`
	Slip     []SlipPoint `json:"slip"` // by TTL; empty unless asked for
	Warnings []string    `json:"warnings"`
	Advice   []string    `json:"advice"`
}

// A Run is what became of the messages. Counts of effects say what became of each
// thing that should happen once; counts of deliveries say what consumers did.
type Run struct {
	Label      string             `json:"label"` // the parameters in which runs differ
	Parameters SimulateParameters `json:"parameters"`

	Effects      int64 `json:"effects"`      // that should happen once each
	Deliveries   int64 `json:"deliveries"`   // first ones, redeliveries and retries after a wait
	Redeliveries int64 `json:"redeliveries"` // without retries after a wait

	// Once + Twice + Lost + Stuck = Effects.
	Once  int64 `json:"once"`
	Twice int64 `json:"twice"` // happened twice or more often
	Lost  int64 `json:"lost"`  // acknowledged and never happened
	Stuck int64 `json:"stuck"` // never happened and still waits at the end

	// Waited are the effects of which a delivery met the unfinished claim of somebody
	// else and had to come again; WaitMax is the longest time until one of them
	// happened or was acknowledged, or until the end. StuckFor are those that waited
	// for at least the parameter of that name, whatever became of them. What waits for
	// a store that is down is not among them: see OutageUse.
	Waited   int64 `json:"waited"`
	WaitMax  Span  `json:"waitMaxSeconds"`
	StuckFor int64 `json:"stuckFor"`

	Applications     int64 `json:"applications"`     // times that anything happened: charges, sends
	MissedDuplicates int64 `json:"missedDuplicates"` // applications beyond the first of an effect
	FalseMerges      int64 `json:"falseMerges"`      // effects skipped because another has the same key

	Why   []Reason  `json:"why"`   // of each missed duplicate and each loss, most frequent first
	Tiers []TierUse `json:"tiers"` // hot and durable, as far as there are

	FilterAsked     int64    `json:"filterAsked"`
	FilterMaybe     int64    `json:"filterMaybe"`     // keys that may have been there, false positives included
	FilterFalse     int64    `json:"filterFalse"`     // false positives: maybe, and never added
	FalsePositive   *float64 `json:"falsePositive"`   // filterFalse / keys asked for that were never added; null without
	FilterDropped   int64    `json:"filterDropped"`   // effects lost because maybe was taken for seen
	FilterRebuilds  int64    `json:"filterRebuilds"`  // from the durable tier, after the filter had lost its keys
	DurableReads    int64    `json:"durableReads"`    // lookups that claim nothing; a claim there is a call too, see Tiers
	DurableReadRate *float64 `json:"durableReadRate"` // of the deliveries; null without deliveries or without a durable tier

	// PeakEntries is the largest number of records in the hot tier that are not
	// expired, of 128 samples; without a hot tier it is 0.
	PeakEntries int64 `json:"peakEntries"`

	Latency LatencyUse `json:"latency"`
	Outage  *OutageUse `json:"outage"` // null without an outage
	Causes  []Cause    `json:"causes"` // of redeliveries
}

// A Reason is why effects happened again or never.
type Reason struct {
	Kind   string `json:"kind"`   // duplicate or loss
	Reason string `json:"reason"` // a word, such as forgotten or false-merge
	Count  int64  `json:"count"`
	Text   string `json:"text"` // the reason in words, and what helps
}

// A TierUse is how often a tier was asked.
type TierUse struct {
	Tier    string `json:"tier"`    // hot or durable
	Concern string `json:"concern"` // what the tier is there for
	Calls   int64  `json:"calls"`   // of every kind
	Reads   int64  `json:"reads"`   // lookups that claim nothing
	Claims  int64  `json:"claims"`
	Hits    int64  `json:"hits"`   // reads and claims that met a record
	Writes  int64  `json:"writes"` // claims that won, completions, releases and copies
	Errors  int64  `json:"errors"` // calls while the tier was down
}

// LatencyUse is what the dedup calls cost a delivery, from one constant per call
// and tier. It is modelled: no queue, no network beyond the constant.
type LatencyUse struct {
	MeanSeconds    float64 `json:"meanSeconds"`    // hot and durable together, per delivery
	HotSeconds     float64 `json:"hotSeconds"`     // per delivery
	DurableSeconds float64 `json:"durableSeconds"` // per delivery
}

// An OutageUse is what an outage did, as arithmetic expects it and as the run had
// it. Expectations follow the tier that is down, the policy, and how many of the
// redeliveries have come by then; they are null where arithmetic cannot tell, and
// Notes say why.
type OutageUse struct {
	Arrived int64 `json:"arrived"` // deliveries due while the tier was down

	// Duplicates are effects applied again because the tier was down, and not those
	// that would have been applied again anyway, such as after a crash.
	Duplicates         int64    `json:"duplicates"`
	ExpectedDuplicates *float64 `json:"expectedDuplicates"`
	// LaterDuplicates happen after the outage, to effects that first happened in
	// it: failing open leaves no records.
	LaterDuplicates         int64    `json:"laterDuplicates"`
	ExpectedLaterDuplicates *float64 `json:"expectedLaterDuplicates"`

	// Backlog are the deliveries that wait when the tier is back.
	Backlog         int64    `json:"backlog"`
	ExpectedBacklog *float64 `json:"expectedBacklog"`
	// Drain is the time after the outage until nothing waits any more while messages
	// go on coming; null where nothing waited, where it never ends, without a
	// capacity, and if the messages end before.
	Drain         *Span `json:"drainSeconds"`
	ExpectedDrain *Span `json:"expectedDrainSeconds"`

	// Delayed are the deliveries that were taken later than they came, because of the
	// outage or of the backlog that it left; DelayMean and DelayMax are by how much.
	Delayed   int64 `json:"delayed"`
	DelayMean Span  `json:"delayMeanSeconds"`
	DelayMax  Span  `json:"delayMaxSeconds"`

	Waiting []WaitingPoint `json:"waiting"` // from the beginning of the outage until nothing waits, or messages end
	Notes   []string       `json:"notes"`   // what is null, and why
}

// A WaitingPoint is how many deliveries wait at an instant.
type WaitingPoint struct {
	At         Span  `json:"atSeconds"`
	Deliveries int64 `json:"deliveries"`
}

// A Cause of redeliveries.
type Cause struct {
	Cause        string `json:"cause"` // crash, blip, retry, trace
	Redeliveries int64  `json:"redeliveries"`
	Missed       int64  `json:"missedDuplicates"`
	Text         string `json:"text"`
}

// A SlipPoint is the share of redeliveries that come when the hot tier has
// forgotten the first delivery.
type SlipPoint struct {
	TTL          Span    `json:"ttlSeconds"`
	Redeliveries int64   `json:"redeliveries"`
	Slipped      int64   `json:"slipped"` // simulated with the hot tier alone
	Share        float64 `json:"share"`
	// Expected is the chance by the distribution of the delay that a redelivery is
	// later than the TTL.
	Expected float64 `json:"expected"`
	// WithDurable is what slips with a durable tier behind.
	WithDurable int64 `json:"withDurable"`
	PeakEntries int64 `json:"peakEntries"`
}
