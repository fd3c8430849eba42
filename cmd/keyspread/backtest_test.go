package main_test

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// TestBacktest plans on the first half of a trace, and measures the plan on the second. With -v it prints the scores.
//
// To add traces, set KEYSPREAD_TRACES to a directory with a file traces.txt. Each line names a CSV file with a time
// column, its key column, and the period to compress to one minute, as in "earthquakes.csv.gz key 168h".
func TestBacktest(t *testing.T) {
	testmode.SkipUnlessLong(t)
	traces := allTraces(t)
	scores := &scoreboard{diverted: map[int][]float64{}, totals: map[string]total{}}
	sizes := []int{10}
	if testmode.Nightly() {
		sizes = []int{4, 10, 24}
	}
	for _, name := range slices.Sorted(maps.Keys(traces)) {
		t.Run(name, func(t *testing.T) {
			halves := split(t, name, traces[name])
			for _, even := range sizes {
				t.Run(strconv.Itoa(even), func(t *testing.T) {
					c := backtestCase{T: t, halves: halves, even: even, scores: scores}
					c.checkReordered()
					c.checkOverflow(1, 5)
					c.checkOrdered()
					c.listFormulas()
				})
			}
		})
	}
	t.Run("large", func(t *testing.T) {
		testmode.SkipUnlessNightly(t)
		c := backtestCase{T: t, halves: split(t, "50,000/s", largeTraffic()), even: 24, scores: scores}
		c.checkOverflow(manyProducers)
	})
	scores.report(t)
}

// TestBacktestOfExistingTopics is like TestBacktest for topics whose group has about the size that even load needs. Two
// thirds of the topics have partitions for more consumers.
func TestBacktestOfExistingTopics(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	traces := allTraces(t)
	scores := &scoreboard{totals: map[string]total{}}
	for _, name := range slices.Sorted(maps.Keys(traces)) {
		t.Run(name, func(t *testing.T) {
			halves := split(t, name, traces[name])
			for _, topic := range []struct{ even, partitions, consumers int }{
				{4, 6, 6}, {4, 12, 4}, {4, 24, 4}, {10, 12, 12}, {10, 24, 12}, {10, 48, 12},
			} {
				c := backtestCase{T: t, halves: halves, even: topic.even, scores: scores}
				for _, permission := range []string{"", " --allow-reorder"} {
					options := fmt.Sprintf("-p %d --consumers %d%s", topic.partitions, topic.consumers, permission)
					c.addTotals("plan"+permission, c.score(c.plan(strings.Fields(options)), 1, options))
				}
			}
		})
	}
	scores.report(t)
}

// TestNamedRowsHoldLater simulates the first half of a trace, and measures the rows that the first lines name on the second.
func TestNamedRowsHoldLater(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	for name, records := range allTraces(t) {
		halves := split(t, name, records)
		for _, n := range []int{12, 24} {
			t.Run(fmt.Sprint(name, "/", n), func(t *testing.T) {
				c := backtestCase{T: t, halves: halves, even: n, slowdown: 1 - 0.8/0.5} // The mean load is 50%.
				c.checkNamedRows()
			})
		}
	}
}

func (c backtestCase) checkNamedRows() {
	n, rate := strconv.Itoa(c.even), fmt.Sprintf("%f/s", c.consumerRate())
	screen, err := exec.CommandContext(c.Context(), "keyspread", "simulate", c.firstFile, "-p", n, "--consumer-rate", rate).Output()
	assert.NilError(c, err)
	answer, _, _ := strings.Cut(string(screen), "\n\n")
	named := regexp.MustCompile(`target\s+is\s+met\s+with[^.]*`).FindString(answer) // Other sentences name rows that do badly.
	check := func(row string, routing func() *planFile) {
		if regexp.MustCompile(row).MatchString(named) {
			busiest, _ := routing().measure(c.second, 1, c.weight)
			c.Logf("%s reaches %.1f%% later", row, 100*busiest/c.consumerRate())
			assert.Check(c, busiest <= c.consumerRate(), answer)
		}
	}
	check("overflow", func() *planFile { return c.plan([]string{"-p", n, "--to", n, "--choice", "overflow"}) })
	for row, s := range map[string]strategy.Strategy{
		`8\s+salts`: &strategy.Salted{}, "quiet": &strategy.Salted{Chosen: true},
		`own\s+partitions`: &strategy.Isolated{}, `new\s+topic`: &strategy.Isolated{Topic: "hot"},
	} {
		check(row, func() *planFile { return c.listOf(s) })
	}
}

// A spy keeps what a strategy is told about the traffic.
type spy struct{ info strategy.StreamInfo }

