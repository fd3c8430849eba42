package rebuild

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/metrics"
)

// AdviceSchema names the JSON form of an [Advice].
const AdviceSchema = "keyspread/rebuild-advice/v1"

// What an [Advice] may name.
const (
	EventLog   = "event log"
	ChangeFeed = "changefeed"
)

// An Advice names what fits a scenario. It is modelled.
type Advice struct {
	Schema   string     `json:"schema"`
	Basis    string     `json:"basis"` // modelled
	Scenario string     `json:"scenario"`
	Fits     string     `json:"fits"`     // EventLog or ChangeFeed
	Rules    []Rule     `json:"rules"`    // that fired
	Remedies []string   `json:"remedies"` // what a changefeed would need to do as well; none if it does
	Costs    Costs      `json:"costs"`
	Feed     FeedResult `json:"feed"`
}

// A Rule is a reason for one of the two.
type Rule struct {
	For     string `json:"for"`
	Because string `json:"because"`
}

// Costs are what each of the two asks of those who run it.
type Costs struct {
	ReadModels   int     `json:"readModels"`
	BackDays     float64 `json:"backDays"`
	Rebuilds     float64 `json:"rebuilds"`     // in that time
	StoredEvents int64   `json:"storedEvents"` // for ever
	Upcasters    int     `json:"upcasters"`
}

// Advise returns which of the two fits. An event log needs a reason that a changefeed
// cannot meet, and people with time for it; the word audit alone is none.
func Advise(s *Scenario) (*Advice, error) {
	keys, err := s.entities()
	if err != nil {
		return nil, err
	}
	m, feed := s.ReadModels, s.feed(keys)
	a := &Advice{
		Schema: AdviceSchema, Basis: "modelled", Scenario: s.Name, Fits: ChangeFeed, Rules: []Rule{}, Remedies: []string{}, Feed: feed,
		Costs: Costs{
			ReadModels: m.Count, BackDays: float64(m.Back), Rebuilds: float64(m.Changes) * float64(m.Back) / DaysPerYear,
			StoredEvents: int64(s.History.Events), Upcasters: len(s.History.Versions) - 1,
		},
	}
	var gaps []string // what a changefeed cannot meet
	if h := feed.Coverage.History; h >= 1 {
		a.rule(ChangeFeed, "it keeps changes for %s, as long as anybody looks back", s.Changefeed.Retention)
	} else if m.Changes > 0 || m.Audit != "none" {
		gaps = append(gaps, fmt.Sprintf("read models reach %s back; a changefeed of %s has %s of that", s.reach(), s.Changefeed.Retention, metrics.Percent(h)))
		a.Remedies = append(a.Remedies, fmt.Sprintf("keep all its changes for %s", m.Back))
	}
	if lost := feed.Intents.Lost; m.Audit == "why" && lost > 0 {
		gaps = append(gaps, fmt.Sprintf("somebody must know why; %s of the events do not tell in the rows they change", metrics.Percent(float64(lost)/float64(feed.Intents.Events))))
		if feed.Intents.Visible > feed.Intents.Recovered {
			a.Remedies = append(a.Remedies, "write a reason into each row that changes")
		}
		if feed.Intents.Events > feed.Intents.Visible {
			a.Remedies = append(a.Remedies, "write a row for each event that changes none")
		}
	}
	for _, gap := range gaps {
		a.rule(EventLog, "%s", gap)
	}
	if m.Count >= manyReadModels && m.Changes >= 1 {
		a.rule(EventLog, "%d read models, and %g a year change: each is one more replay of the same log", m.Count, m.Changes)
	}
	if feed.Broken > 0 {
		a.rule(EventLog, "changes of the table break %s of a changefeed", metrics.Plural(int64(feed.Broken), "consumer"))
	}
	if m.Audit == "none" {
		a.rule(ChangeFeed, "nobody must look up what changed, or why")
	}
	if m.Team == "short-of-time" {
		a.rule(ChangeFeed, "nobody has time for versions of events, snapshots, checkpoints and a second store")
	} else if len(gaps) > 0 {
		a.Fits = EventLog
	}
	return a, nil
}

// manyReadModels is from how many on a change of them speaks for replays.
const manyReadModels = 3

func (a *Advice) rule(fits, format string, values ...any) {
	a.Rules = append(a.Rules, Rule{fits, fmt.Sprintf(format, values...)})
}
