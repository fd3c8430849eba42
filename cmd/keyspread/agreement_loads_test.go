package main_test

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// The library and all commands must give one routing the same figures, and have the same doubts about its input. The
// planner chooses the group, and every other way then gets that group and makes its own table.
func TestEveryWayGivesTheSameLoads(t *testing.T) {
	inputs := []struct {
		name  string
		fill  func(*situation, *testing.T, *rand.Rand)
		quick plan.Choice // none for a description, whose medians take a second
	}{
		{"description", (*situation).describe, ""},
		{"table", (*situation).tabulate, plan.Partitions},
		{"trace", (*situation).record, plan.Salted},
		{"scaled", (*situation).recordAndScale, plan.Today},
	}
	for i, input := range inputs {
		for seed := range testmode.BySize[uint64](1, 1, 12) {
			for _, choice := range []plan.Choice{plan.Today, plan.Threads, plan.Partitions, plan.Salted, plan.Pinned, plan.Isolated} {
				if testmode.Quick() && choice != input.quick {
					continue
				}
				t.Run(fmt.Sprintf("%s/%d/%s", input.name, seed, choice), func(t *testing.T) {
					t.Parallel()
					random := rand.New(rand.NewPCG(seed, uint64(i)))
					s := newSituation(t, random, seed, choice)
					input.fill(s, t, random)
					s.askPlanner(t)
					s.askSimulator(t)
					s.askPlacement(t)
					s.askCheck(t)
					s.compare(t)
				})
			}
		}
	}
}

// figures holds what one way says about a routing, by the names below.
type figures map[string]float64

const (
	utilisation     = "utilisation"
	imbalance       = "imbalance over the whole period"
	imbalanceAtPeak = "imbalance at the peak"
	splitShare      = "split"
	keysMoved       = "keys moved"
	trafficMoved    = "traffic moved"
)

// A situation is some traffic on a topic, with one remedy and the answers about it.
type situation struct {
	dir, input string // the input as the commands take it
	traffic    *traffic.Traffic
	whole      []record // nil unless the input is a trace at its own rate
	nullShare  float64

	choice                plan.Choice
	today, to             int // partition counts
	consumers, maxThreads int
	statedPeak            float64 // records/s; 0 for a whole trace
	processing            time.Duration

	saved   planFile
	figures map[string]figures        // by way
	doubts  map[string][]finding.Code // by way
}

// newSituation takes turns with null keys, small groups and threads, so that three seeds have each pair of those.
func newSituation(t *testing.T, random *rand.Rand, seed uint64, choice plan.Choice) *situation {
	n := 8 + random.IntN(7)
	s := &situation{
		dir: t.TempDir(), choice: choice, today: n, to: n, consumers: n, maxThreads: 1,
		figures: map[string]figures{}, doubts: map[string][]finding.Code{},
	}
	larger := n + 1 + random.IntN(n)
	if choice == plan.Partitions {
		s.to = larger
	}
	if seed%2 == 0 {
		s.nullShare = 0.05 + 0.2*random.Float64()
	}
	if seed%4 < 2 {
		s.consumers = (n + 1) / 2
	}
	if choice == plan.Threads || seed%4 == 1 || seed%4 == 2 {
		s.maxThreads = 4
	}
	return s
}

// hotShare returns the share of a key that overloads its consumer under hashing, but would fit on a consumer of its own.
func (s *situation) hotShare(random *rand.Rand) float64 {
	return (1.25 + 0.2*random.Float64()) / float64(s.consumers)
}

// sizeFor gives the consumers the speed at which an even load would use half of each.
func (s *situation) sizeFor(peak float64) {
	s.processing = time.Duration(0.5 * float64(s.consumers) / peak * float64(time.Second)).Round(time.Microsecond)
}

func (s *situation) threadRate() float64 { return 1 / s.processing.Seconds() }

func (s *situation) statePeak(random *rand.Rand) {
	s.statedPeak = float64(300 + random.IntN(300))
	s.sizeFor(s.statedPeak)
}

func (s *situation) describe(t *testing.T, random *rand.Rand) {
	s.input = fmt.Sprintf("keys=%d,top-key=%.1f%%", 500+random.IntN(2000), 100*s.hotShare(random))
	space, err := traffic.ParseKeySpace(s.input)
	assert.NilError(t, err)
	s.traffic = &traffic.Traffic{Users: space.Users()}
	s.statePeak(random)
}

