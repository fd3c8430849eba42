package rebuild

import (
	"errors"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/keyspread/keyspread/bench/testseed"
)

// A changefeed must either agree with the event log or return errUnavailable.
func TestAsOf(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		log := testLog(rt, rapid.IntRange(1, 300).Draw(rt, "events"), rapid.Uint64().Draw(rt, "seed"), 20, 5, 2, 1, 1)
		from := rapid.IntRange(0, len(log.Events)).Draw(rt, "from")
		compacted, snapshot := rapid.Bool().Draw(rt, "compacted"), rapid.Bool().Draw(rt, "snapshot")
		feed := log.changefeed(from, compacted, snapshot)
		at := rapid.IntRange(0, len(log.Events)).Draw(rt, "at")
		rows := log.asOf(at)
		for entity := range int32(log.Keys.Len()) {
			want := rows[entity]
			got, err := feed.asOf(entity, at)
			switch {
			case err != nil && !errors.Is(err, errUnavailable):
				rt.Errorf("entity %d: %v", entity, err)
			case err == nil && got != want:
				rt.Errorf("entity %d: %+v, want %+v", entity, got, want)
			case err == nil && at < from && !compacted:
				rt.Errorf("entity %d: got a state for event %d, but the changefeed starts at %d", entity, at, from)
			case err != nil && at >= from && snapshot && !compacted:
				rt.Errorf("entity %d: no state within the retention window", entity)
			}
		}
	})
}

// The coverage formula must match changefeeds built from random logs.
func TestCoverage(t *testing.T) {
	const logs = 20
	counts := make([]int64, 400)
	for i := range counts {
		counts[i] = int64(1 + 4000/(i+40))
	}
	keys := entities(t, counts...)
	total, _ := keys.Total()
	parts := split(total, weightsOf(testIntents, Intent.weight))
	loss := intentLoss(testIntents, parts, false)
	for _, feed := range []Feed{{}, {Compacted: true}} {
		for _, window := range []float64{0.02, 0.3, 1} {
			want := cover(keys, loss, parts[4], feed, window)
			var history, current float64
			for seed := range uint64(logs) {
				log, err := newLog(keys, testIntents, testVersions, int(total), seed)
				if err != nil {
					t.Fatal(err)
				}
				h, c := retainedShares(log, int(math.Round(float64(total)*(1-window))), feed.Compacted)
				history, current = history+h/logs, current+c/logs
			}
			checkNear(t, "history", history, want.History, 0.01)
			checkNear(t, "current state", current, want.CurrentState, 0.01)
		}
	}
}

// retainedShares returns the actual history and current-state coverage of a changefeed.
func retainedShares(log *eventLog, from int, compacted bool) (history, current float64) {
	all, feed := log.changefeed(0, false, false), log.changefeed(from, compacted, false)
	changes, kept, rows, known := 0, 0, 0, 0
	for entity, row := range log.asOf(len(log.Events)) {
		changes += len(all.changes[entity])
		kept += len(feed.changes[entity])
		if row.Exists {
			rows++
			if _, err := feed.asOf(entity, len(log.Events)); err == nil {
				known++
			}
		}
	}
	return float64(kept) / float64(changes), float64(known) / float64(rows)
}

// Coverage never decreases with a longer retention.
func TestRetention(t *testing.T) {
	for _, set := range []string{"changefeed.snapshot=true", "changefeed.snapshot=false", "changefeed.compacted=true"} {
		s := read(t, "catalog", set, "readModels.back=3y")
		keys, err := s.entities()
		if err != nil {
			t.Fatal(err)
		}
		before := Coverage{}
		for _, p := range s.feed(keys).ByRetention {
			if p.History < before.History || p.CurrentState < before.CurrentState || p.Intent < before.Intent {
				t.Errorf("%s: coverage for %g days is %+v, but for a shorter retention %+v", set, p.RetentionDays, p.Coverage,
					before)
			}
			before = p.Coverage
		}
		if before.CurrentState != 1 {
			t.Errorf("%s: all changes cover %+v", set, before)
		}
	}
}

// The retentions that are compared must include the scenario's own.
func TestRetentions(t *testing.T) {
	s := read(t, "ledger", "changefeed.snapshot=false", "changefeed.retention=7d")
	keys, err := s.entities()
	if err != nil {
		t.Fatal(err)
	}
	feed := s.feed(keys)
	if !slices.ContainsFunc(feed.ByRetention,
		func(p RetentionPoint) bool { return p.RetentionDays == 7 && p.Coverage == feed.Coverage }) {
		t.Errorf("7 days cover %+v, and the curve has %+v", feed.Coverage, feed.ByRetention)
	}
}

func TestCounts(t *testing.T) {
	s := read(t, "ledger", "partitions=6", "growTo=24")
	if got, want := s.counts(), []int{1, 2, 4, 6, 8, 12, 16, 24, 32, 48, 64, 96}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Sampling the history must not change the fraction of answerable queries.
func TestAsOfShares(t *testing.T) {
	for _, row := range []struct {
		set        string
		entities   string
		minQueries int
		want       []float64 // fraction answered, inside and outside the retention
	}{
		{"changefeed.snapshot=true", "100000", 500, []float64{1, 0}},
		{"changefeed.snapshot=false", "100000", 500, []float64{1 - math.Pow(1-20.0/1825, 300), 0}},
		{"changefeed.snapshot=false", "1000", 15, []float64{1, 0}}, // each entity exceeds the sample cap
		{"changefeed.snapshot=false", "3", 3, []float64{1, 0}},
	} {
		s := read(t, "ledger", row.set, "changefeed.retention=20d", "history.entities.count="+row.entities,
			"history.entities.distribution=uniform", "history.events=42000000",
			"history.intents=[{name: paid, changes: balance}]")
		keys, err := s.entities()
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.asOf(keys)
		if err != nil || len(got) != 2 {
			t.Fatalf("%v, %v", got, err)
		}
		for i, want := range row.want {
			rows := got[i].Answered + got[i].Unavailable
			if checkNear(t, row.set, float64(got[i].Answered)/float64(rows), want, 0.02); got[i].Wrong > 0 ||
				rows < row.minQueries {
				t.Errorf("%s: %+v", row.set, got[i])
			}
		}
	}
}