func (s *spy) Builder(info strategy.StreamInfo) (routers.Builder, error) {
	s.info = info
	return info.ClientBuilder(), nil
}

// listOf returns the routing that a strategy gives the keys of the first half. A plan would not do, because --choice treats
// the largest key even where a simulation does not.
func (c backtestCase) listOf(s strategy.Strategy) *planFile {
	first, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		for _, r := range c.first {
			yield(traffic.Record{Key: []byte(r.key), Time: time.Unix(1, int64(r.time*1e9))})
		}
	})
	assert.NilError(c, err)
	seen := new(spy)
	_, err = bench.Runner{MaxTimings: 1}.Run(c.Context(), &bench.Experiment{
		Traffic: first, Topic: partition.Topic{Partitions: c.even}, Strategies: []strategy.Strategy{seen},
		Group: bench.Group{Service: sim.Service{Rate: c.consumerRate()}},
	})
	assert.NilError(c, err)
	build, err := s.Builder(seen.info)
	assert.NilError(c, err)
	router, err := build(seen.info.Keys, c.even)
	assert.NilError(c, err)
	p := &planFile{Partitions: c.even}
	for key := range seen.info.Keys.Len() {
		slots := salting.EqualParts(router, key)
		if slot, fixed := routers.FixedSlot(router, key); fixed {
			slots = []int32{slot}
		}
		route := listedKey{Key: string(seen.info.Keys.Key(key))}
		for _, slot := range slots {
			route.Partitions = append(route.Partitions, int(slot))
		}
		p.Table = append(p.Table, route)
	}
	return p
}

func allTraces(t *testing.T) map[string][]record {
	traces := map[string][]record{
		"wikipedia": readTrace(t, "../../bench/traffic/traces/wikipedia-edits.csv.zst", "key", time.Hour),
		// The first 100,000 US domestic flights of 2001, keyed by origin airport. Source: US Bureau of Transportation
		// Statistics, from the npm package vega-datasets 3.2.1.
		"flights": readTrace(t, "testdata/backtest/flights-2001.csv.zst", "key", 3*time.Hour),
		// These have the character of traces that we may not redistribute.
		"swarms":        swarms(),
		"drift":         drift(),
		"conversations": conversations(),
		"pages":         background(rand.New(rand.NewPCG(2016, 5)), 25, 20*windowSeconds, 2),
	}
	if dir := os.Getenv("KEYSPREAD_TRACES"); dir != "" {
		list, err := os.ReadFile(filepath.Join(dir, "traces.txt"))
		assert.NilError(t, err)
		for line := range strings.Lines(string(list)) {
			fields := strings.Fields(line)
			assert.Assert(t, len(fields) == 3, "want a file, a key column and a period: %q", line)
			period, err := time.ParseDuration(fields[2])
			assert.NilError(t, err)
			traces[fields[0]+":"+fields[1]] = readTrace(t, filepath.Join(dir, fields[0]), fields[1], period)
		}
	}
	return traces
}

// manyProducers send the large traffic. Its generated keys decide how much must be diverted, so that has no bound.
const manyProducers = 100

// A scoreboard collects the results that count across cases.
type scoreboard struct {
	rows     []string
	diverted map[int][]float64 // shares of the overflow plans, by number of producers
	totals   map[string]total  // by method
}

// A total sums the cases of one method.
type total struct{ cases, overloads, consumers, partitions int }

func (s *scoreboard) add(method string, partitions, consumers int, utilisation float64) {
	sum := s.totals[method]
	sum.cases++
	sum.partitions += partitions
	sum.consumers += consumers
	if utilisation > 1 {
		sum.overloads++
	}
	s.totals[method] = sum
}

func (s *scoreboard) report(t *testing.T) {
	t.Log("\n| case | options | choice | partitions | consumers | risk | later utilisation | diverted | miss |\n" +
		"|---|---|---|--:|--:|--:|--:|--:|---|\n" + strings.Join(s.rows, "\n"))
	for _, producers := range slices.Sorted(maps.Keys(s.diverted)) {
		mean := 0.0
		for _, share := range s.diverted[producers] {
			mean += share / float64(len(s.diverted[producers]))
		}
		t.Logf("With %d producers, overflow diverts %.1f%% of the records on average.", producers, 100*mean)
		assert.Check(t, mean <= 0.12 || producers == manyProducers, "that is more than 12%")
	}
	for _, method := range slices.Sorted(maps.Keys(s.totals)) {
		t.Logf("%s: %+v", method, s.totals[method])
	}
	for _, command := range []string{"plan", "plan --allow-reorder"} {
		for _, f := range formulas {
			ours, theirs := s.totals[command].overloads, s.totals[command+", "+f.name].overloads
			assert.Check(t, ours <= theirs, "%s has %d overloads, and %s has %d", command, ours, f.name, theirs)
		}
	}
}