// draw returns the keys of so many records: a hot key, some hundred others of falling sizes, and perhaps null keys.
func (s *situation) draw(random *rand.Rand, records int, hotShare float64) []string {
	prefix := fmt.Sprintf("shop-%x-", random.Uint32())
	ranks := rand.NewZipf(random, 1.1, 8, 200+random.Uint64N(300))
	keys := make([]string, records)
	for i := range keys {
		switch x := random.Float64(); {
		case x < hotShare:
			keys[i] = prefix + "hot"
		case x < 1-s.nullShare:
			keys[i] = prefix + fmt.Sprint(ranks.Uint64())
		}
	}
	return keys
}

// serialise returns a key for the library and for JSON.
func serialise(key string) ([]byte, string) {
	if key == noKey {
		return nil, "null"
	}
	return []byte(key), strconv.Quote(key)
}

func (s *situation) tabulate(t *testing.T, random *rand.Rand) {
	counts := map[string]int64{}
	for _, key := range s.draw(random, 20_000, s.hotShare(random)) {
		counts[key] += 1 + random.Int64N(1000)
	}
	s.traffic = &traffic.Traffic{Keys: new(keytable.Table)}
	var file strings.Builder
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		key, text := serialise(name)
		_, err := s.traffic.Keys.Add(key, counts[name], 0, 0)
		assert.NilError(t, err)
		fmt.Fprintf(&file, "{\"key\":%s,\"count\":%d}\n", text, counts[name])
	}
	s.input = s.write(t, "table.ndjson", file.String())
	s.statePeak(random)
}

// record makes a trace of five minutes, in which two keys have a burst of a little over a minute.
func (s *situation) record(t *testing.T, random *rand.Rand) {
	const seconds, rate, burstSeconds = 300, 80, 70
	// Eighths of a second are exact both as floats and as milliseconds, so no window gains a record by rounding.
	during := func(start, length int) float64 { return float64(start) + float64(random.IntN(8*length))/8 }
	for _, key := range s.draw(random, seconds*rate, s.hotShare(random)/2) {
		s.whole = append(s.whole, record{during(0, seconds), key})
	}
	for half := range 2 {
		key, share := fmt.Sprintf("bot-%x", random.Uint32()), s.hotShare(random)
		start := half*seconds/2 + random.IntN(seconds/2-burstSeconds)
		for range int(burstSeconds * rate * share / (1 - share)) {
			s.whole = append(s.whole, record{during(start, burstSeconds), key})
		}
	}
	slices.SortStableFunc(s.whole, func(a, b record) int { return cmp.Compare(a.time, b.time) })

	var records []traffic.Record
	var file strings.Builder
	for _, r := range s.whole {
		key, text := serialise(r.key)
		at := time.UnixMilli(1_700_000_000_000 + int64(1000*r.time))
		records = append(records, traffic.Record{Key: key, Time: at})
		fmt.Fprintf(&file, "{\"key\":%s,\"timestamp\":%d}\n", text, at.UnixMilli())
	}
	var err error
	s.traffic, err = traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	s.input = s.write(t, "trace.ndjson", file.String())
	s.sizeFor(peakRate(s.whole, func(int) int { return 0 }))
}

func (s *situation) recordAndScale(t *testing.T, random *rand.Rand) {
	s.record(t, random)
	s.whole = nil
	s.statePeak(random)
}

