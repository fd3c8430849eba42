package redrive

import (
	"embed"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

// These limits keep a run within seconds.
const (
	MaxTicks    = 10_000
	MaxMessages = 1_000_000
	MaxLetters  = 1_000_000 // dead letters per redrive; failed replays can add them indefinitely
	maxLags     = 1_000_000 // ticks × partitions
	maxList     = 100       // failures or schema changes
)

// A Scenario describes traffic, failures and the redrives to compare. Ticks and messages are
// numbered from 0, and ranges are inclusive.
type Scenario struct {
	Name       string `json:"name" jsonschema:"minLength=1,example=incident"`
	Question   string `json:"question,omitempty"`
	RandomSeed uint64 `json:"randomSeed,omitempty"` // used with Messages.Distribution
	Ticks      int    `json:"ticks" jsonschema:"minimum=1,maximum=10000,example=200"`

	Messages    Messages    `json:"messages"`
	Topic       Topic       `json:"topic,omitempty"`
	Steps       []string    `json:"steps,omitempty" jsonschema:"minItems=1,minLength=1,uniqueItems=true,example=charge"` // effects per message; default one
	Failures    []Failure   `json:"failures" jsonschema:"minItems=1"`
	Retries     Retries     `json:"retries,omitempty"`
	LateRetries LateRetries `json:"lateRetries,omitempty"`
	Schema      Schema      `json:"schema,omitempty"`
	Alerts      Alerts      `json:"alerts,omitempty"`
	Redrives    []Redrive   `json:"redrives" jsonschema:"minItems=1"`

	// Unsafe allows redrives that select records only by age.
	Unsafe bool `json:"-"`
}

// Messages describes the live traffic.
type Messages struct {
	PerTick      int    `json:"perTick" jsonschema:"minimum=1,maximum=1000000,example=20"`
	Until        int    `json:"until,omitempty" jsonschema:"minimum=0"` // last tick with traffic; default the whole run
	Keys         int    `json:"keys" jsonschema:"minimum=1,maximum=1000000,example=40"`
	Distribution string `json:"distribution,omitempty" jsonschema:"example=zipf:1.05"` // default round-robin
}

// A Topic describes the source topic.
type Topic struct {
	Partitions int    `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=1000,example=6"` // default 1
	Client     string `json:"client,omitempty"`                                                   // selects the partitioner; default java
	Capacity   int    `json:"capacity,omitempty" jsonschema:"minimum=1,example=8"`                // messages per tick and partition; default unlimited
}

// A Failure makes processing fail during a range of ticks.
type Failure struct {
	From int `json:"from" jsonschema:"minimum=0,example=100"`
	To   int `json:"to" jsonschema:"minimum=0,example=109"`
	// PerTick, if set, makes the failure partial: only the first PerTick new messages of each tick
	// fail.
	PerTick int `json:"perTick,omitempty" jsonschema:"minimum=1,example=2"`
	// Transient means that the failure does not affect replayed messages.
	Transient bool             `json:"passing,omitempty"`
	Step      string           `json:"step,omitempty"`    // the failing step; default the first
	Service   string           `json:"service,omitempty"` // the unavailable service
	Class     deadletter.Class `json:"class,omitempty"`   // default unclassified
}

// Retries configures retries before a message is dead-lettered.
type Retries struct {
	Attempts int  `json:"attempts,omitempty" jsonschema:"minimum=0,maximum=100,example=3"` // excluding the first
	Every    int  `json:"every,omitempty" jsonschema:"minimum=1,example=5"`                // ticks between attempts; default 1
	Blocking bool `json:"blocking,omitempty"`                                              // block the partition instead of using a retry topic
}

// LateRetries lists messages that are delivered again after a delay. Such a retry can apply a
// message's effect while the message is in the dead-letter queue.
type LateRetries struct {
	Messages []Range `json:"messages,omitempty"`
	After    int     `json:"after,omitempty" jsonschema:"minimum=1,example=10"` // ticks after arrival
}

// A Schema describes how the message schema evolves.
type Schema struct {
	Changes []Change `json:"changes,omitempty"`
	Old     []Range  `json:"old,omitempty"` // messages produced with the previous version
	// Lenient makes the decoder misread incompatible messages instead of failing.
	Lenient bool `json:"lenient,omitempty"`
}

// A Change introduces a new schema version.
type Change struct {
	At   int        `json:"at" jsonschema:"minimum=0,example=120"` // 0 means before the run
	Kind ChangeKind `json:"kind" jsonschema:"example=breaks"`
}

// Alerts holds thresholds that are evaluated after each tick. Zero disables an alert.
type Alerts struct {
	Depth    int     `json:"depth,omitempty" jsonschema:"minimum=1,example=100"`           // maximum queued records
	Age      int     `json:"age,omitempty" jsonschema:"minimum=1,example=50"`              // maximum age in ticks
	Success  float64 `json:"success,omitempty" jsonschema:"minimum=0,maximum=1"`           // minimum replay success rate
	Baseline float64 `json:"baseline,omitempty" jsonschema:"minimum=0,example=2"`          // normal dead letters per tick
	Arrivals float64 `json:"arrivals,omitempty" jsonschema:"exclusiveMinimum=0,example=3"` // maximum multiple of Baseline
}

// A Redrive is one strategy for replaying the queue.
type Redrive struct {
	Name string `json:"name" jsonschema:"minLength=1,example=both checks"`

	// At is the tick of the first approval, and Every the interval between further approvals.
	// Without Policy or OlderThan, all waiting records are approved.
	At        int     `json:"at" jsonschema:"minimum=0,example=120"`
	Every     int     `json:"every,omitempty" jsonschema:"minimum=1"`
	Policy    *Policy `json:"policy,omitempty"`
	OlderThan int     `json:"olderThan,omitempty" jsonschema:"minimum=1"` // selects by age; requires Unsafe

	Retries *Retries `json:"retries,omitempty"` // overrides Scenario.Retries

	Checks    Checks           `json:"checks,omitempty"`                                          // default both
	Order     deadletter.Order `json:"order,omitempty"`                                           // default schema-first
	Claims    Claims           `json:"claims,omitempty"`                                          // default step
	Rate      Rate             `json:"rate,omitempty" jsonschema:"exclusiveMinimum=0,example=20"` // default unlimited
	Direction Direction        `json:"direction,omitempty"`
	Keys      KeyPolicy        `json:"keys,omitempty"`
	Retention int              `json:"retention,omitempty" jsonschema:"minimum=1"` // ticks until an unapproved record expires; default never
}

// A Policy is a [deadletter.Policy] with times in ticks.
type Policy struct {
	Service string           `json:"service,omitempty"`
	Class   deadletter.Class `json:"class,omitempty"`
	From    int              `json:"from" jsonschema:"minimum=0"`
	To      int              `json:"to" jsonschema:"minimum=0"`
	Max     int              `json:"max,omitempty"`
}

//go:embed *.yaml
var embedded embed.FS

var library = config.Library{Files: embedded}

// Names lists the embedded scenarios in alphabetical order.
func Names() []string { return library.Names() }

// Embedded returns the YAML and file name of an embedded scenario.
func Embedded(name string) (content io.Reader, file string, err error) { return library.Open(name) }

// Read parses and validates a YAML scenario. name is the file name for errors, which wrap
// [*config.Error]. unsafe sets [Scenario.Unsafe].
func Read(r io.Reader, name string, unsafe bool) (*Scenario, error) {
	s, doc, err := config.Load(r, name, Scenario{Unsafe: unsafe})
	if err != nil {
		return nil, err
	}
	if invalid := (*fieldError)(nil); errors.As(s.Validate(), &invalid) {
		e := doc.ErrorAt(invalid.Field, invalid.Problem, invalid.Fix)
		e.Err = invalid.Err
		return nil, e
	}
	return s, nil
}

// Enumerations used in scenarios.
type (
	ChangeKind string // compatibility of a schema change
	Checks     string // checks that run before a replay
	Claims     string // scope of a dedup claim
	Direction  string // replay order
	KeyPolicy  string // handling of keys that have a dead letter
)

// The first value of each optional enumeration is its default.
const (
	Compatible ChangeKind = "compatible" // old messages remain readable
	Converts   ChangeKind = "converts"   // old messages can be converted
	Breaks     ChangeKind = "breaks"     // old messages are unusable

	BothChecks  Checks = "both"
	SchemaOnly  Checks = "schema"
	Idempotency Checks = "idempotency"
	NoCheck     Checks = "none" // NoCheck and SchemaOnly also disable dedup in the consumer

	EachStep     Claims = "step"
	WholeMessage Claims = "message" // a replay repeats the steps that had succeeded

	FIFO Direction = "fifo"
	LIFO Direction = "lifo"

	SkipAhead     KeyPolicy = "skip-ahead"     // later messages are processed immediately
	HoldKey       KeyPolicy = "hold"           // later messages are dead-lettered too
	SequenceGuard KeyPolicy = "sequence-guard" // stale replays are dropped; unsafe for deltas such as payments
)

// Names implements config.Enum.
func (ChangeKind) Names() []string { return names(Compatible, Converts, Breaks) }

// Names implements config.Enum.
func (Checks) Names() []string { return names(BothChecks, SchemaOnly, Idempotency, NoCheck) }

// Names implements config.Enum.
func (Claims) Names() []string { return names(EachStep, WholeMessage) }

// Names implements config.Enum.
func (Direction) Names() []string { return names(FIFO, LIFO) }

// Names implements config.Enum.
func (KeyPolicy) Names() []string { return names(SkipAhead, HoldKey, SequenceGuard) }

func names[T ~string](all ...T) (list []string) {
	for _, name := range all {
		list = append(list, string(name))
	}
	return list
}

// A Rate is a replay rate in messages per tick.
type Rate float64

// Special rates. The zero Rate is also unlimited.
const (
	Unlimited Rate = math.MaxFloat64
	// Safe selects [Drain.SafeRate].
	Safe Rate = math.SmallestNonzeroFloat64
)

func (r Rate) String() string {
	switch r {
	case Unlimited, 0:
		return "unlimited"
	case Safe:
		return "safe"
	}
	return strconv.FormatFloat(float64(r), 'g', -1, 64)
}

// MarshalText implements encoding.TextMarshaler.
func (r Rate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Rate) UnmarshalText(text []byte) error {
	switch string(text) {
	case "unlimited":
		*r = Unlimited
	case "safe":
		*r = Safe
	default:
		x, err := strconv.ParseFloat(string(text), 64)
		if err != nil || !(x > 0 && x <= MaxMessages) {
			return fmt.Errorf("invalid rate %q: use unlimited, safe, or messages per tick, e.g. 20", text)
		}
		*r = Rate(x)
	}
	return nil
}

// A Range is an inclusive range of message numbers, written like 2000..2011.
type Range struct{ First, Last int }

// MarshalText implements encoding.TextMarshaler.
func (s Range) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%d..%d", s.First, s.Last), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Range) UnmarshalText(text []byte) error {
	first, last, _ := strings.Cut(string(text), "..")
	a, err := strconv.Atoi(first)
	b, invalid := strconv.Atoi(last)
	if err != nil || invalid != nil || a < 0 || b < a {
		return fmt.Errorf("invalid message range %q: use FIRST..LAST, e.g. 2000..2011", text)
	}
	*s = Range{a, b}
	return nil
}

func within(spans []Range, message int) bool {
	for _, s := range spans {
		if s.First <= message && message <= s.Last {
			return true
		}
	}
	return false
}