// formulas are what a team would do without a plan: divide the peak by 80% of a consumer's throughput, perhaps double
// the result, and run one consumer per partition.
var formulas = []struct {
	name   string
	factor int
}{{"the formula", 1}, {"twice the formula", 2}}

// hashedUtilisation measures plain hashing on the second half, with n partitions and n consumers.
func (c backtestCase) hashedUtilisation(n int) float64 {
	return c.weight * peakRate(c.second, func(i int) int { return hashed(c.second[i].key, n) }) / c.consumerRate()
}

func (c backtestCase) listFormulas() {
	for _, f := range formulas {
		n := f.factor * c.even
		c.scores.rows = append(c.scores.rows, fmt.Sprintf("| %s, %d | %s | | %d | %d | | %.0f%% | | |",
			c.name, c.even, f.name, n, n, 100*c.hashedUtilisation(n)))
	}
}

// addTotals counts a plan and the formulas. A refusal counts for none of them, so that all have the same cases.
func (c backtestCase) addTotals(command string, s score) {
	if s.plan == nil {
		return
	}
	c.scores.add(command, s.plan.Partitions, s.plan.Plans[0].Consumers, s.utilisation)
	for _, f := range formulas {
		n := f.factor * c.even
		c.scores.add(command+", "+f.name, n, n, c.hashedUtilisation(n))
	}
}

// A backtestCase is a trace with consumers so fast that even load needs a given number of them at 80%.
type backtestCase struct {
	*testing.T
	*halves
	even     int
	slowdown float64 // by which the consumers are slower than that
	scores   *scoreboard
}

func (c backtestCase) consumerRate() float64 {
	return (1 - c.slowdown) * c.peak / 0.8 / float64(c.even)
}

func (c backtestCase) checkReordered() {
	s := c.score(c.plan([]string{"--allow-reorder"}), 1, "--allow-reorder")
	assert.Check(c, s.plan != nil, "--allow-reorder: no recommendation")
	c.addTotals("plan --allow-reorder", s)
	c.checkMonotonic(s.plan, "--allow-reorder")
}

// checkOverflow measures one plan with fleets of several sizes.
func (c backtestCase) checkOverflow(fleets ...int) {
	p := c.plan([]string{"--allow-reorder", "--choice", "overflow"})
	if p == nil || p.Overflow == nil {
		c.Error("no overflow plan")
		return
	}
	// The router needs a quarter more than even load, and the next count on the list can be twice as high.
	assert.Check(c, p.Plans[0].Consumers <= 2*c.even+c.even/2, "too many consumers")
	for _, producers := range fleets {
		s := c.score(p, producers, fmt.Sprint("overflow, fleet of ", producers))
		c.scores.diverted[producers] = append(c.scores.diverted[producers], s.diverted)
	}
}

func (c backtestCase) checkOrdered() {
	s := c.score(c.plan(nil), 1, "")
	c.addTotals("plan", s)
	if c.name == "flights" && c.even < 24 {
		assert.Check(c, s.plan != nil && s.plan.Plans[0].Risk <= statedRisk, "stable keys must get a plan with a low risk")
	}
	if s.plan == nil {
		return
	}
	keepsOrder := s.plan.Plans[0].KeepsOrder && s.plan.Overflow == nil
	for _, route := range s.plan.Table {
		keepsOrder = keepsOrder && len(route.Partitions) == 1
	}
	assert.Check(c, keepsOrder, "the recommendation gives up order")
	c.checkMonotonic(s.plan)
}

// checkMonotonic compares a plan with the one for slower consumers, in which no remedy may have fewer partitions.
// For the planner, slower consumers are the same as a higher rate.
func (c backtestCase) checkMonotonic(base *planFile, options ...string) {
	slower := c
	slower.slowdown = 0.05
	other := slower.plan(options)
	if base == nil || other == nil {
		assert.Check(c, other == nil, "%v: only slower consumers have a plan", options)
		return
	}
	for _, before := range base.Plans {
		for _, after := range other.Plans {
			if before.Choice == after.Choice && before.Feasible && after.Feasible {
				assert.Check(c, after.Partitions >= before.Partitions, "%v: slower consumers take %s from %d to %d partitions",
					options, before.Choice, before.Partitions, after.Partitions)
			}
		}
	}
}

