package rebuild

import (
	"embed"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// A Scenario is a history and the read models that are made of it, written in YAML;
// the json tags are the names of the fields there.
type Scenario struct {
	Name       string     `json:"name" jsonschema:"minLength=1,example=ledger"`
	Question   string     `json:"question,omitempty"`
	RandomSeed bench.Seed `json:"randomSeed,omitempty"`

	ReadModels ReadModels `json:"readModels"`
	History    History    `json:"history"`
	Changefeed Feed       `json:"changefeed"`

	Partitions int              `json:"partitions" jsonschema:"minimum=1,maximum=10000,example=12"`
	GrowTo     int              `json:"growTo,omitempty" jsonschema:"minimum=1,maximum=10000,example=24"` // 0: no change is planned
	Rate       bench.RecordRate `json:"rate" positive:"true" jsonschema:"example=5000/s"`                 // events that one worker writes to its read model
	Live       bench.RecordRate `json:"live,omitempty"`                                                   // new events meanwhile; as the history has them unless given
}

// ReadModels are what a rebuild is for. Without how far back, how many and how often
// they change nobody can say whether a history is worth its price.
type ReadModels struct {
	Back    Days    `json:"back" positive:"true" jsonschema:"example=7y"`
	Count   int     `json:"count" jsonschema:"minimum=1,maximum=10000,example=3"`
	Changes PerYear `json:"changes" jsonschema:"example=2/y"` // how often one is added or changed, so that it is rebuilt

	At    Days  `json:"at,omitempty" positive:"true" jsonschema:"example=5y"` // since the history began, when a new one comes; at its end unless given
	Audit Audit `json:"audit,omitempty"`
	Team  Team  `json:"team,omitempty"`
}

// Audit is what somebody must be able to look up later: nothing, what changed, or why, too.
type Audit string

// Names implements config.Enum.
func (Audit) Names() []string { return []string{"none", "what", "why"} }

// Team is how much time there is to look after events.
type Team string

// Names implements config.Enum.
func (Team) Names() []string { return []string{"short-of-time", "has-time"} }

// A History is what happened, evenly over its length.
type History struct {
	Events   int              `json:"events" jsonschema:"minimum=1,maximum=1000000000000,example=40000000"`
	Length   Days             `json:"length" positive:"true" jsonschema:"example=7y"`
	Entities bench.Population `json:"entities"`
	Intents  []Intent         `json:"intents" jsonschema:"minItems=1"`
	Versions []Version        `json:"versions,omitempty"` // oldest first; one that never changed unless given
}

// EventsPerDay returns how many happen on average.
func (h History) EventsPerDay() float64 { return float64(h.Events) / float64(h.Length) }

// A Feed is how changes of rows are kept.
type Feed struct {
	Retention     Days           `json:"retention" positive:"true" jsonschema:"example=30d"`
	Snapshot      bool           `json:"snapshot,omitempty"`  // all rows are read before the changes
	Compacted     bool           `json:"compacted,omitempty"` // the last change of each row is kept for ever, whatever the retention
	Reason        bool           `json:"reason,omitempty"`    // a column says why the row changed
	SchemaChanges []SchemaChange `json:"schemaChanges,omitempty"`
}

//go:embed *.yaml
var embedded embed.FS

var library = config.Library{Files: embedded}

// Names lists the embedded scenarios, in alphabetical order.
func Names() []string { return library.Names() }

// Embedded returns the YAML of an embedded scenario and its file name.
func Embedded(name string) (content io.Reader, file string, err error) { return library.Open(name) }

// Read reads a scenario; name is the file's, for messages. Each of set replaces a value,
// as in changefeed.retention=7y. The error is a [*config.Error] or several.
func Read(r io.Reader, name string, set []string) (*Scenario, error) {
	documents, err := config.Parse(r, name)
	if err != nil {
		return nil, err
	}
	if len(documents) != 1 {
		return nil, &config.Error{Name: name, Problem: fmt.Sprintf("%d scenarios in it", len(documents)), Fix: "write one a file (keyspread rebuild simulate --show ledger prints an example)"}
	}
	d := documents[0]
	for _, text := range set {
		path, value, found := strings.Cut(text, "=")
		if !found {
			return nil, &config.Error{Name: "--set " + text, Problem: "no value", Fix: "write PATH=VALUE, as in changefeed.retention=7y"}
		}
		if err := d.Set(strings.TrimSpace(path), value, "--set "+text); err != nil {
			return nil, err
		}
	}
	s := &Scenario{RandomSeed: 1}
	if err := d.Decode(s); err != nil {
		return nil, err
	}
	if err := s.complete(d); err != nil {
		return nil, err
	}
	return s, nil
}

// complete checks what fields say together, and sets those not given.
func (s *Scenario) complete(d *config.Document) error {
	h, m := &s.History, &s.ReadModels
	if m.At == 0 {
		m.At = h.Length
	}
	if m.At > h.Length {
		return d.ErrorAt("readModels.at", "the history is over by then", "write a time up to its length")
	}
	if s.GrowTo > 0 && s.GrowTo <= s.Partitions {
		return d.ErrorAt("growTo", fmt.Sprintf("%d is not above the %d partitions there are", s.GrowTo, s.Partitions), "a topic can only grow")
	}
	if len(h.Versions) == 0 {
		h.Versions = []Version{{Fields: []Field{{Name: "id"}}}}
	}
	if field, err := checkLog(h.Intents, h.Versions); err != nil {
		return d.ErrorAt("history."+field, err.Error(), "")
	}
	if h.Entities.Distribution == "" {
		h.Entities.Distribution = "uniform"
	}
	if m.Audit == "" {
		m.Audit = "none"
	}
	if m.Team == "" {
		m.Team = "has-time"
	}
	if s.Live == 0 {
		s.Live = bench.RecordRate(h.EventsPerDay() / secondsPerDay)
	}
	return nil
}

const secondsPerDay = 24 * 60 * 60

// backlog returns how many events a new read model replays.
func (s *Scenario) backlog() int64 {
	return Backlog(int64(s.History.Events), s.History.Length, s.ReadModels.At, s.ReadModels.Back)
}

// reach returns how far back a new read model reaches: not beyond the beginning.
func (s *Scenario) reach() Days { return min(s.ReadModels.Back, s.ReadModels.At) }

// entities draws how many events of the backlog each entity has.
func (s *Scenario) entities() (*partition.KeyTable, error) {
	if s.backlog() == 0 {
		return nil, errors.New("no event is replayed: read models reach back for less time than lies between two events")
	}
	law, err := workload.ParseDistribution(string(s.History.Entities.Distribution))
	if err != nil {
		return nil, err
	}
	return workload.KeySpace{Distribution: law, KeyCount: s.History.Entities.Count, Records: s.backlog()}.Keys(uint64(s.RandomSeed))
}
