package rebuild

import (
	"context"
	"math"
	"strconv"
	"testing"

	"github.com/keyspread/keyspread/partition"
)

// Expected values in this file were calculated independently of the implementation.

func checkNear(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if !(math.Abs(got-want) <= tolerance) {
		t.Errorf("%s is %v, want %v", what, got, want)
	}
}

// read loads an embedded scenario with overrides.
func read(t *testing.T, name string, set ...string) *Scenario {
	t.Helper()
	content, file, err := Embedded(name)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Read(content, file, set)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestEventsPerDay(t *testing.T) {
	for length, want := range map[string]float64{"7y": 15_655.6, "2556.75d": 15_644.9} {
		got := read(t, "ledger", "history.length="+length).History.eventsPerDay()
		checkNear(t, "events a day in "+length, got, want, 0.05)
		checkNear(t, "events a day in "+length, got, 15_600, 156)
	}
}

func TestBacklog(t *testing.T) {
	if got := read(t, "ledger").backlog(); got != 28_571_429 {
		t.Errorf("read model added in year 5 replays %d events", got)
	}
	if got := read(t, "ledger", "readModels.at=7y").backlog(); got != 40_000_000 {
		t.Errorf("read model added in year 7 replays %d events", got)
	}
}

func TestRebuildTime(t *testing.T) {
	for _, row := range []struct{ rate, seconds, tolerance float64 }{
		{33_000, 1212.1, 0.05}, {40_000, 1000, 0}, {2e6 / 382, 7640, 1e-6}, {750, 53_333, 0.5},
		{1e6 / (12 * 3600), 1_728_000, 1e-6},
	} {
		got := newEstimator(entities(t, 40_000_000), row.rate, 0).time(1)
		checkNear(t, "seconds at "+strconv.FormatFloat(row.rate, 'f', 1, 64)+"/s", got.Seconds, row.seconds, row.tolerance)
	}
}

// entities returns a key table with the given event counts.
func entities(t interface{ Fatal(...any) }, events ...int64) *partition.KeyTable {
	keys := new(partition.KeyTable)
	for i, n := range events {
		if _, err := keys.Add([]byte("user-"+strconv.Itoa(i)), n, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

func TestHotEntityLimitsSpeedUp(t *testing.T) {
	// One entity has 200,000 events, and others fill each of 8 partitions with 100,000.
	events, filled := []int64{200_000}, [8]int64{}
	for total := int64(200_000); total < 1_000_000; {
		p, _ := client.Place([]byte("user-"+strconv.Itoa(len(events))), 8).Partition()
		n := min(1000, 100_000-filled[p])
		events = append(events, n)
		filled[p] += n
		total += n
	}
	keys := entities(t, events...)
	got := newEstimator(keys, 1000, 0).time(8)
	if got.HottestEvents != 300_000 {
		t.Errorf("the slowest worker has %d events", got.HottestEvents)
	}
	checkNear(t, "speed-up", got.SpeedUp, 3.333, 0.0005)
	checkNear(t, "bound", got.SpeedUpBound, 5, 1e-12)
	checkNear(t, "seconds", got.Seconds, 300, 1e-9)
}

func TestRetentionWindow(t *testing.T) {
	for _, row := range []struct {
		retention, at string
		percent       float64
		events        int64
	}{
		{"7d", "7y", 0.27397, 109_589}, {"30d", "7y", 1.17417, 469_667}, {"7d", "5y", 0.38356, 109_589},
		{"30d", "5y", 1.64384, 469_667}, {"2555d", "7y", 100, 40_000_000},
	} {
		s := read(t, "ledger", "changefeed.retention="+row.retention, "readModels.at="+row.at)
		got := s.feed(entities(t, s.backlog()))
		checkNear(t, "share of "+row.at+" in "+row.retention, 100*got.Coverage.History, row.percent, 0.000005)
		if got.WindowEvents != row.events {
			t.Errorf("%s of %s: %d events, want %d", row.retention, row.at, got.WindowEvents, row.events)
		}
	}
}

func TestIntentLoss(t *testing.T) {
	intents := []Intent{{Changes: "plan"}, {Changes: "plan"}, {Changes: "plan"}, {Changes: "address"},
		{Changes: "address"}, {}}
	events := []int64{100, 100, 100, 100, 100, 100}
	got := intentLoss(intents, events, false)
	checkNear(t, "bits", got.Bits, 1.35098, 0.000005)
	checkNear(t, "bits over all events", got.Bits*float64(got.Visible)/float64(got.Events), 1.12581, 0.000006)
	if got.Bits = 0; got != (IntentLoss{Events: 600, Visible: 500, Kinds: 2, Recovered: 200, Lost: 400}) {
		t.Errorf("got %+v", got)
	}
	if got := intentLoss(intents, events,
		true); got != (IntentLoss{Events: 600, Visible: 500, Kinds: 2, Recovered: 500, Lost: 100}) {
		t.Errorf("with a reason column %+v", got)
	}
}

func TestUpcasting(t *testing.T) {
	zero := int32(0)
	versions := []Version{
		{Weight: 5, Fields: []Field{{Name: "id"}}},
		{Weight: 3, Fields: []Field{{Name: "id"}, {Name: "amount", Default: &zero}}},
		{Weight: 2, Fields: []Field{{Name: "id"}, {Name: "amount"}}},
	}
	log, err := newLog(entities(t, 600, 400), []Intent{{Changes: "plan"}}, versions, 1000, 1)
	if err != nil {
		t.Fatal(err)
	}
	upcasters := newUpcasters(versions)
	_, got := replay(t, log.topic(1, log.byEntity(1)), replayOptions{Upcasters: upcasters})
	if got != (Counts{Applied: 1000, Upcasts: 1300}) {
		t.Errorf("got %+v", got)
	}
	upcasters[0] = nil
	_, got = replay(t, log.topic(1, log.byEntity(1)), replayOptions{Upcasters: upcasters})
	if got != (Counts{Applied: 500, Unreadable: 500, Upcasts: 300}) {
		t.Errorf("without the first upcaster %+v", got)
	}
	if err := checkCompatible(versions, false); err != nil {
		t.Errorf("BACKWARD refuses: %v", err)
	}
	if checkCompatible(versions, true) == nil {
		t.Error("BACKWARD_TRANSITIVE accepts")
	}
}

func replay(t *testing.T, topic *topic, r replayOptions) (*readModel, Counts) {
	t.Helper()
	m, counts, err := topic.replay(context.Background(), r)
	if err != nil {
		t.Fatal(err)
	}
	return m, counts
}

func TestCatchUp(t *testing.T) {
	seconds, ok := catchUp(1_000_000, 5000, 1000)
	if checkNear(t, "catching up", seconds, 250, 0); !ok {
		t.Error("it never catches up")
	}
	for _, live := range []float64{5000, 6000} {
		if seconds, ok := catchUp(1_000_000, 5000, live); ok {
			t.Errorf("caught up with %v/s in %v s", live, seconds)
		}
	}
}

func TestCheckpoint(t *testing.T) {
	log, err := newLog(entities(t, 1000), []Intent{{Changes: "balance"}}, []Version{{}}, 1000, 1)
	if err != nil {
		t.Fatal(err)
	}
	for checkpoint, want := range map[bool]int64{false: 1010, true: 1000} {
		m, _ := replay(t, log.topic(1, log.byEntity(1)), replayOptions{Redeliver: 100, Checkpoint: checkpoint})
		if got := m.stores[0][0].Events; got != want {
			t.Errorf("checkpoint %v: %d events are counted, want %d", checkpoint, got, want)
		}
		several := log.topic(8, func(number int) int { return number % 7 }) // the partitioning must not matter
		if _, counts := replay(t, several, replayOptions{Redeliver: 100, Checkpoint: checkpoint}); counts.Applied != want {
			t.Errorf("checkpoint %v: %d events of several partitions are counted, want %d", checkpoint, counts.Applied, want)
		}
	}
}

func TestRebuildMethods(t *testing.T) {
	s := read(t, "ledger", "history.events=100000", "history.entities.count=3000")
	r, err := Simulate(context.Background(), s, nil)
	if err != nil {
		t.Fatal(err)
	}
	same := map[string]bool{
		"from the start, one worker": true, "one worker per partition": true, "from a halfway snapshot": true,
		"copied to a topic of 18 partitions": true, "1% redelivered, with a checkpoint": true,
		"grown to 18 partitions without copying": false, "keyed by session instead of entity": false,
		"1% redelivered, without a checkpoint": false, "without the upcaster of version 1": false,
	}
	refused := 0
	for _, x := range r.Replays {
		want, known := same[x.Name]
		switch {
		case x.Refused != "":
			refused++
		case !known:
			t.Errorf("%s: not expected", x.Name)
		case (x.Digest == r.Replays[0].Digest) != want || (x.Wrong == 0) != want:
			t.Errorf("%s: digest %s, reference %s, %d wrong entities", x.Name, x.Digest, r.Replays[0].Digest, x.Wrong)
		}
	}
	if refused != 1 || len(r.Replays) != len(same)+1 {
		t.Errorf("%d of %d replays are refused", refused, len(r.Replays))
	}
	again, err := Simulate(context.Background(), s, nil)
	if err != nil || again.Replays[0].Digest != r.Replays[0].Digest {
		t.Errorf("run twice: %v, %s and %s", err, r.Replays[0].Digest, again.Replays[0].Digest)
	}
}
