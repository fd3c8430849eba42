package reports_test

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

const hour = dedupsim.Duration(time.Hour)

// dedupResults returns a result of each model as the command writes it.
func dedupResults(t testing.TB) map[string]writer {
	t.Helper()
	ctx := context.Background()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	size, err := dedupsim.Size(dedupsim.SizeParameters{
		Rate: 500, TTL: 24 * hour, EntryBytes: 150, LongestRedelivery: 12 * hour, Partitions: 12, HottestShare: 0.2, MemoryBytes: 4e9, Retention: 48 * hour,
	})
	must(err)
	plain, err := dedupsim.Size(dedupsim.SizeParameters{Rate: 0.1, TTL: 3 * hour, EntryBytes: 1})
	must(err)
	race, err := dedupsim.Race(ctx, dedupsim.RaceParameters{Consumers: 3})
	must(err)
	crash, err := dedupsim.CrashMatrix(ctx, dedupsim.DefaultCrash())
	must(err)
	demo, err := dedupsim.Demo(ctx)
	must(err)

	p := dedupsim.DefaultSimulation()
	p.Messages, p.Redelivered = 300, 0.2
	p.Delay = dedupsim.Delay{Kind: "uniform", Values: []dedupsim.Duration{hour, 24 * hour}}
	slip, err := dedupsim.Simulate(ctx, []dedupsim.SimulateParameters{p}, dedupsim.SimulateOptions{})
	must(err)
	slip.ByTTL, err = dedupsim.SweepTTL(ctx, p, []dedupsim.Duration{0, 6 * hour, 24 * hour}, dedupsim.SimulateOptions{})
	must(err)
	open := p
	open.Outage, open.FailurePolicy, open.Capacity = &dedupsim.StoreOutage{From: 60e9, Until: 120e9, Tier: "all"}, dedup.FailOpen, 3
	closed := open
	closed.FailurePolicy = dedup.FailClosed
	filtered := p
	filtered.Filter, filtered.Key = "prefilter", "user_id"
	runs, err := dedupsim.Simulate(ctx, []dedupsim.SimulateParameters{p, open, filtered, closed}, dedupsim.SimulateOptions{})
	must(err)
	return map[string]writer{
		"size":  func(w io.Writer, f reports.Format) error { return reports.DedupSize(w, f, size) },
		"plain": func(w io.Writer, f reports.Format) error { return reports.DedupSize(w, f, plain) },
		"race":  func(w io.Writer, f reports.Format) error { return reports.DedupRace(w, f, race) },
		"crash": func(w io.Writer, f reports.Format) error { return reports.DedupCrash(w, f, crash) },
		"demo":  func(w io.Writer, f reports.Format) error { return reports.DedupDemo(w, f, demo) },
		"slip":  func(w io.Writer, f reports.Format) error { return reports.DedupSimulation(w, f, slip) },
		"runs":  func(w io.Writer, f reports.Format) error { return reports.DedupSimulation(w, f, runs) },
	}
}

// drawDedup draws what has figures.
func drawDedup(t testing.TB, s *reports.Saved) int {
	t.Helper()
	var list []figures.Named
	switch r := s.Result.(type) {
	case reports.SavedDedupSize:
		list = figures.DedupSize(r.SizeResult)
	case reports.SavedDedupSimulation:
		list = figures.DedupSimulation(r.SimulateResult)
	}
	for _, n := range list {
		var b bytes.Buffer
		figure, ok := n.Figure.(interface {
			Write(w io.Writer, format string) error
		})
		if !ok {
			t.Fatalf("%T cannot be written", n.Figure)
		}
		if err := figure.Write(&b, "svg"); err != nil {
			t.Errorf("%s: %v", n.Caption, err)
		}
		if strings.Contains(b.String(), "NaN") {
			t.Errorf("%s has NaN in it", n.Caption)
		}
	}
	return len(list)
}

// TestLoadDedupRendersAlike is the round trip of each model's result: what was saved is
// rendered to the bytes that the command writes.
func TestLoadDedupRendersAlike(t *testing.T) {
	drawn := map[string]int{"size": 2, "plain": 2, "slip": 1, "runs": 1}
	for kind, write := range dedupResults(t) {
		saved := written(t, write, reports.JSON)
		loaded, err := reports.Load(strings.NewReader(saved), "saved.json")
		if err != nil {
			t.Fatalf("%s: %v\n%s", kind, err, saved)
		}
		for _, f := range []reports.Format{reports.Text, reports.Markdown, reports.CSV} {
			if diff := cmp.Diff(written(t, write, f), written(t, loaded[0].Write, f)); diff != "" {
				t.Errorf("%s as %s (-command +report):\n%s", kind, f, diff)
			}
		}
		for _, f := range []reports.Format{reports.JSON, reports.Bench} {
			if err := loaded[0].Write(io.Discard, f); err == nil {
				t.Errorf("%s was written as %s again", kind, f)
			}
		}
		if loaded[0].HasBench() {
			t.Errorf("%s has benchmark lines", kind)
		}
		if n := drawDedup(t, loaded[0]); n != drawn[kind] {
			t.Errorf("%s: %d figures, want %d", kind, n, drawn[kind])
		}
	}
}

