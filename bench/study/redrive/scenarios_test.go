package redrive_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench/study/redrive"
)

// conclusions lists the findings that each embedded scenario must demonstrate.
var conclusions = map[string]func(runs map[string]*redrive.Run) map[string]bool{
	"incident": func(runs map[string]*redrive.Run) map[string]bool {
		none, both, narrow := runs["no check"], runs["both checks"], runs["both, narrow policy, safe rate"]
		return map[string]bool{
			"98.5% success hides 12 duplicates": *none.Success == 0.985 && none.Twice == 12,
			"200 = 185 + 12 + 3": both.Letters == 200 && both.Reprocessed == 185 && both.AlreadyDone == 12 &&
				both.Incompatible == 3 && both.Twice == 0,
			"undecodable records await review":          narrow.Waiting == 3 && narrow.Incompatible == 0,
			"the safe rate does not delay live traffic": narrow.LagMax <= 8 && both.LagMax >= 37,
		}
	},
	"slow-leak": func(runs map[string]*redrive.Run) map[string]bool {
		newest, oldest := runs["newest first"], runs["oldest first"]
		return map[string]bool{
			"the depth is the same": newest.DepthMax == 5 && oldest.DepthMax == 5,
			"only the age alert fires": newest.Alerts[0].Name == "age" && *newest.Alerts[0].Tick == 51 &&
				newest.Alerts[1].Tick == nil,
			"FIFO raises no alert": oldest.Alerts[0].Tick == nil,
		}
	},
	"broad-age": func(runs map[string]*redrive.Run) map[string]bool {
		broad, narrow := runs["older than 10 ticks"], runs["narrow policy, both checks"]
		return map[string]bool{
			"the broad policy repeats the failure": broad.Bounced > 800 && broad.Twice == 48,
			"the narrow policy resolves the incident": narrow.Bounced == 0 && narrow.Twice == 0 && narrow.Waiting == 0 &&
				narrow.AlreadyDone == 48,
			"the success alert fires first":        broad.Alerts[0].Name == "success",
			"the broad policy has the lower depth": broad.DepthMax < narrow.DepthMax,
		}
	},
	"key-order": func(runs map[string]*redrive.Run) map[string]bool {
		ahead, hold, guard := runs["skip ahead"], runs["hold the key"], runs["sequence guard"]
		return map[string]bool{
			"skipping ahead reorders messages":      ahead.Reordered == 200,
			"holding keeps order and doubles depth": hold.Inversions == 0 && hold.DepthMax == 2*ahead.DepthMax,
			"the guard drops every replay":          guard.Inversions == 0 && guard.Superseded == 200,
		}
	},
	"later-step": func(runs map[string]*redrive.Run) map[string]bool {
		return map[string]bool{
			"a claim for the message is not enough": runs["a claim for each message"].TwiceByStep[0].Messages == 200,
			"per-step claims prevent duplicates": runs["a claim for each step"].Twice == 0 &&
				runs["a claim for each step"].Reprocessed == 200,
		}
	},
	"retries": func(runs map[string]*redrive.Run) map[string]bool {
		none, block, topic := runs["no retries"], runs["retries that block"], runs["a retry topic"]
		return map[string]bool{
			"retries outlast the failure": none.Letters == 120 && block.Letters == 0 && topic.Letters == 0,
			"blocking retries keep order": block.Inversions == 0 && topic.Inversions > 0,
			"blocking retries add lag":    block.LagMax > 3*topic.LagMax,
		}
	},
}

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
		for conclusion, ok := range conclusions[name](runs) {
			if !ok {
				t.Errorf("%s: conclusion does not hold: %s", name, conclusion)
			}
		}
		if s.Name != name || s.Question == "" {
			t.Errorf("%s: name %q, question %q", name, s.Name, s.Question)
		}
		if diff := cmp.Diff(r, simulate(t, s)); diff != "" {
			t.Errorf("%s: not deterministic:\n%s", name, diff)
		}
	}
}