func (s *situation) write(t *testing.T, name, text string) string {
	assert.NilError(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	return name
}

func (s *situation) invented() bool { return s.traffic.Keys == nil }

// A row has the fields that the results of the library and the commands have in common. A missing field stays nil.
type row struct {
	Utilisation, Imbalance, SplitShare, KeysMovedShare, RecordsMovedShare *float64

	HotKeys       any // a number in a simulation, and a list in a plan
	BusiestWindow *row
}

// An output is the JSON of any command.
type output struct {
	Findings                []finding.Finding
	Plans, Results, Changes []row
	Verdicts                []struct {
		Change row
		Rules  []struct {
			Rule     string
			Observed *float64
		}
	}
	text string
}

// run accepts the exit code 3, because a routing has figures even if it overloads a consumer.
func (s *situation) run(t *testing.T, format string, args ...any) (o output) {
	t.Helper()
	line := fmt.Sprintf(format, args...)
	t.Log("keyspread", line)
	program := "keyspread-quickly" // The figures of real keys must not depend on the length of a simulation.
	if s.invented() {
		program = "keyspread"
	}
	command := exec.CommandContext(t.Context(), program, strings.Fields(line+" --format json")...)
	var stderr bytes.Buffer
	command.Dir, command.Stderr = s.dir, &stderr
	text, err := command.Output()
	assert.Assert(t, err == nil || command.ProcessState.ExitCode() == 3, "%v: %s", err, &stderr)
	assert.NilError(t, json.Unmarshal(text, &o), "%s", &stderr)
	o.text = string(text)
	return o
}

// note keeps one figure of a way, which must have it.
func (s *situation) note(t *testing.T, way, name string, value *float64) {
	t.Helper()
	assert.Assert(t, value != nil, "%s has no %s", way, name)
	if name == imbalanceAtPeak && s.traffic.Trace == nil { // There is only one period.
		name = imbalance
	}
	if s.figures[way] == nil {
		s.figures[way] = figures{}
	}
	s.figures[way][name] = *value
}

func (s *situation) noteMoves(t *testing.T, way string, r row) {
	t.Helper()
	s.note(t, way, keysMoved, r.KeysMovedShare)
	s.note(t, way, trafficMoved, r.RecordsMovedShare)
}

// noteAll keeps the answer of a way that knows the rates and the consumers.
func (s *situation) noteAll(t *testing.T, way, imbalanceName string, r row, findings []finding.Finding) {
	t.Helper()
	s.note(t, way, utilisation, r.Utilisation)
	s.note(t, way, imbalanceName, r.Imbalance)
	s.note(t, way, splitShare, r.SplitShare)
	s.noteMoves(t, way, r)
	s.noteDoubts(way, findings)
}

// inputCodes are the doubts about the keys and the times of an input, at given rates.
var inputCodes = []finding.Code{
	finding.HotKeysChange, finding.HiddenBursts, finding.ShortTrace, finding.NoisyPlan, finding.SuspectKey,
}

func (s *situation) noteDoubts(way string, findings []finding.Finding) {
	s.doubts[way] = slices.DeleteFunc(slices.Clone(inputCodes), func(code finding.Code) bool { return !finding.Has(findings, code) })
}

// demand returns the input with the flags for its rates.
func (s *situation) demand() string {
	text := fmt.Sprintf("%s --processing-time %v", s.input, s.processing)
	if s.statedPeak > 0 {
		text += fmt.Sprintf(" --rate %v/s", s.statedPeak)
	}
	return text
}

func (s *situation) askPlanner(t *testing.T) {
	o := s.run(t, "plan %s -p %d --to %d --consumers %d --max-threads %d --choice %s --topic orders",
		s.demand(), s.today, s.to, s.consumers, s.maxThreads, s.choice)
	s.noteAll(t, "plan", imbalanceAtPeak, o.Plans[0], o.Findings)
	s.write(t, "plan.json", o.text)
	assert.NilError(t, json.Unmarshal([]byte(o.text), &s.saved))
	assert.Equal(t, s.saved.Plans[0].Choice, string(s.choice))
	s.saved.Partitions = s.to // An infeasible plan has no routing.

	advice, err := plan.Advise(t.Context(), s.traffic, partition.Topic{Partitions: s.today}, plan.Demand{
		PeakRate: s.statedPeak, ConsumerRate: s.threadRate(), PerThread: true, Seed: 1, MaxSimulatedRecords: 10_000,
		To: s.to, Consumers: s.consumers, MaxThreads: s.maxThreads, Choice: s.choice,
	})
	assert.NilError(t, err)
	s.noteAll(t, "plan.Advise", imbalanceAtPeak, rowOf(t, advice.Plans[0]), advice.Findings)
}

func rowOf(t *testing.T, result any) (r row) {
	text, err := json.Marshal(result)
	assert.NilError(t, err)
	assert.NilError(t, json.Unmarshal(text, &r))
	return r
}

// strategy returns the routing for the library and for simulate.
func (s *situation) strategy() (strategy.Strategy, string) {
	switch s.choice {
	case plan.Salted:
		return &strategy.Salted{Chosen: true}, `--set strategies=[{"salted":{"chosen":true}}]`
	case plan.Pinned:
		return &strategy.Pinned{}, "-s pinned"
	case plan.Isolated:
		return &strategy.Isolated{}, "-s isolated"
	}
	return &strategy.KeyHash{}, "-s key-hash"
}

func (s *situation) askSimulator(t *testing.T) {
	group := s.saved.Plans[0]
	routing, flags := s.strategy()
	ofRun := imbalance
	if s.whole == nil { // Only a whole trace is replayed, and any other run is at the peak.
		ofRun = imbalanceAtPeak
	}
	counts := fmt.Sprint(s.today)
	if s.to != s.today {
		counts += fmt.Sprint(",", s.to)
	}
	o := s.run(t, "simulate %s -p %s --consumers %d --set consumers.threads=%d %s",
		s.demand(), counts, group.Consumers, group.Threads, flags)
	last := o.Results[len(o.Results)-1]
	if s.choice == plan.Salted && *last.SplitShare == 0 || s.choice == plan.Isolated && last.HotKeys == 0.0 {
		// No key needs the remedy, but a plan for --choice treats the largest anyway. That is another routing, which
		// only the saved plan has. For generated keys, it is an example under one key set.
		assert.Check(t, *last.Utilisation <= 0.8, "a key should have been treated at %v", *last.Utilisation)
		if !s.invented() {
			o = s.run(t, "simulate plan.json")
			s.noteAll(t, "simulate plan.json", ofRun, o.Results[0], o.Findings)
		}
		return
	}
	s.noteAll(t, "simulate", ofRun, last, o.Findings)

	sent := *s.traffic
	if s.statedPeak > 0 {
		sent.Duration = time.Minute
	}
	if s.invented() {
		sent.Rate = s.statedPeak
	} else {
		sent.PeakRate = s.statedPeak
	}
	results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), &bench.Experiment{
		Traffic: &sent, Topic: partition.Topic{Partitions: s.to}, PartitionsToday: s.today, Seed: 1,
		Group:      bench.Group{Consumers: group.Consumers, Threads: group.Threads, Service: sim.Service{Rate: s.threadRate()}},
		Strategies: []strategy.Strategy{routing},
	})
	assert.NilError(t, err)
	s.noteAll(t, "bench.Run", ofRun, rowOf(t, results[0]), results[0].Findings)
}

