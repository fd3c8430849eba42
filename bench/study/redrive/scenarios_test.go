package redrive_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench/study/redrive"
)

// conclusions are what each scenario that comes along is there to show.
var conclusions = map[string]func(runs map[string]*redrive.Run) map[string]bool{
	"incident": func(runs map[string]*redrive.Run) map[string]bool {
		none, both, narrow := runs["no check"], runs["both checks"], runs["both, narrow policy, safe rate"]
		return map[string]bool{
			"98.5 % success hide 12 messages that were applied twice": *none.Success == 0.985 && none.Twice == 12,
			"200 = 185 + 12 + 3":                     both.Letters == 200 && both.Reprocessed == 185 && both.AlreadyDone == 12 && both.Incompatible == 3 && both.Twice == 0,
			"what is undecodable waits for a person": narrow.Waiting == 3 && narrow.Incompatible == 0,
			"the safe rate spares live traffic":      narrow.LagMax <= 8 && both.LagMax >= 37,
		}
	},
	"slow-leak": func(runs map[string]*redrive.Run) map[string]bool {
		newest, oldest := runs["newest first"], runs["oldest first"]
		return map[string]bool{
			"the depth is the same":        newest.DepthMax == 5 && oldest.DepthMax == 5,
			"only the age tells":           newest.Alerts[0].Name == "age" && *newest.Alerts[0].Tick == 51 && newest.Alerts[1].Tick == nil,
			"nothing is old the other way": oldest.Alerts[0].Tick == nil,
		}
	},
	"broad-age": func(runs map[string]*redrive.Run) map[string]bool {
		broad, narrow := runs["older than 10 ticks"], runs["narrow policy, both checks"]
		return map[string]bool{
			"the incident comes back":     broad.Bounced > 800 && broad.Twice == 48,
			"the narrow policy ends it":   narrow.Bounced == 0 && narrow.Twice == 0 && narrow.Waiting == 0 && narrow.AlreadyDone == 48,
			"success tells first":         broad.Alerts[0].Name == "success",
			"a low depth is no good sign": broad.DepthMax < narrow.DepthMax,
		}
	},
	"key-order": func(runs map[string]*redrive.Run) map[string]bool {
		ahead, hold, guard := runs["skip ahead"], runs["hold the key"], runs["sequence guard"]
		return map[string]bool{
			"skipping ahead loses order":         ahead.Reordered == 200,
			"holding keeps it and doubles depth": hold.Inversions == 0 && hold.DepthMax == 2*ahead.DepthMax,
			"the guard keeps it and drops all":   guard.Inversions == 0 && guard.Superseded == 200,
		}
	},
	"later-step": func(runs map[string]*redrive.Run) map[string]bool {
		return map[string]bool{
			"a claim for the message is not enough": runs["a claim for each message"].TwiceByStep[0].Messages == 200,
			"a claim for each step is":              runs["a claim for each step"].Twice == 0 && runs["a claim for each step"].Reprocessed == 200,
		}
	},
	"retries": func(runs map[string]*redrive.Run) map[string]bool {
		none, block, topic := runs["no retries"], runs["retries that block"], runs["a retry topic"]
		return map[string]bool{
			"retries outlast the failure":   none.Letters == 120 && block.Letters == 0 && topic.Letters == 0,
			"those that block keep order":   block.Inversions == 0 && topic.Inversions > 0,
			"and let the rest of them wait": block.LagMax > 3*topic.LagMax,
		}
	},
}

// TestScenarios plays the scenarios that come along, twice.
func TestScenarios(t *testing.T) {
	if len(redrive.Names()) != len(conclusions) {
		t.Errorf("%d scenarios, %d with conclusions", len(redrive.Names()), len(conclusions))
	}
	for _, name := range redrive.Names() {
		content, file, err := redrive.Embedded(name)
		if err != nil {
			t.Fatal(err)
		}
		s, err := redrive.Read(content, file, true)
		if err != nil {
			t.Fatal(err)
		}
		r := simulate(t, s)
		runs := map[string]*redrive.Run{}
		for _, run := range r.Runs {
			runs[run.Name] = run
		}
		for conclusion, holds := range conclusions[name](runs) {
			if !holds {
				t.Errorf("%s: no longer: %s", name, conclusion)
			}
		}
		if s.Name != name || s.Question == "" {
			t.Errorf("%s: name %q, question %q", name, s.Name, s.Question)
		}
		if diff := cmp.Diff(r, simulate(t, s)); diff != "" {
			t.Errorf("%s: the second time it comes out otherwise:\n%s", name, diff)
		}
	}
}