// plan runs the command on the first half. It returns nil if there is no recommendation.
func (c backtestCase) plan(options []string) *planFile {
	args := []string{"plan", c.firstFile, "--consumer-rate", fmt.Sprintf("%f/s", c.consumerRate()), "--format", "json"}
	command := exec.CommandContext(c.Context(), "keyspread", append(args, options...)...)
	var stderr bytes.Buffer
	command.Stderr = &stderr
	text, err := command.Output()
	if command.ProcessState.ExitCode() == 3 {
		return nil
	}
	assert.NilError(c, err, "%v: %s", options, &stderr)
	p := new(planFile)
	assert.NilError(c, json.Unmarshal(text, p))
	best := p.Plans[0]
	assert.Assert(c, best.Feasible && best.Partitions == p.Partitions, "%v: %+v", options, best)
	assert.Assert(c, best.Threads <= 1, "%v: the consumer rate already includes any threads", options)
	known := p.Client == "java" && p.Tenants == nil && p.Parameters.Assignor == "range"
	assert.Assert(c, known && (p.Overflow == nil || !p.Overflow.ByBytes), "%v: unknown routing", options)
	return p
}

type score struct {
	plan                  *planFile // nil without a recommendation
	utilisation, diverted float64
}

// statedRisk is the risk above which a plan has said that it may well overload.
const statedRisk = 0.25

// score measures a plan, which may be nil, on the second half, and adds a row to the table.
//
// A plan may overload only if it has stated a high risk, or if a key becomes over twice as large as any in the first
// half, which no trial can foresee. Those cases are reported as misses. An overflow plan has no such excuse.
func (c backtestCase) score(p *planFile, producers int, options string) score {
	s := score{plan: p}
	row := fmt.Sprintf("| %s, %d | %s |", c.name, c.even, options)
	if s.plan == nil {
		c.scores.rows = append(c.scores.rows, row+" none | | | | | | |")
		return s
	}
	best := s.plan.Plans[0]
	busiest, diverted := s.plan.measure(c.second, producers, c.weight)
	s.utilisation = busiest / c.consumerRate()
	s.diverted = diverted
	var miss string
	switch {
	case s.utilisation <= 1:
	case s.plan.Overflow == nil && best.Risk > statedRisk:
		miss = "stated risk"
	case s.plan.Overflow == nil && c.keyGrowth > 2:
		miss = fmt.Sprintf("a key %.1f times as large", c.keyGrowth)
	default:
		miss = "unexplained"
		c.Errorf("%v: %s reaches %.0f%%, at a stated risk of %.2f", options, best.Choice, 100*s.utilisation, best.Risk)
	}
	c.scores.rows = append(c.scores.rows, fmt.Sprintf("%s %s | %d | %d | %.0f%% | %.0f%% | %.1f%% | %s |",
		row, best.Choice, best.Partitions, best.Consumers, 100*best.Risk, 100*s.utilisation, 100*s.diverted, miss))
	return s
}

// halves is a trace that is split at the middle of its time span.
type halves struct {
	name          string
	firstFile     string
	peak          float64 // records/s in the first half
	first, second []record
	weight        float64 // of a record in the second half, so that growth is not held against a plan
	keyGrowth     float64 // the largest key of the second half, divided by that of the first
}

func split(t *testing.T, name string, records []record) *halves {
	byTime := func(a, b record) int { return cmp.Compare(a.time, b.time) }
	slices.SortStableFunc(records, byTime)
	middle := record{time: (records[0].time + records[len(records)-1].time) / 2}
	at, _ := slices.BinarySearchFunc(records, middle, byTime)
	h := &halves{name: name, firstFile: filepath.Join(t.TempDir(), "first.csv"), first: records[:at], second: records[at:]}
	everyone := func(int) int { return 0 }
	h.peak = peakRate(records[:at], everyone)
	h.weight = min(1, h.peak/peakRate(h.second, everyone))

	h.keyGrowth = h.weight * largestKey(h.second) / largestKey(records[:at])

	file, err := os.Create(h.firstFile)
	assert.NilError(t, err)
	w := csv.NewWriter(file)
	assert.NilError(t, w.Write([]string{"time", "key"}))
	start := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, r := range records[:at] {
		_ = w.Write([]string{start.Add(time.Duration(r.time * 1e9)).Format(time.RFC3339Nano), r.key}) // See w.Error.
	}
	w.Flush()
	assert.NilError(t, cmp.Or(w.Error(), file.Close()))
	return h
}

// largestKey returns the highest rate of any key in any window.
func largestKey(records []record) float64 {
	numbers := map[string]int{}
	return peakRate(records, func(i int) int {
		if _, known := numbers[records[i].key]; !known {
			numbers[records[i].key] = len(numbers)
		}
		return numbers[records[i].key]
	})
}