// TestImpossibleDedup sets one figure of a saved result to what it cannot be by its
// definition, or beside the others.
func TestImpossibleDedup(t *testing.T) {
	text := map[string]string{}
	for kind, write := range dedupResults(t) {
		text[kind] = written(t, write, reports.JSON)
	}
	for _, row := range []struct{ kind, path, value, want string }{
		{"size", "basis", `"measured"`, `basis is "measured", which this keyspread does not know`},
		{"size", "keys", "43200001", "keys is 43200001, but from parameters follows 43200000"},
		{"size", "bytes", "1", "bytes is 1, but from parameters follows 6480000000"},
		{"size", "gb", "7", "gb is 7, but from bytes follows 6.48"},
		{"size", "readings", "[]", "readings has 0 entries: want 2"},
		{"size", "readings.1.bytes", "0", "readings[1].bytes is 0, but from parameters follows"},
		{"size", "parameters.rate", "-1", "parameters: dedup size: rate -1"},
		{"size", "parameters.ttlSeconds", "1e300", "1e+300 seconds: the longest time is 292 years"},
		{"size", "partitions", "null", "partitions does not match parameters.partitions"},
		{"size", "partitions.hottestKeys", "-1", "partitions.hottestKeys is -1, but from parameters follows 8640000"},
		{"size", "partitions.hottestRate", "1e9", "partitions.hottestRate is 1e+09, but from parameters follows 100"},
		{"size", "stores.4.bytes", "5", "stores[4].bytes is 5, but from bytesPerEntry and keys follows"},
		{"size", "stores.4.bytesPerEntry", "-5", "stores[4].bytesPerEntry is -5: want 0 or more"},
		{"size", "stores.4.bytes", "null", "stores[4].bytes is null, but"},
		{"size", "filters.0.falsePositive", "1.5", "filters[0].falsePositive is 1.5: want 0 to 1"},
		{"size", "filters.0.droppedPerTtl", "1e12", "filters[0].droppedPerTtl is 1e+12: want 0 to 4.32e+07"},
		{"size", "filters.0.twoGenerationsBytes", "7", "filters[0].bytes is 51759316: want up to 7"},
		{"size", "waysOut.0.keys", "99999999999", "waysOut[0].keys is 99999999999: want up to 43200000"},
		{"size", "waysOut.0.saved", "0.99", "waysOut[0].saved is 0.99, but from bytes follows"},
		{"size", "sweep.batches", "0", "sweep.batches is 0, but from parameters follows"},
		{"race", "parameters.consumers", "9", "parameters.consumers is 9: want 2 to 5"},
		{"race", "interleavings", "91", "interleavings is 91, but 3 consumers have 90"},
		{"race", "protocols", "[]", "protocols is empty"},
		{"race", "protocols.0.failing", "71", "protocols[0].failing is 71, but 18 of 90 interleavings apply the effect once"},
		{"race", "protocols.0.failingShare", "0.5", "protocols[0].failingShare is 0.5, but from failing and interleavings follows 0.8"},
		{"race", "protocols.0.appliedTimes", "[18, 36]", "protocols[0].appliedTimes has 2 entries for 3 consumers"},
		{"race", "protocols.0.appliedTimes.2", "37", "protocols[0].appliedTimes adds up to 91 of 90 interleavings"},
		{"race", "protocols.0.example", "null", "protocols[0].example does not match failing"},
		{"race", "protocols.0.example.consumers.0", "4", "protocols[0].example.consumers has 4: want 1 to 3"},
		{"race", "protocols.0.example.steps", "[]", "protocols[0].example.consumers has 6 entries for 0 steps"},
		{"race", "protocols.0.sequentialFailing", "7", "protocols[0].sequentialFailing is 7: want up to 6"},
		{"crash", "policies", "[]", "policies is empty"},
		{"crash", "policies.0.lost", "2", "policies[0].lost is 2, but cells has 1"},
		{"crash", "policies.0.runs", "17", "policies[0].runs is 17, but cells has 16"},
		{"crash", "policies.0.cells.0.verdict", `"fine"`, `policies[0].cells[0].verdict is "fine", which this keyspread does not know`},
		{"crash", "policies.0.cells.0.applied", "2", `policies[0].cells[0].verdict is "once", which does not match applied`},
		{"crash", "longLease.stuck", "0", "longLease.stuck is 0, but cells has 4"},
		{"crash", "parameters.ttlTicks", "-1", "parameters.ttlTicks is -1: want 0 or more"},
		{"demo", "sections", "[]", "sections is empty"},
		{"demo", "sections.2.tick", "-3", "sections[2].tick is -3: want 0 or more"},
		{"slip", "slip.1.slipped", "100000", "slip[1].slipped is 100000: want up to"},
		{"slip", "slip.1.share", "0.999", "slip[1].share is 0.999, but from slipped and redeliveries follows"},
		{"slip", "slip.1.expected", "2", "slip[1].expected is 2: want 0 to 1"},
		{"slip", "slip.1.ttlSeconds", "-1", "slip[1].ttlSeconds is -1000000000: want 0 or more"},
		{"runs", "runs", "[]", "there are neither runs nor a slip curve"},
		{"runs", "runs.0", "null", "runs[0] is null"},
		{"runs", "runs.0.once", "5", "runs[0].effects is 300, which is not what once, twice, lost and stuck add up to"},
		{"runs", "runs.0.stuck", "-1", "runs[0].stuck is -1: want 0 or more"},
		{"runs", "runs.0.missedDuplicates", "99999", "runs[0].missedDuplicates is 99999, but from applications, once and twice follows 6"},
		{"runs", "runs.0.durableReadRate", "0", "runs[0].durableReadRate is 0, but from the reads of a durable tier and deliveries follows"},
		{"runs", "runs.0.parameters.delay", `"whenever"`, `delay "whenever"`},
		{"runs", "runs.1.outage", "null", "runs[1].outage does not match parameters.outage"},
		{"runs", "runs.1.outage.backlog", "-1", "runs[1].outage.backlog is -1: want 0 or more"},
		{"runs", "runs.1.outage.expectedDuplicates", "-1", "runs[1].outage.expectedDuplicates is -1: want 0 to 60"},
		{"runs", "runs.1.outage.expectedLaterDuplicates", "-1", "runs[1].outage.expectedLaterDuplicates is -1: want 0 to 60"},
		{"runs", "runs.3.outage.expectedDrainSeconds", "-1", "runs[3].outage.expectedDrainSeconds is -1: want 0 or more"},
		{"runs", "runs.3.outage.delayed", "-1", "runs[3].outage.delayed is -1: want 0 or more"},
		{"runs", "runs.3.outage.delayMeanSeconds", "100", "runs[3].outage.delayMeanSeconds is 100000000000: want up to"},
		{"runs", "runs.3.outage.waiting.1.deliveries", "-1", "runs[3].outage.waiting[1].deliveries is -1: want 0 or more"},
		{"runs", "runs.2.filterRebuilds", "-1", "runs[2].filterRebuilds is -1: want 0 or more"},
		{"runs", "runs.0.tiers.0.calls", "-1", "runs[0].tiers[0].calls is -1: want 0 or more"},
		{"size", "stores.1.batchLoad", "2", "stores[1].batchLoad is 2, but from rate and batchClaimsPerSecond follows"},
		{"size", "stores.1.claimsPerSecond", "-1", "stores[1].claimsPerSecond is -1: want 0 or more"},
		{"size", "stores.0.nodes", "-1", "stores[0].nodes is -1, but from bytes and parameters.memoryBytes follows 1"},
		{"runs", "runs.2.filterFalse", "99999", "runs[2].filterFalse is 99999: want up to"},
		{"runs", "runs.0.latency.meanSeconds", "-1", "runs[0].latency.meanSeconds is -1, but from the calls in tiers"},
		{"runs", "runs.0.tiers.0.reads", "-1", "runs[0].tiers[0].reads is -1: want 0 or more"},
	} {
		_, err := reports.Load(strings.NewReader(set(t, text[row.kind], row.path, row.value)), "x.json")
		if err == nil || !strings.HasPrefix(err.Error(), "x.json:1:") || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s, %s set to %s: %v, want %s", row.kind, row.path, row.value, err, row.want)
		}
	}
}

