package dedupsim

// CrashSchema is the schema of a saved [CrashResult].
const CrashSchema = "keyspread/dedup-crash/v1"

// CrashParameters are the clock and the deliveries of the matrix; all are ticks.
// [DefaultCrash] returns those of the example.
type CrashParameters struct {
	TTL   int64 `json:"ttlTicks"`   // of a completion in the hot tier
	Lease int64 `json:"leaseTicks"` // of an unfinished claim
	// Redeliveries are the schedules: ticks after 0 at which the message returns
	// until it is acknowledged.
	Redeliveries [][]int64 `json:"redeliveriesTicks"`
}

// A CrashResult is what becomes of one message whose first delivery crashes.
type CrashResult struct {
	Schema     string          `json:"schema"`
	Basis      string          `json:"basis"` // modelled
	Parameters CrashParameters `json:"parameters"`
	Policies   []CrashPolicy   `json:"policies"`
	// LongLease is defer with a lease that outlives all deliveries, as one has it who
	// takes the dedup lifetime for the lease.
	LongLease CrashPolicy   `json:"longLease"`
	Choices   []StoreChoice `json:"choices"` // which store survives what
	Warnings  []string      `json:"warnings"`
	Advice    []string      `json:"advice"`
}

// A CrashPolicy is one way to handle a delivery, in every run.
type CrashPolicy struct {
	Name      string     `json:"name"` // script, defer, transaction, downstream-key
	Rule      string     `json:"rule"` // in words
	Runs      int        `json:"runs"`
	Once      int        `json:"once"`
	Lost      int        `json:"lost"`
	Duplicate int        `json:"duplicate"`
	Stuck     int        `json:"stuck"`
	Cells     []CrashRun `json:"cells"`
}

// A CrashRun is one cell of the matrix.
type CrashRun struct {
	CrashAt      string  `json:"crashAt"` // before-claim, after-claim, after-effect, after-mark
	Redeliveries []int64 `json:"redeliveriesTicks"`
	HotLost      bool    `json:"hotLost"` // the hot tier is empty from just before the first redelivery on
	// Verdict is once, lost (acknowledged, never applied), duplicate, or stuck: not
	// acknowledged at the last delivery.
	Verdict   string   `json:"verdict"`
	Applied   int      `json:"applied"`
	AppliedAt []int64  `json:"appliedAtTicks"`
	AckedAt   *int64   `json:"ackedAtTick"` // null if it never was
	Story     []string `json:"story"`       // one sentence per delivery
}

// A StoreChoice is one place for dedup records: what it survives and what it costs.
type StoreChoice struct {
	Store string `json:"store"` // in memory, redis, relational
	// Survives tells which of the dangers the store stands, by name of the danger:
	// yes, no, or the condition.
	Survives []Survival `json:"survives"`
	Latency  string     `json:"latency"`
	Expiry   string     `json:"expiry"`
	UseWhen  string     `json:"useWhen"`
	// Policy is the row of the matrix that this store can have at best.
	Policy string `json:"policy"`
}

// A Survival says what a store does in one danger.
type Survival struct {
	Danger string `json:"danger"`
	Answer string `json:"answer"` // yes, no, or on a condition
	Why    string `json:"why"`
}
