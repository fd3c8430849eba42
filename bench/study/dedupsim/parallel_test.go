package dedupsim

import (
	"context"
	"encoding/json"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"time"

	"github.com/keyspread/keyspread/bench/units"
)

// Neither the results nor the progress count may depend on parallelism.
func TestParallelRunsAreDeterministic(t *testing.T) {
	var sets []SimulateParameters
	for seed := uint64(1); seed <= 7; seed++ {
		p := DefaultSimulation()
		p.Seed, p.Messages, p.Redelivered = seed, 500*int64(seed), 0.3
		sets = append(sets, p)
	}
	var texts []string
	for _, processors := range []int{1, 4} {
		before := runtime.GOMAXPROCS(processors)
		var steps atomic.Int64
		o := SimulateOptions{Progress: func() { steps.Add(1) }}
		r, err := Simulate(context.Background(), sets, o)
		if err == nil {
			r.ByTTL, err = SweepTTL(context.Background(), sets[0], []Duration{0, hour, 2 * hour}, o)
		}
		runtime.GOMAXPROCS(before)
		if err != nil {
			t.Fatal(err)
		}
		if want := int64(100 * RunCount(len(sets), 3)); steps.Load() != want {
			t.Errorf("%d steps of progress, want %d", steps.Load(), want)
		}
		text, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, string(text))
	}
	if texts[0] != texts[1] {
		t.Error("results differ between GOMAXPROCS 1 and 4")
	}
}

// Large runs use fewer goroutines to bound memory.
func TestParallelBounded(t *testing.T) {
	before := runtime.GOMAXPROCS(8)
	defer runtime.GOMAXPROCS(before)
	for messages, want := range map[int64]int{100: 3, 7_000_000: 2, maxMessages: 1} {
		if got := parallel([]SimulateParameters{{Messages: 1}, {Messages: messages}, {}}); got != want {
			t.Errorf("%d messages: %d runs at a time, want %d", messages, got, want)
		}
	}
}

// An error names the invalid set, and cancellation stops all runs.
func TestRunAllErrors(t *testing.T) {
	good := short(plain())
	bad := good
	bad.TTL = -tick
	_, err := Simulate(context.Background(), []SimulateParameters{good, bad, good}, SimulateOptions{})
	if err == nil || !strings.HasPrefix(err.Error(), "ttl=-1s: dedup simulate: ttl -1s") {
		t.Error(err)
	}
	within, cancel := context.WithCancel(context.Background())
	o := SimulateOptions{Progress: cancel}
	if _, err := Simulate(within, []SimulateParameters{good, good}, o); err == nil ||
		!strings.Contains(err.Error(), context.Canceled.Error()) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

func TestTiersLabel(t *testing.T) {
	var sets []SimulateParameters
	for _, tiers := range [][2]bool{{true, true}, {true, false}, {false, true}, {false, false}} {
		p := plain()
		p.Hot, p.Durable = tiers[0], tiers[1]
		sets = append(sets, p)
	}
	if got := strings.Join(differences(sets), ", "); got != "tiers=both, tiers=hot, tiers=durable, tiers=none" {
		t.Error(got)
	}
	sets[1].FlushHot = []Duration{hour, 48 * hour}
	if got := differences(sets[:2])[1]; got != "tiers=hot flush=1h,2d" {
		t.Error(got)
	}
}

func TestDurationText(t *testing.T) {
	for span, want := range map[Duration]string{
		24 * hour: "24h", 48 * hour: "2d", 90 * 24 * hour: "90d", 49 * hour: "49h", 90 * 60 * tick: "1h30m", 0: "0s",
		tick / 4: "250ms", 36 * hour: "36h",
	} {
		if got := span.String(); got != want {
			t.Errorf("%d ns: %s, want %s", span, got, want)
		}
		if again, err := units.ParseDuration(want); err != nil || Duration(again) != span {
			t.Errorf("%s is read as %d, %v", want, again, err)
		}
	}
}

func BenchmarkSimulate(b *testing.B) {
	p := DefaultSimulation()
	p.Redelivered = 0.1
	var deliveries int64
	start := time.Now()
	for b.Loop() {
		r, err := runOne(context.Background(), p, SimulateOptions{})
		if err != nil {
			b.Fatal(err)
		}
		deliveries += r.Deliveries
	}
	b.ReportMetric(float64(time.Since(start).Nanoseconds())/float64(deliveries), "ns/delivery")
}
