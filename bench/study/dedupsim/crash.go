package dedupsim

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
	// LongLease is the defer policy with a lease that outlasts all deliveries. It shows the cost
	// of using the TTL as the lease.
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