// askPlacement asks the ways that know only hashing.
func (s *situation) askPlacement(t *testing.T) {
	if s.choice.Routes() {
		return
	}
	change := partition.Change{From: partition.Topic{Partitions: s.today}, To: partition.Topic{Partitions: s.to}}
	spread := s.run(t, "spread %s -p %d", s.input, s.to).Results[0]
	s.note(t, "spread", imbalance, spread.Imbalance)
	if s.traffic.Trace != nil && s.whole == nil { // Without rates, a trace counts as a sample, as it does if it is scaled.
		assert.Assert(t, spread.BusiestWindow != nil)
		s.note(t, "spread", imbalanceAtPeak, spread.BusiestWindow.Imbalance)
	}
	balance, err := placement.Spread(t.Context(), s.traffic, change.To, placement.Options{})
	assert.NilError(t, err)
	s.note(t, "placement.Spread", imbalance, balance.Imbalance)
	if s.to == s.today {
		return
	}
	s.noteMoves(t, "churn", s.run(t, "churn %s -p %d --to %d", s.input, s.today, s.to).Changes[0])
	movement, err := placement.Churn(t.Context(), s.traffic, change)
	assert.NilError(t, err)
	s.noteMoves(t, "placement.Churn", rowOf(t, movement))
	sweep, err := placement.SweepChurn(t.Context(), s.traffic, change, placement.ChurnOptions{})
	assert.NilError(t, err)
	at := slices.IndexFunc(sweep.Counts, func(c placement.SweepPoint) bool { return c.Partitions == s.to })
	if !s.invented() {
		s.noteMoves(t, "placement.SweepChurn", rowOf(t, sweep.Counts[at]))
		return
	}
	// A sweep has the expected share, from which a mean over a thousand key sets has a standard error of up to 0.006.
	assert.Check(t, scalar.EqualWithinAbs(*sweep.Counts[at].RecordsMovedShare, *movement.RecordsMovedShare, 3*0.006))
}

