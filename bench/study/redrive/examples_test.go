package redrive_test

import (
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/study/redrive"
)

// outage returns 20 messages per tick over 40 keys until tick 119. The 200 messages of ticks 100
// to 109 fail. Late retries apply the first 12, and the next 3 have an old schema.
func outage(redrives ...redrive.Redrive) *redrive.Scenario {
	for i := range redrives {
		if redrives[i].At == 0 {
			redrives[i].At = 120
		}
	}
	return &redrive.Scenario{
		Name: "outage", Ticks: 125,
		Messages:    redrive.Messages{PerTick: 20, Until: 119, Keys: 40},
		Topic:       redrive.Topic{Partitions: 6},
		Failures:    []redrive.Failure{{From: 100, To: 109, Service: "payments", Class: deadletter.DependencyDown}},
		LateRetries: redrive.LateRetries{Messages: []redrive.Range{{2000, 2011}}, After: 10},
		Schema: redrive.Schema{Changes: []redrive.Change{{At: 0, Kind: redrive.Breaks}},
			Old: []redrive.Range{{2012, 2014}}},
		Redrives: redrives,
	}
}

func simulate(t *testing.T, s *redrive.Scenario) *redrive.Result {
	t.Helper()
	r, err := redrive.Simulate(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// This disables each check in turn, with a strict and a lenient decoder.
func TestAblation(t *testing.T) {
	for _, row := range []struct {
		lenient                       bool
		checks                        redrive.Checks
		sent, twice, bounced, misread int64
		success                       float64
	}{
		{false, redrive.NoCheck, 200, 12, 3, 0, 0.985},
		{false, redrive.SchemaOnly, 197, 12, 0, 0, 1},
		{false, redrive.Idempotency, 188, 0, 3, 0, 185. / 188},
		{false, redrive.BothChecks, 185, 0, 0, 0, 1},
		{true, redrive.NoCheck, 200, 12, 0, 3, 1},
		{true, redrive.SchemaOnly, 197, 12, 0, 0, 1},
		{true, redrive.Idempotency, 188, 0, 0, 3, 1},
		{true, redrive.BothChecks, 185, 0, 0, 0, 1},
	} {
		s := outage(redrive.Redrive{Name: "redrive", Checks: row.checks})
		s.Schema.Lenient = row.lenient
		run := simulate(t, s).Runs[0]
		if run.Sent != row.sent || run.Twice != row.twice || run.Bounced != row.bounced || run.Misread != row.misread ||
			run.Success == nil || *run.Success != row.success {
			t.Errorf("lenient %v, checks %s: sent %d, twice %d, bounced %d, misread %d, success %v; want %+v",
				row.lenient, row.checks, run.Sent, run.Twice, run.Bounced, run.Misread, *run.Success, row)
		}
	}
}

func TestIncident(t *testing.T) {
	run := simulate(t, outage(redrive.Redrive{Name: "both"})).Runs[0]
	if run.Letters != 200 || run.AlreadyDone != 12 || run.Incompatible != 3 || run.Reprocessed != 185 {
		t.Errorf("%+v", run)
	}
}

// A message that fails both checks is archived by whichever runs first.
func TestOverlap(t *testing.T) {
	s := outage(redrive.Redrive{Name: "schema first", Order: deadletter.SchemaFirst},
		redrive.Redrive{Name: "idempotency first", Order: deadletter.IdempotencyFirst})
	s.Schema.Old = []redrive.Range{{2000, 2000}, {2012, 2013}}
	r := simulate(t, s)
	for i, want := range [][2]int64{{3, 11}, {2, 12}} {
		if run := r.Runs[i]; run.Incompatible != want[0] || run.AlreadyDone != want[1] || run.Reprocessed != 186 {
			t.Errorf("%s: %d incompatible, %d already done, %d reprocessed; want %v, 186",
				run.Name, run.Incompatible, run.AlreadyDone, run.Reprocessed, want)
		}
	}
}

func TestOrder(t *testing.T) {
	r := simulate(t, outage(redrive.Redrive{Name: "fifo"}, redrive.Redrive{Name: "lifo", Direction: redrive.LIFO}))
	for i, inversions := range []int64{925, 1265} {
		run := r.Runs[i]
		if *run.Begin != (redrive.Begin{Tick: 120, Depth: 200, OldestTicks: 20}) || run.Sent != 185 ||
			run.Live+run.Reprocessed != 2385 {
			t.Errorf("%s: begins with %+v, sent %d, handled %d", run.Name, run.Begin, run.Sent, run.Live+run.Reprocessed)
		}
		if run.Reordered != 185 || run.Inversions != inversions {
			t.Errorf("%s: %d reordered, %d inversions; want 185, %d", run.Name, run.Reordered, run.Inversions, inversions)
		}
	}
}

func TestHoldKey(t *testing.T) {
	r := simulate(t, outage(redrive.Redrive{Name: "fifo", Keys: redrive.HoldKey},
		redrive.Redrive{Name: "lifo", Keys: redrive.HoldKey, Direction: redrive.LIFO}))
	for i, want := range [][2]int64{{0, 0}, {345, 1665}} {
		run := r.Runs[i]
		if run.Begin.Depth != 400 || run.Sent != 385 || run.Reordered != want[0] || run.Inversions != want[1] {
			t.Errorf("%s: depth %d, sent %d, %d reordered, %d inversions; want 400, 385, %v",
				run.Name, run.Begin.Depth, run.Sent, run.Reordered, run.Inversions, want)
		}
	}
}

// Messages that follow an archived message of the same key count as gaps.
func TestGaps(t *testing.T) {
	run := simulate(t, outage(redrive.Redrive{Name: "both"})).Runs[0]
	if run.GapsReplayed != 12 || run.Gaps != 27 {
		t.Errorf("%d gaps in the batch, %d in all; want 12, 27", run.GapsReplayed, run.Gaps)
	}
}

// LIFO replay keeps the depth low while five records keep ageing.
func TestSlowLeak(t *testing.T) {
	s := &redrive.Scenario{
		Name: "leak", Ticks: 101, Messages: redrive.Messages{PerTick: 10, Keys: 40},
		Failures: []redrive.Failure{{From: 0, To: 0, PerTick: 5}, {From: 1, To: 100, Transient: true}},
		Alerts:   redrive.Alerts{Depth: 20, Age: 50},
		Redrives: []redrive.Redrive{
			{Name: "lifo", At: 1, Every: 1, Rate: 10, Direction: redrive.LIFO},
			{Name: "fifo", At: 1, Every: 1, Rate: 10},
		},
	}
	r := simulate(t, s)
	lifo, fifo := r.Runs[0], r.Runs[1]
	for tick := 1; tick <= 100; tick++ {
		a, b := lifo.Series[tick], fifo.Series[tick]
		if a.Depth != 5 || a.Arrived != 10 || a.Oldest != tick || b.Depth != 5 || b.Oldest != 0 {
			t.Fatalf("tick %d: lifo %+v, fifo %+v", tick, a, b)
		}
	}
	if a := lifo.Alerts; a[0].Name != "age" || *a[0].Tick != 51 || a[1].Name != "depth" || a[1].Tick != nil {
		t.Errorf("alerts %+v", a)
	}
	if a := fifo.Alerts; a[0].Tick != nil || a[1].Tick != nil {
		t.Errorf("fifo: alerts %+v", a)
	}
}

// The incident's 185 replays compete with live traffic.
func TestDrain(t *testing.T) {
	s := outage(redrive.Redrive{Name: "unlimited"}, redrive.Redrive{Name: "safe", Rate: redrive.Safe})
	s.Topic.Capacity, s.Messages.Until, s.Ticks = 8, 0, 160
	var replays []int
	for message := 2015; message < 2200; message++ {
		replays = append(replays, message)
	}
	drain, err := redrive.DrainOf(s, replays)
	if err != nil {
		t.Fatal(err)
	}
	for p, want := range []struct {
		keys, backlog  int
		live, headroom float64
	}{{6, 29, 3, 5}, {8, 37, 4, 4}, {7, 31, 3.5, 4.5}, {5, 24, 2.5, 5.5}, {7, 33, 3.5, 4.5}, {7, 31, 3.5, 4.5}} {
		got := drain.Partitions[p]
		if got.Keys != want.keys || got.Backlog != want.backlog || got.Live != want.live || *got.Headroom != want.headroom ||
			*got.Ticks > 9.25 || (*got.Ticks == 9.25) != (p == 1) {
			t.Errorf("partition %d: %+v, headroom %g, ticks %g; want %+v", p, got, *got.Headroom, *got.Ticks, want)
		}
	}
	if *drain.SafeRate != 20 || *drain.SafeTicks != 9.25 {
		t.Errorf("safe rate %g for %g ticks, want 20 for 9.25", *drain.SafeRate, *drain.SafeTicks)
	}

	// The simulation must agree with the estimate.
	r := simulate(t, s)
	unlimited, safe := r.Runs[0], r.Runs[1]
	for p, added := range unlimited.AddedLag {
		if added.Max != drain.Partitions[p].Backlog || added.MaxTick != 120 || added.LastTick > 130 {
			t.Errorf("unlimited: partition %d: %+v, want %d in tick 120", p, added, drain.Partitions[p].Backlog)
		}
		if added := safe.AddedLag[p].Max; added > 8 {
			t.Errorf("safe rate: partition %d exceeds its capacity by %d", p, added)
		}
	}
	if *safe.Drain.SafeRate != 20 {
		t.Errorf("safe: %+v", safe.Drain)
	}
}
