package outcome_test

import (
	"context"
	"encoding/json"
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

func TestFrozenOutcomes(t *testing.T) {
	type fate struct {
		outcome.Outcome
		round int
	}
	wasApplied := outcome.Outcome{Kind: outcome.Applied}
	noAnswer := outcome.Outcome{Kind: outcome.Unknown, Error: "no answer"}
	for commit, sample := range map[string]struct {
		fates  map[string]fate
		doubts []string // the events with a note about round 1
	}{
		"51b57908": {
			fates:  map[string]fate{"applied": {wasApplied, 0}, "unknown": {noAnswer, 0}, "replayed": {wasApplied, 2}, "doubted": {}},
			doubts: []string{"doubted"},
		},
		"c1802cba": {fates: map[string]fate{
			"applied": {wasApplied, 0}, "unknown": {noAnswer, 0}, "replayed": {wasApplied, 2},
			"declined": {outcome.Outcome{Kind: outcome.Unknown, Error: "rejected: declined"}, 0},
			"skipped":  {wasApplied, 0}, // The skip has used up the ID, and has no dead letter to replay.
		}},
	} {
		t.Run(commit, func(t *testing.T) {
			text, err := os.ReadFile("testdata/frozen/" + commit + "/entries.json")
			assert.NilError(t, err)
			var entries []struct {
				Key    string
				Result []byte
			}
			assert.NilError(t, json.Unmarshal(text, &entries))
			read := map[string]bool{}
			peek := func(_ context.Context, key dedup.Key, _ dedup.Time) (dedup.Record, bool, error) {
				for _, e := range entries {
					if e.Key == string(key) {
						read[e.Key] = true
						return dedup.Record{Outcome: dedup.Done, Result: e.Result, HasResult: len(e.Result) > 0}, true, nil
					}
				}
				return dedup.Record{}, false, nil
			}

			for id, want := range sample.fates {
				last, round, err := outcome.Last(t.Context(), peek, dedup.Scoped("billing", dedup.Key(id)), 0, 0)
				assert.NilError(t, err)
				assert.Equal(t, fate{last, round}, want, id)
			}
			for _, id := range sample.doubts {
				_, found, _ := peek(t.Context(), outcome.DoubtKey(dedup.Scoped("billing", dedup.Key(id)), 1), 0)
				assert.Assert(t, found, id)
			}
			assert.Equal(t, len(read), len(entries))
		})
	}
}
