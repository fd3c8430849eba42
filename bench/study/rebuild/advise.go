package rebuild

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/units"
)

// AdviceSchema identifies the JSON format of an [Advice].
const AdviceSchema = "keyspread/rebuild-advice/v1"

// The architectures that [Advise] can recommend.
const (
	EventLog   = "event log"
	ChangeFeed = "changefeed"
)

// Advice recommends an event log or a changefeed for a scenario.
type Advice struct {
	Schema   string     `json:"schema"`
	Basis    string     `json:"basis"`
	Scenario string     `json:"scenario"`
	Fits     string     `json:"fits"`     // EventLog or ChangeFeed
	Rules    []Rule     `json:"rules"`    // the rules that apply
	Remedies []string   `json:"remedies"` // changes that would make a changefeed sufficient
	Costs    Costs      `json:"costs"`
	Feed     FeedResult `json:"feed"`
}

// A Rule is an argument for one of the architectures.
type Rule struct {
	For     string `json:"for"`
	Because string `json:"because"`
}

// Costs holds the quantities that drive operating cost.
type Costs struct {
	ReadModels   int     `json:"readModels"`
	BackDays     float64 `json:"backDays"`
	Rebuilds     float64 `json:"rebuilds"`     // expected rebuilds within BackDays
	StoredEvents int64   `json:"storedEvents"` // events that a log must keep indefinitely
	Upcasters    int     `json:"upcasters"`
}

// Advise recommends an event log only if a changefeed cannot meet a requirement and the team has
// time to maintain a log.
func Advise(s *Scenario) (*Advice, error) {
	keys, err := s.entities()
	if err != nil {
		return nil, err
	}
	m, feed := s.ReadModels, s.feed(keys)
	a := &Advice{
		Schema: AdviceSchema, Basis: "simulated", Scenario: s.Name, Fits: ChangeFeed, Rules: []Rule{}, Remedies: []string{},
		Feed: feed,
		Costs: Costs{
			ReadModels: m.Count, BackDays: float64(m.Back), Rebuilds: float64(m.Changes) * float64(m.Back) / daysPerYear,
			StoredEvents: int64(s.History.Events), Upcasters: len(s.History.Versions) - 1,
		},
	}
	var gaps []string // requirements that a changefeed cannot meet
	if h := feed.Coverage.History; h >= 1 {
		a.rule(ChangeFeed, "The changefeed retention of %s covers all required history.", s.Changefeed.Retention)
	} else if m.Changes > 0 || m.Audit != "none" {
		gaps = append(gaps, fmt.Sprintf("Read models need %s of history so far, but a retention of %s covers only %s.",
			s.lookback(), s.Changefeed.Retention, units.FormatPercent(h)))
		a.Remedies = append(a.Remedies, fmt.Sprintf("Raise the retention to %s, the full history that read models will need.", m.Back))
	}
	if lost := feed.Intents.Lost; m.Audit == "why" && lost > 0 {
		gaps = append(gaps, fmt.Sprintf("The audit needs the reason for each change, but row changes lose it for %s of events.", units.FormatPercent(float64(lost)/float64(feed.Intents.Events))))
		if feed.Intents.Visible > feed.Intents.Recovered {
			a.Remedies = append(a.Remedies, "Add a reason column.")
		}
		if feed.Intents.Events > feed.Intents.Visible {
			a.Remedies = append(a.Remedies, "Write a row for events that change no data.")
		}
	}
	for _, gap := range gaps {
		a.rule(EventLog, "%s", gap)
	}
	if m.Count >= manyReadModels && m.Changes >= 1 {
		a.rule(EventLog, "All %d read models (changes per year: %g) can be rebuilt from the same log.", m.Count, m.Changes)
	}
	if feed.Broken > 0 {
		a.rule(EventLog, "Schema changes break %s of the changefeed.", units.Plural(int64(feed.Broken), "consumer"))
	}
	if m.Audit == "none" {
		a.rule(ChangeFeed, "No audit trail is required.")
	}
	if m.Team == "short-of-time" {
		a.rule(ChangeFeed, "The team has no time to maintain event versions, snapshots, checkpoints and a second store.")
	} else if len(gaps) > 0 {
		a.Fits = EventLog
	}
	return a, nil
}

// manyReadModels is the count at which frequently changing read models favour an event log.
const manyReadModels = 3

func (a *Advice) rule(fits, format string, values ...any) {
	a.Rules = append(a.Rules, Rule{fits, fmt.Sprintf(format, values...)})
}
