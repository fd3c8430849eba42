package rebuild

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// A Scenario describes an event history and its read models. The json tags give the YAML field
// names.
type Scenario struct {
	Name       string        `json:"name" jsonschema:"minLength=1,example=ledger"`
	Question   string        `json:"question,omitempty"`
	RandomSeed scenario.Seed `json:"randomSeed,omitempty"`

	ReadModels ReadModels `json:"readModels"`
	History    History    `json:"history"`
	Changefeed Feed       `json:"changefeed"`

	Partitions int              `json:"partitions" jsonschema:"minimum=1,maximum=10000,example=12"`
	GrowTo     int              `json:"growTo,omitempty" jsonschema:"minimum=1,maximum=10000,example=24"` // planned partition count; optional
	Rate       units.RecordRate `json:"rate" positive:"true" jsonschema:"example=5000/s"`                 // write throughput of one worker
	Live       units.RecordRate `json:"live,omitempty"`                                                   // event rate during the rebuild; defaults to the historical mean
}

// ReadModels describes the read models that are built from the history. Back is how far back they
// need events.
type ReadModels struct {
	Back    Days    `json:"back" positive:"true" jsonschema:"example=7y"`
	Count   int     `json:"count" jsonschema:"minimum=1,maximum=10000,example=3"`
	Changes PerYear `json:"changes" jsonschema:"example=2/y"` // how often a read model is added or changed

	At    Days  `json:"at,omitempty" positive:"true" jsonschema:"example=5y"` // age of the history at the rebuild; defaults to its length
	Audit Audit `json:"audit,omitempty"`
	Team  Team  `json:"team,omitempty"`
}

// Audit is the required audit trail: none, what changed, or also why it changed.
type Audit string

// Names implements config.Enum.
func (Audit) Names() []string { return []string{"none", "what", "why"} }

// Team states whether the team has time to maintain an event log.
type Team string

// Names implements config.Enum.
func (Team) Names() []string { return []string{"short-of-time", "has-time"} }

// A History describes events that arrive at a constant rate.
type History struct {
	Events   int                 `json:"events" jsonschema:"minimum=1,maximum=1000000000000,example=40000000"`
	Length   Days                `json:"length" positive:"true" jsonschema:"example=7y"`
	Entities scenario.Population `json:"entities"`
	Intents  []Intent            `json:"intents" jsonschema:"minItems=1"`
	Versions []Version           `json:"versions,omitempty"` // oldest first; defaults to a single version
}

func (h History) eventsPerDay() float64 { return float64(h.Events) / float64(h.Length) }

// A Feed configures the changefeed.
type Feed struct {
	Retention     Days           `json:"retention" positive:"true" jsonschema:"example=30d"`
	Snapshot      bool           `json:"snapshot,omitempty"`  // the feed starts with a snapshot of all rows
	Compacted     bool           `json:"compacted,omitempty"` // the last change of each row is kept indefinitely
	Reason        bool           `json:"reason,omitempty"`    // a column records the intent of each change
	SchemaChanges []SchemaChange `json:"schemaChanges,omitempty"`
}

//go:embed *.yaml
var embedded embed.FS

var library = config.Library{Files: embedded}

// Names lists the embedded scenarios, in alphabetical order.
func Names() []string { return library.Names() }

// Embedded returns the YAML of an embedded scenario and its file name.
func Embedded(name string) (content io.Reader, file string, err error) { return library.Open(name) }

// Read parses a YAML scenario. name is the file name for errors, which wrap [*config.Error]. set
// holds overrides such as changefeed.retention=7y.
func Read(r io.Reader, name string, set []string) (*Scenario, error) {
	s, d, err := config.Load(r, name, Scenario{RandomSeed: 1}, config.Overrides(set))
	if err != nil {
		return nil, err
	}
	if err := s.complete(d); err != nil {
		return nil, err
	}
	return s, nil
}