// readTrace reads a CSV file whose times are ascending, and in RFC 3339 or Unix milliseconds. It compresses them so
// that the period lasts one window.
func readTrace(t *testing.T, path, keyColumn string, period time.Duration) (records []record) {
	data, err := os.ReadFile(path)
	assert.NilError(t, err)
	var text io.Reader = bytes.NewReader(data)
	switch filepath.Ext(path) {
	case ".gz":
		text, err = gzip.NewReader(text)
	case ".zst":
		text, err = zstd.NewReader(text, zstd.WithDecoderConcurrency(1))
	}
	assert.NilError(t, err)
	rows, err := csv.NewReader(text).ReadAll()
	assert.NilError(t, err)
	timeAt, keyAt := slices.Index(rows[0], "time"), slices.Index(rows[0], keyColumn)
	assert.Assert(t, timeAt >= 0 && keyAt >= 0, "%s has the columns %v", path, rows[0])
	timeOf := func(row []string) time.Time {
		if ms, err := strconv.ParseInt(row[timeAt], 10, 64); err == nil {
			return time.UnixMilli(ms)
		}
		parsed, err := time.Parse(time.RFC3339, row[timeAt])
		assert.NilError(t, err)
		return parsed
	}
	start := timeOf(rows[1])
	for _, row := range rows[1:] {
		periods := float64(timeOf(row).Sub(start)) / float64(period)
		records = append(records, record{time: periods * windowSeconds, key: row[keyAt]})
	}
	return records
}

// background returns Poisson arrivals whose keys have a Zipf distribution. With an offset of 10, the largest has
// about 2% of the records, and with 2 about 9%.
func background(random *rand.Rand, rate, seconds, offset float64) (records []record) {
	names := make([]string, 5000)
	for i := range names {
		names[i] = "key-" + strconv.Itoa(i)
	}
	zipf := rand.NewZipf(random, 1.1, offset, uint64(len(names)-1))
	for now := 0.0; now < seconds; now += random.ExpFloat64() / rate {
		records = append(records, record{time: now, key: names[zipf.Uint64()]})
	}
	return records
}

// swarms resembles a catalogue of earthquakes. New keys appear without warning, have up to a third of a window's
// records, and fade like aftershocks.
func swarms() []record {
	const seconds = 44 * windowSeconds
	random := rand.New(rand.NewPCG(2016, 1))
	records := background(random, 12, seconds, 10)
	for swarm := range 14 {
		start := random.Float64() * (seconds - 5*windowSeconds)
		for range int(40 * math.Pow(12, random.Float64())) {
			delay := math.Pow(4*windowSeconds, random.Float64()) // By Omori's law, the rate falls as 1/t.
			records = append(records, record{time: start + delay, key: "swarm-" + strconv.Itoa(swarm)})
		}
	}
	return records
}

// drift resembles the vendors of a market. Each grows and fades over many windows, so that the largest change slowly.
func drift() (records []record) {
	const seconds = 40 * windowSeconds
	random := rand.New(rand.NewPCG(2016, 3))
	for vendor := range 1500 {
		middle := (1.5*random.Float64() - 0.25) * seconds
		life := (2 + 4*random.Float64()) * windowSeconds
		for range int(6000 / math.Pow(float64(vendor+4), 0.9)) {
			if at := middle + life*random.NormFloat64(); at > 0 && at < seconds {
				records = append(records, record{time: at, key: "vendor-" + strconv.Itoa(vendor)})
			}
		}
	}
	return records
}

// conversations resembles a chat. The same people return, but send most of their messages in short bursts.
func conversations() (records []record) {
	const seconds = 18 * windowSeconds
	random := rand.New(rand.NewPCG(2016, 4))
	for _, start := range background(random, 4, seconds, 30) {
		at := start.time
		for range int(min(120, 3/math.Pow(1-random.Float64(), 0.6))) {
			records = append(records, record{time: at, key: start.key})
			at += random.ExpFloat64() / 10
		}
	}
	return records
}

// largeTraffic has 50,000 records/s. A tenth of them belong to a key that changes every 40 seconds.
func largeTraffic() []record {
	random := rand.New(rand.NewPCG(2016, 2))
	records := background(random, 50_000, 3*windowSeconds, 10)
	hot := []string{"hot-1", "hot-2", "hot-3", "hot-4", "hot-5"}
	for i, r := range records {
		if random.IntN(10) == 0 {
			records[i].key = hot[int(r.time/40)]
		}
	}
	return records
}
