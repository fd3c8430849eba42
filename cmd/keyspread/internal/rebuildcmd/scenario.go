package rebuildcmd

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// A Scenario describes an event history and its read models. The json tags give the YAML field
// names. Reading a scenario reports which of them are missing.
type Scenario struct {
	Name       string     `json:"name"`
	ReadModels ReadModels `json:"readModels"`
	History    History    `json:"history"`
	CDC        CDC        `json:"cdc"`

	Partitions int               `json:"partitions,omitempty"` // of the event log; each has one worker
	Rate       config.RecordRate `json:"rate,omitempty"`       // events that one worker applies
	Live       config.RecordRate `json:"live,omitempty"`       // new events during the rebuild; defaults to the mean

	// CanRunEventStore is false if the team lacks the engineering time for it. The default is true.
	CanRunEventStore bool `json:"canRunEventStore,omitempty"`
}

// ReadModels describes what is built from the history. Back, Count and Changes have no defaults,
// because the advice depends on them.
type ReadModels struct {
	Back    Days     `json:"back,omitempty"` // how far back they need events
	Count   int      `json:"count,omitempty"`
	Changes *PerYear `json:"changes,omitempty"` // how often one is added or changed

	At    Days   `json:"at,omitempty"`    // age of the history at the rebuild; defaults to its length
	Audit string `json:"audit,omitempty"` // the required audit trail; defaults to auditNone
}

// The values of [ReadModels.Audit].
const (
	auditNone = "none"
	auditWhat = "what" // what changed
	auditWhy  = "why"  // what changed, and why
)

// A History describes events that arrive at a constant rate.
type History struct {
	Events   int64    `json:"events,omitempty"`
	Length   Days     `json:"length,omitempty"`
	Entities Entities `json:"entities"`
	Intents  []Intent `json:"intents,omitempty"`
}

// Entities are the keys of the event log, such as accounts.
type Entities struct {
	Count        int    `json:"count,omitempty"`
	Distribution string `json:"distribution,omitempty"` // see traffic.ParseDistribution; defaults to uniform
}

// An Intent is the business meaning of an event, such as "moved" or "address corrected".
type Intent struct {
	Name string `json:"name"`
	// Change names the row change that CDC sees, usually a column. It is empty if no row changes.
	// CDC cannot tell intents with the same change apart.
	Change string   `json:"change,omitempty"`
	Weight *float64 `json:"weight,omitempty"` // relative frequency; nil means 1
}

func (i Intent) weight() float64 { return *cmp.Or(i.Weight, new(1.0)) }

// CDC describes the log of row changes that is the alternative to an event log.
type CDC struct {
	Retention    Days `json:"retention,omitempty"`
	Snapshot     bool `json:"snapshot,omitempty"`     // a rebuild starts with a snapshot of all rows
	ReasonColumn bool `json:"reasonColumn,omitempty"` // each row change records its intent
}

// readScenario parses a YAML scenario and fills in its defaults. name is the file name for errors, which
// wrap [*config.Error]. set holds overrides such as cdc.retention=7y.
func readScenario(r io.Reader, name string, set []string) (*Scenario, error) {
	defaults := Scenario{CanRunEventStore: true}
	defaults.ReadModels.Audit = auditNone
	defaults.History.Entities.Distribution = "uniform"
	s, d, err := config.Load(r, name, defaults, config.Overrides(set))
	if err != nil {
		return nil, err
	}
	s.ReadModels.At = cmp.Or(s.ReadModels.At, s.History.Length)
	if err := s.validate(d); err != nil {
		return nil, err
	}
	s.Live = cmp.Or(s.Live, config.RecordRate(s.History.eventsPerDay()/units.Day.Seconds()))
	return s, nil
}

// validate returns all problems of the scenario, with their positions in d.
func (s *Scenario) validate(d *config.Document) error {
	var errs config.Errors
	check := func(ok bool, path, problem, fix string) {
		if !ok {
			errs.Add(d.ErrorAt(path, problem, fix))
		}
	}
	required := func(ok bool, path, example string) {
		check(ok, path, "is missing or zero", "use a value such as "+example)
	}
	count := func(n, limit int64, path, example string) {
		required(n != 0, path, example)
		check(0 <= n && n <= limit, path, fmt.Sprintf("%d is not from 1 to %d", n, limit), "use a value such as "+example)
	}
	h, m := s.History, s.ReadModels
	required(m.Back > 0, "readModels.back", "7y")
	count(int64(m.Count), 10_000, "readModels.count", "3")
	check(m.Changes != nil, "readModels.changes", "is missing", "use a value such as 2/y")
	check(slices.Contains([]string{auditNone, auditWhat, auditWhy}, m.Audit), "readModels.audit",
		fmt.Sprintf("unknown value %q", m.Audit), "use none, what or why")
	count(h.Events, 1e12, "history.events", "40000000")
	required(h.Length > 0, "history.length", "7y")
	count(int64(h.Entities.Count), 20_000_000, "history.entities.count", "100000")
	if _, err := traffic.ParseDistribution(h.Entities.Distribution); err != nil {
		errs.Add(d.ErrorAt("history.entities.distribution", err.Error(), ""))
	}
	check(len(h.Intents) > 0, "history.intents", "is missing or empty", "use e.g. [{name: paid, change: balance}]")
	for i, intent := range h.Intents {
		w := intent.weight()
		check(0 < w && w <= 1e12, fmt.Sprintf("history.intents[%d].weight", i),
			fmt.Sprintf("%g is not above 0 and at most 1e12", w), "use a value such as 3")
	}
	required(s.CDC.Retention > 0, "cdc.retention", "30d")
	count(int64(s.Partitions), 10_000, "partitions", "12")
	required(s.Rate > 0, "rate", "5000/s")
	if len(errs) > 0 {
		return errs.Err()
	}
	check(m.At <= h.Length, "readModels.at", fmt.Sprintf("%s is after the end of the history", m.At),
		fmt.Sprintf("use at most %s", h.Length))
	check(s.backlog() > 0, "history.events",
		fmt.Sprintf("%d leaves no event to replay in the last %s", h.Events, s.lookback()),
		"increase it, readModels.back or readModels.at")
	return errs.Err()
}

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
	if d < 1 {
		return fmt.Sprintf("%.3gh", float64(d)*24)
	}
	return strconv.FormatFloat(math.Round(float64(d)*100)/100, 'f', -1, 64) + "d"
}

// PerYear is a yearly frequency, written like 2/y.
type PerYear float64

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *PerYear) UnmarshalText(text []byte) error {
	number, _, _ := strings.Cut(string(text), "/")
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if units.RatePeriod(string(text)) != units.Year || err != nil || !(n >= 0 && n <= 1e6) {
		return fmt.Errorf("%q is not a yearly frequency; use e.g. 2/y or 0.5/y", text)
	}
	*p = PerYear(n)
	return nil
}