// TestLoadDedupHostile changes saved results one value after another. Whatever loads
// must be rendered in every format and drawn, without a panic.
func TestLoadDedupHostile(t *testing.T) {
	loaded, refused := 0, 0
	r := rand.New(rand.NewPCG(1, 4))
	for kind, write := range dedupResults(t) {
		saved := []byte(written(t, write, reports.JSON))
		for range 30 {
			changed := mutate(r, saved)
			results, err := reports.Load(bytes.NewReader(changed), "x.json")
			if err != nil {
				refused++
				continue
			}
			loaded++
			renderAll(t, results)
			for _, s := range results {
				drawDedup(t, s)
			}
			if t.Failed() {
				t.Fatalf("%s, random seed 1, 4: %s", kind, changed)
			}
		}
	}
	if loaded < 20 || refused < 20 {
		t.Errorf("%d loaded, %d refused: the changes test nothing", loaded, refused)
	}
}

// FuzzLoadDedup feeds changed results of the models: whatever loads can be rendered and
// drawn.
func FuzzLoadDedup(f *testing.F) {
	for _, write := range dedupResults(f) {
		var b bytes.Buffer
		if err := write(&b, reports.JSON); err != nil {
			f.Fatal(err)
		}
		f.Add(b.Bytes())
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		results, err := reports.Load(bytes.NewReader(text), "x.json")
		if err != nil {
			return
		}
		renderAll(t, results)
		for _, s := range results {
			drawDedup(t, s)
		}
	})
}
