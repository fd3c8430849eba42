package reports

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/keyspread/keyspread/bench/study/redrive"
)

// SavedRedriveSimulation is what came of redrives.
type SavedRedriveSimulation struct{ *redrive.Result }

// Write renders the simulation, see [RedriveSimulation].
func (s SavedRedriveSimulation) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.Result, RedriveSimulation)
}

func loadRedriveSimulation(text []byte) (Result, error) {
	r := new(redrive.Result)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, err
	}
	if r.Scenario == nil || len(r.Runs) == 0 {
		return nil, errors.New("scenario or runs are missing")
	}
	for i, run := range r.Runs {
		if run == nil || len(run.Series) == 0 {
			return nil, fmt.Errorf("runs[%d] has no series", i)
		}
		if err := run.Check(); err != nil {
			return nil, fmt.Errorf("runs[%d]: %w", i, err)
		}
		for tick, p := range run.Series {
			if len(p.AddedLags) != len(run.Series[0].AddedLags) || p.Depth < 0 || p.Oldest < 0 || p.OldestOrigin < 0 || p.Arrived < 0 {
				return nil, fmt.Errorf("runs[%d].series[%d] is out of range", i, tick)
			}
		}
	}
	return SavedRedriveSimulation{r}, nil
}

func (s SavedRedriveSimulation) heading() string { return "Redrive: " + s.Scenario.Name }

func (s SavedRedriveSimulation) facts() []string { return []string{s.Basis} }

// summary has a line for each redrive.
func (s SavedRedriveSimulation) summary() (list []string) {
	for _, run := range s.Runs {
		list = append(list, fmt.Sprintf("%s, %s: %s sent again, %s applied twice, %s bounced, %s in the wrong order",
			s.Scenario.Name, run.Name, Plural(run.Sent, "message"), Count(run.Twice), Count(run.Bounced), plural(run.Inversions, "pair", "pairs")))
	}
	return list
}