// complete checks constraints between fields and fills in defaults.
func (s *Scenario) complete(d *config.Document) error {
	h, m := &s.History, &s.ReadModels
	m.At = cmp.Or(m.At, h.Length)
	if m.At > h.Length {
		return d.ErrorAt("readModels.at", "is after the end of the history", "use at most history.length")
	}
	if s.GrowTo > 0 && s.GrowTo <= s.Partitions {
		return d.ErrorAt("growTo", fmt.Sprintf("%d is not above the current %d partitions", s.GrowTo, s.Partitions),
			"a topic can only grow")
	}
	if len(h.Versions) == 0 {
		h.Versions = []Version{{Fields: []Field{{Name: "id"}}}}
	}
	if field, err := checkLog(h.Intents, h.Versions); err != nil {
		return d.ErrorAt("history."+field, err.Error(), "")
	}
	h.Entities.Distribution = cmp.Or(h.Entities.Distribution, "uniform")
	m.Audit = cmp.Or(m.Audit, "none")
	m.Team = cmp.Or(m.Team, "has-time")
	s.Live = cmp.Or(s.Live, units.RecordRate(h.eventsPerDay()/units.Day.Seconds()))
	return nil
}

// backlog returns how many events a new read model replays.
func (s *Scenario) backlog() int64 {
	return backlogAt(int64(s.History.Events), s.History.Length, s.ReadModels.At, s.ReadModels.Back)
}

// lookback returns the length of history that a new read model replays.
func (s *Scenario) lookback() Days { return min(s.ReadModels.Back, s.ReadModels.At) }

// entities returns a key table with the number of events to replay for each entity.
func (s *Scenario) entities() (*partition.KeyTable, error) {
	if s.backlog() == 0 {
		return nil, errors.New("no events to replay: increase readModels.back or history.events")
	}
	distribution, err := workload.ParseDistribution(string(s.History.Entities.Distribution))
	if err != nil {
		return nil, err
	}
	return workload.KeySpace{Distribution: distribution, KeyCount: s.History.Entities.Count,
		Records: s.backlog()}.Keys(uint64(s.RandomSeed))
}

// A SchemaChange alters the changefeed's source table.
type SchemaChange struct {
	At     Days       `json:"at" jsonschema:"example=3y" jsonschema_description:"Since the history began."`
	Change ChangeKind `json:"change" jsonschema:"example=rename"`
	Column string     `json:"column" jsonschema:"minLength=1,example=address"`
}

// A ChangeKind is a kind of column change.
type ChangeKind string

// Kinds of [SchemaChange].
const (
	AddNullable ChangeKind = "add-nullable"
	Rename      ChangeKind = "rename"
	ChangeType  ChangeKind = "type"
	Restructure ChangeKind = "restructure" // the column moves to another table
)

// Names implements config.Enum.
func (ChangeKind) Names() []string {
	return []string{string(AddNullable), string(Rename), string(ChangeType), string(Restructure)}
}

// breaks reports whether the change breaks changefeed consumers, which map columns by name and
// type.
func (k ChangeKind) breaks() bool { return k != AddNullable }

// Days is a duration in days, written like 30d, 12h or 7y.
type Days float64

// daysPerYear ignores leap years.
const daysPerYear = 365

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Days) UnmarshalText(text []byte) error {
	duration, err := units.ParseDuration(string(text))
	*d = Days(duration.Hours() / 24)
	return err
}

// String formats d in whole years if possible, and otherwise in days.
func (d Days) String() string {
	if years := d / daysPerYear; years >= 1 && years == Days(int64(years)) {
		return fmt.Sprintf("%dy", int64(years))
	}
	return strconv.FormatFloat(math.Round(float64(d)*100)/100, 'f', -1, 64) + "d"
}

// PerYear is a yearly frequency, written like 2/y.
type PerYear float64

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *PerYear) UnmarshalText(text []byte) error {
	number, found := strings.CutSuffix(string(text), "/y")
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if !found || err != nil || !(n >= 0 && n <= 1e6) {
		return config.Problemf("use e.g. 2/y or 0.5/y", "%s is not a yearly frequency", config.Quote(string(text)))
	}
	*p = PerYear(n)
	return nil
}
