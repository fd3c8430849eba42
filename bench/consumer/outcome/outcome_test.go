package outcome_test

import (
	"context"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

var (
	applied  = outcome.Outcome{Kind: outcome.Applied}
	timedOut = outcome.Outcome{Kind: outcome.Unknown, Error: "no answer\x00 from the bank"}
)

func done(result []byte) dedup.Record {
	return dedup.Record{Outcome: dedup.Done, Result: result, HasResult: len(result) > 0}
}

func TestOf(t *testing.T) {
	for _, o := range []outcome.Outcome{applied, timedOut, {Kind: outcome.Unknown}} {
		assert.Equal(t, outcome.Of(done(o.Result())), o)
	}
	assert.Equal(t, outcome.Of(done([]byte("a receipt of a guard"))), applied)
	assert.Equal(t, outcome.Of(dedup.Record{Outcome: dedup.InProgress}).Kind, outcome.None)
	assert.Equal(t, outcome.Of(dedup.Record{Outcome: dedup.Done, HasResult: true}).Kind, outcome.Unknown)

	long := outcome.Outcome{Kind: outcome.Unknown, Error: strings.Repeat("x", 1<<20)}
	assert.Equal(t, len(outcome.Of(done(long.Result())).Error), 1024)
}

func TestLast(t *testing.T) {
	type rounds = map[int]outcome.Outcome
	for name, row := range map[string]struct {
		stored    rounds
		from      int
		want      outcome.Outcome
		wantRound int
	}{
		"a new event":             {},
		"an unknown outcome":      {stored: rounds{0: timedOut}, from: 1, want: timedOut},
		"a replay failed":         {stored: rounds{0: timedOut, 1: timedOut}, want: timedOut, wantRound: 1},
		"a replay was applied":    {stored: rounds{0: timedOut, 1: timedOut, 2: applied}, want: applied, wantRound: 2},
		"round 0 has expired":     {stored: rounds{1: timedOut, 2: applied}, from: 1, want: applied, wantRound: 2},
		"a success is not undone": {stored: rounds{0: applied, 1: timedOut}, from: 2, want: applied},
	} {
		t.Run(name, func(t *testing.T) {
			event := dedup.Scoped("ledger", dedup.Key("p-1"))
			store := map[string]dedup.Record{}
			for round, o := range row.stored {
				store[string(outcome.Key(event, round))] = done(o.Result())
			}
			peek := func(_ context.Context, key dedup.Key, _ dedup.Time) (dedup.Record, bool, error) {
				record, found := store[string(key)]
				return record, found, nil
			}
			got, round, err := outcome.Last(t.Context(), peek, event, row.from, 0)
			assert.NilError(t, err)
			assert.Equal(t, got, row.want)
			assert.Equal(t, round, row.wantRound)
		})
	}
}
