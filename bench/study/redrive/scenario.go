package redrive

import (
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

// Limits of a scenario, so that a run takes seconds and not hours.
const (
	MaxTicks    = 10_000
	MaxMessages = 1_000_000
	MaxLetters  = 1_000_000 // that one redrive makes: a broad rule brings them back for ever
	maxLags     = 1_000_000 // ticks × partitions
	maxList     = 100       // failures, and changes of the schema
)

// A Scenario is traffic, what fails of it, and the redrives that are compared. It is
// written in YAML, see [Read]. Times are ticks from 0, and a last one is included.
// Messages are numbered from 0 as they arrive.
type Scenario struct {
	Name       string `json:"name" jsonschema:"minLength=1,example=incident"`
	Question   string `json:"question,omitempty"`
	RandomSeed uint64 `json:"randomSeed,omitempty"` // draws the keys, unless they come in turn
	Ticks      int    `json:"ticks" jsonschema:"minimum=1,maximum=10000,example=200"`

	Messages    Messages  `json:"messages"`
	Topic       Topic     `json:"topic,omitempty"`
	Steps       []string  `json:"steps,omitempty" jsonschema:"minItems=1,minLength=1,uniqueItems=true,example=charge"` // of handling a message, each an effect; one unless given
	Failures    []Failure `json:"failures" jsonschema:"minItems=1"`
	Retries     Retries   `json:"retries,omitempty"`
	LateRetries Late      `json:"lateRetries,omitempty"`
	Schema      Schema    `json:"schema,omitempty"`
	Alerts      Alerts    `json:"alerts,omitempty"`
	Redrives    []Redrive `json:"redrives" jsonschema:"minItems=1"`

	// Unsafe allows redrives that go by age alone.
	Unsafe bool `json:"-"`
}

// Messages are the live traffic.
type Messages struct {
	PerTick int    `json:"perTick" jsonschema:"minimum=1,maximum=1000000,example=20"`
	Until   int    `json:"until,omitempty" jsonschema:"minimum=0"` // last tick with new ones; that of the run unless given
	Keys    int    `json:"keys" jsonschema:"minimum=1,maximum=1000000,example=40"`
	Law     string `json:"distribution,omitempty" jsonschema:"example=zipf:1.05"` // of the keys; they come in turn unless given
}

// A Topic is where messages wait.
type Topic struct {
	Partitions int    `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=1000,example=6"` // 1 unless given
	Client     string `json:"client,omitempty"`                                                   // whose mapping places keys; java unless given
	Capacity   int    `json:"capacity,omitempty" jsonschema:"minimum=1,example=8"`                // messages that a partition can handle in a tick; no limit unless given
}

// A Failure is why messages are not handled for a time.
type Failure struct {
	From int `json:"from" jsonschema:"minimum=0,example=100"`
	To   int `json:"to" jsonschema:"minimum=0,example=109"`
	// PerTick limits it to the first few messages that arrive in a tick: a leak. Without
	// it whatever is handled in that time fails: an outage.
	PerTick int `json:"perTick,omitempty" jsonschema:"minimum=1,example=2"`
	// Passing causes are gone when a message is replayed, even if others still meet them.
	Passing bool             `json:"passing,omitempty"`
	Step    string           `json:"step,omitempty"`    // that fails, after those before it succeeded; the first unless given
	Service string           `json:"service,omitempty"` // that does not answer
	Class   deadletter.Class `json:"class,omitempty"`   // of the error at arrival; unclassified unless given
}

// Retries come before quarantine.
type Retries struct {
	Attempts int  `json:"attempts,omitempty" jsonschema:"minimum=0,maximum=100,example=3"` // after the first
	Every    int  `json:"every,omitempty" jsonschema:"minimum=1,example=5"`                // ticks between them; 1 unless given
	Blocking bool `json:"blocking,omitempty"`                                              // the partition waits; else a retry topic takes the message and others pass it
}

// Late are messages of which a forgotten retry comes again, whatever became of them: it
// is how a message in quarantine may be done already.
type Late struct {
	Messages []Span `json:"messages,omitempty"`
	After    int    `json:"after,omitempty" jsonschema:"minimum=1,example=10"` // ticks since they arrived
}

// A Schema changes while messages wait.
type Schema struct {
	Changes []Change `json:"changes,omitempty"`
	Old     []Span   `json:"old,omitempty"` // messages written one version behind
	// Lenient decoders find the fields empty that they do not know; strict ones fail.
	Lenient bool `json:"lenient,omitempty"`
}

// A Change makes a new version of the schema.
type Change struct {
	At   int        `json:"at" jsonschema:"minimum=0,example=120"` // 0 is before the run
	Kind ChangeKind `json:"kind" jsonschema:"example=breaks"`
}

// Alerts are limits that are watched after each tick; those that are 0 are not.
type Alerts struct {
	Depth    int     `json:"depth,omitempty" jsonschema:"minimum=1,example=100"`           // more records than that wait
	Age      int     `json:"age,omitempty" jsonschema:"minimum=1,example=50"`              // ticks since the oldest was quarantined
	Success  float64 `json:"success,omitempty" jsonschema:"minimum=0,maximum=1"`           // share of replays that did not bounce, below that
	Baseline float64 `json:"baseline,omitempty" jsonschema:"minimum=0,example=2"`          // records that a tick usually brings
	Arrivals float64 `json:"arrivals,omitempty" jsonschema:"exclusiveMinimum=0,example=3"` // more than so many times the baseline
}

// A Redrive is one way to replay what is in the queue.
type Redrive struct {
	Name string `json:"name" jsonschema:"minLength=1,example=both checks"`

	// At is when records are approved, and again Every so many ticks. Those that arrive
	// later are not among them. Without a policy a person approves all that are there.
	At        int     `json:"at" jsonschema:"minimum=0,example=120"`
	Every     int     `json:"every,omitempty" jsonschema:"minimum=1"`
	Policy    *Policy `json:"policy,omitempty"`
	OlderThan int     `json:"olderThan,omitempty" jsonschema:"minimum=1"` // whatever is that old; needs Unsafe

	Retries *Retries `json:"retries,omitempty"` // before quarantine, instead of the scenario's

	Checks    Checks           `json:"checks,omitempty"`                                          // both unless given
	Order     deadletter.Order `json:"order,omitempty"`                                           // of the checks; schema-first unless given
	Claims    Claims           `json:"claims,omitempty"`                                          // step unless given
	Rate      Rate             `json:"rate,omitempty" jsonschema:"exclusiveMinimum=0,example=20"` // messages a tick, unlimited or safe; unlimited unless given
	Direction Direction        `json:"direction,omitempty"`
	Keys      KeyPolicy        `json:"keys,omitempty"`
	Retention int              `json:"retention,omitempty" jsonschema:"minimum=1"` // ticks until a record is archived that nobody approved; for ever unless given
}

// A Policy approves what it names, see [deadletter.Policy].
type Policy struct {
	Service string           `json:"service,omitempty"`
	Class   deadletter.Class `json:"class,omitempty"`
	From    int              `json:"from" jsonschema:"minimum=0"`
	To      int              `json:"to" jsonschema:"minimum=0"`
	Max     int              `json:"max,omitempty"`
}