// askCheck checks a contract for hashing, and any plan that can be deployed.
func (s *situation) askCheck(t *testing.T) {
	s.write(t, "before.yaml", fmt.Sprintf("{topic: orders, client: java, partitions: %d}", s.today))
	check := func(file, rule, figure string) {
		o := s.run(t, "check %s %s --base before.yaml", file, s.input)
		observed := map[string]*float64{}
		for _, r := range o.Verdicts[0].Rules {
			observed[r.Rule] = r.Observed
		}
		s.note(t, "check "+file, figure, observed[rule])
		s.noteMoves(t, "check "+file, o.Verdicts[0].Change)
	}
	if !s.choice.Routes() && s.whole == nil { // Like spread, a contract takes a trace for a sample.
		s.write(t, "after.yaml", fmt.Sprintf("{topic: orders, client: java, partitions: %d, maxImbalance: 1.01}", s.to))
		higher := imbalanceAtPeak // The limit applies to both periods.
		if spread := s.figures["spread"]; spread[imbalance] > spread[imbalanceAtPeak] {
			higher = imbalance
		}
		check("after.yaml", "maxImbalance", higher)
	}
	if s.choice.Routes() { // Hashing has figures even if it overloads a consumer, but then there would be no table.
		assert.Assert(t, s.saved.Plans[0].Feasible, "the situation should have a plan")
	}
	if s.saved.Plans[0].Feasible && !(s.invented() && s.choice.Routes()) {
		check("plan.json", "utilisation", utilisation)
	}
}

func (s *situation) compare(t *testing.T) {
	if s.whole != nil {
		s.figures["a plain count"] = s.saved.count(s.whole, s.today, s.threadRate())
	}
	for _, name := range []string{utilisation, imbalance, imbalanceAtPeak, splitShare, keysMoved, trafficMoved} {
		var values []float64
		var answers []string
		for _, way := range slices.Sorted(maps.Keys(s.figures)) {
			if value, has := s.figures[way][name]; has {
				values = append(values, value)
				answers = append(answers, fmt.Sprintf("%s %.6g", way, value))
			}
		}
		if values != nil && !scalar.EqualWithinRel(slices.Min(values), slices.Max(values), s.tolerance(name)) {
			t.Errorf("%s: %s", name, strings.Join(answers, ", "))
		}
	}
	for _, doubts := range s.doubts {
		assert.Assert(t, slices.Equal(doubts, s.doubts["plan"]), "findings: %v", s.doubts)
	}
}

// tolerance returns the relative difference that two ways may have in a figure.
func (s *situation) tolerance(figure string) float64 {
	if s.invented() && s.choice.Routes() { // The error below can give one of the 101 key sets another table.
		if figure == keysMoved || figure == trafficMoved {
			// These are means, and one table can move about twice the mean more than another: 39% instead of 7%, where the mean is 22%.
			return 2.0 / 101
		}
		return 0.5 / 101
	}
	if s.invented() { // Some ways draw a billion records, which gives a partition a standard error of about 0.0002.
		return 1e-3
	}
	return 1e-5 // Some ways divide the records without a key into whole numbers.
}

// The mean shares of this trace would give 82%.
func TestLibraryScalesATraceWithItsBursts(t *testing.T) {
	testmode.SkipUnlessLong(t)
	packed, err := os.ReadFile("testdata/faults/bursts.csv.gz")
	assert.NilError(t, err)
	text, err := gzip.NewReader(bytes.NewReader(packed))
	assert.NilError(t, err)
	rows, err := csv.NewReader(text).ReadAll()
	assert.NilError(t, err)
	var records []traffic.Record
	for _, row := range rows[1:] {
		millis, err := strconv.ParseInt(row[0], 10, 64)
		assert.NilError(t, err)
		records = append(records, traffic.Record{Key: []byte(row[1]), Time: time.UnixMilli(millis)})
	}
	trace, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	trace.PeakRate, trace.Duration = 6000, time.Minute
	results, err := bench.Run(t.Context(), &bench.Experiment{
		Traffic: trace, Topic: partition.Topic{Partitions: 12}, Group: bench.Group{Service: sim.Service{Rate: 1000}},
	})
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinAbs(results[0].Utilisation, 2.13, 0.005), results[0])
	assert.Check(t, finding.Has(results[0].Findings, finding.HotKeysChange))
}
