package reports

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

// option returns an option on 12 partitions that delays so many of the other keys, and gives up the order of so many records.
func option(noun string, utilisation, delayed, orderingLoss float64) Option {
	return Option{
		Name: noun, Noun: noun, Hashes: noun == "key hashing", Partitions: 12, Consumers: 12, Threads: 1, Utilisation: utilisation, Even: 0.5, OrderingLoss: orderingLoss,
		Delay: metrics.Delay{DelayedKeyShare: &delayed}, Loads: []metrics.ConsumerLoad{{Utilisation: utilisation}}, Churn: math.NaN(),
	}
}

func checkTitle(t *testing.T, chart *document.Chart, want string) {
	t.Helper()
	assert.Check(t, cmp.Equal(chart.Title, want))
	assert.Check(t, figures.Check(chart), want)
}

func TestTitlesOfLoadAndStrategies(t *testing.T) {
	hashing := option("key hashing", 1.8, 0.09, 0)
	foresight := option("salting", 0.7, 0, 0.3)
	foresight.Hindsight = true
	for _, c := range []struct {
		options          []Option
		load, strategies string
	}{{
		[]Option{option("key hashing", 0.5, 0, 0), option("salting", 0.4, 0, 0.3)},
		"With key hashing, the busiest consumer is at 50%, within the 80% target",
		"With key hashing, the busiest consumer is at 50%, within the 80% target",
	}, {
		[]Option{hashing, option("salting", 0.6, 0, 0.3)},
		"With salting, the busiest consumer goes from 180% to 60%, at the cost of order",
		"Every option that meets the 80% target gives up the order of some keys",
	}, {
		[]Option{hashing, option("salting", 0.6, 0, 0.3), option("two choices", 0.7, 0, 0.9)},
		"With salting, the busiest consumer goes from 180% to 60%, at the cost of order",
		"The 80% target needs ordering loss; that loss is lowest with salting",
	}, { // Of two options that lose the same order, neither loses the least.
		[]Option{hashing, option("salting", 0.6, 0, 0.3), option("two choices", 0.7, 0, 0.301)},
		"With salting, the busiest consumer goes from 180% to 60%, at the cost of order",
		"Every option that meets the 80% target gives up the order of some keys",
	}, { // Order is worth more than spare capacity.
		[]Option{hashing, option("salting", 0.6, 0, 0.3), option("pinning", 0.78, 0, 0)},
		"With pinning, the busiest consumer goes from 180% to 78%",
		"With pinning, the 80% target is met and every key stays in order",
	}, { // In a flood, the lowest load delays everybody.
		[]Option{option("key hashing", 20, 0.09, 0), option("salting", 1.9, 1, 0.8), option("isolation", 20, 0, 0)},
		"The overload remains, but with isolation it delays no other key",
		"No option meets the 80% target, but with isolation no other key waits",
	}, {
		[]Option{hashing, option("salting", 1.2, 0.2, 0.3)},
		"With salting, the busiest consumer goes from 180% to 120%, and is still overloaded",
		"No option meets the 80% target: at best, the busiest consumer is at 120%",
	}, {
		[]Option{hashing, foresight},
		"If hot keys were known in advance, salting would cut the busiest consumer from 180% to 70%",
		"Every option that meets the 80% target gives up the order of some keys",
	}} {
		checkTitle(t, new(Charts).Load(c.options...), c.load)
		checkTitle(t, new(Charts).Strategies(c.options...), c.strategies)
	}
}

func TestChartsSayIfAnOptionCanMissTheTarget(t *testing.T) {
	hashing, salting := option("key hashing", 1.87, 0.08, 0), option("salting", 0.76, 0, 0.25)
	hashing.Range = [2]float64{1.85, 1.9}
	for highest, want := range map[float64]string{
		0.79: "expect 185% to 190% with key hashing.",
		0.95: "expect 185% to 190% with key hashing. With salting, expect 73% to 95%.",
	} {
		salting.Range = [2]float64{0.73, highest}
		for _, chart := range []*document.Chart{new(Charts).Load(hashing, salting), new(Charts).Strategies(hashing, salting)} {
			found := slices.ContainsFunc(chart.Notes, func(note string) bool { return strings.HasSuffix(note, want) })
			assert.Check(t, found, "%q lacks %q", chart.Notes, want)
			assert.Check(t, figures.Check(chart))
		}
	}
}

func TestARangeNamesItsSetupIfThereAreSeveral(t *testing.T) {
	hashing, salting := option("key hashing", 2.06, 0.12, 0), option("salting", 0.76, 0, 0.25)
	hashing.Group, hashing.Range = "8 partitions", [2]float64{2.04, 2.09}
	salting.Group, salting.Range = "12 partitions", [2]float64{0.73, 0.95}
	assert.Check(t, cmp.Contains(new(Charts).Strategies(hashing, salting).Notes,
		"Depending on where your real keys hash, expect 204% to 209% with key hashing (8 partitions). "+
			"With salting (12 partitions), expect 73% to 95%."))
}

func TestTitleOfPartitions(t *testing.T) {
	for want, utilisations := range map[string][3]float64{
		"With key hashing, the 80% target is met even on 6 partitions":           {0.7, 0.5, 0.3},
		"With key hashing, the 80% target is met on 12 partitions, but not on 6": {0.9, 0.5, 0.3},
		// A count that is enough only by luck is no answer.
		"With key hashing, the 80% target is met on 24 partitions, but not on 12": {0.7, 0.9, 0.3},
		"With key hashing, even 24 partitions miss the 80% target, at 90%":        {2, 1.2, 0.9},
	} {
		var options []Option
		for i, u := range utilisations {
			o := option("key hashing", u, 0, 0)
			o.Partitions, o.Consumers = 6<<i, 6<<i
			options = append(options, o)
		}
		checkTitle(t, new(Charts).Partitions(nil, options...), want)
	}
}

func TestSaltsAreNotAdvisedIfKeyHashingMeetsTheTarget(t *testing.T) {
	salted, hashed := option("salting", 0.5, 0, 0.4), option("key hashing", 0.6, 0, 0)
	chart := new(Charts).Salts(nil, Point{2, salted}, Point{4, salted}, Point{2, hashed}, Point{4, hashed})
	checkTitle(t, chart, "The 80% target is met without salting, which would only cost order")
}

func TestTheTitlesOfLoadAndSaltsSayWhichSaltsTheyMean(t *testing.T) {
	points := func(loads ...float64) (points []Point) {
		for i, load := range loads {
			p := Point{float64(int(8) << i), option("salting", load, 0, 0.4)}
			p.Salted, p.Salts = "the 4 largest keys", 8<<i
			points = append(points, p)
		}
		return points
	}
	c, missing := new(Charts), points(0.99, 0.94, 0.96)
	checkTitle(t, c.Load(option("key hashing", 1.45, 0, 0), missing[0].Option),
		"With 8 salts, the busiest consumer goes from 145% to 99%, at the cost of order")
	checkTitle(t, c.Salts(nil, missing...), "Up to 32 plain salts miss the 80% target: at best, with 16, the busiest consumer is at 94%")

	chosen := option("salting", 0.65, 0, 0.3)
	chart := c.SaltsBeside(chosen, nil, missing...)
	checkTitle(t, chart, "Plain salts miss the 80% target, but salts that are chosen for quiet partitions reach 65%")
	assert.Equal(t, chart.Panels[0].Levels[0].Y, 0.65)

	enough := points(0.9, 0.7)
	checkTitle(t, c.SaltsBeside(chosen, nil, enough...), "16 plain salts reach the 80% target, and 40% of the records lose their order guarantee")
	enough[1].Range = [2]float64{0.6, 0.9}
	checkTitle(t, c.Salts(nil, enough...), "16 plain salts typically reach the 80% target; 40% of the records lose their order guarantee")
	enough[1].Hindsight = true
	checkTitle(t, c.Salts(nil, enough...), "If hot keys were known in advance, it would take 16 plain salts to reach the 80% target")
}

func TestANumberSaysWhatItIs(t *testing.T) {
	key := partition.KeyName("98")
	c := &Charts{DistinctKeys: 50, HotKeys: 1, LargestKeys: []bench.KeyPeak{{Key: key, Share: 0.09, Utilisation: 0.4}}}
	timeline := &metrics.Timeline{
		Step: time.Hour, Window: time.Hour, Partitions: [][]int{{0}},
		Cells: [][]metrics.TimelineCell{{{Utilisation: 0.9, Key: key, KeyUtilisation: 0.4}}},
	}
	chart := c.Timeline(timeline, option("key hashing", 0.9, 0, 0))
	assert.Check(t, cmp.Equal(chart.Timeline.Spots[0].Label, "90% load, partly from key 98"))
	assert.Check(t, cmp.Contains(chart.Subtitle, "the largest key sends 9.0% of the traffic"))
	assert.Check(t, cmp.Equal(c.Keys(1).Table.Rows[0].Name, "key 98"))
	assert.Check(t, cmp.Equal(TenantNames([]metrics.TenantQuota{{Tenant: partition.TenantName("7")}, {Tenant: partition.TenantName("acme")}}),
		"tenant 7 and acme"))
}

func TestGrowthMarksWhenTheTargetIsReached(t *testing.T) {
	group := option("today's 4 consumers", 0.4, 0, 0)
	group.Consumers = 4
	// At a doubling each year, 10% reaches 80% after exactly three years, and 40% after one.
	chart := new(Charts).Growth(Outlook{PerYear: 1, Years: 4, Counts: []Option{option("key hashing", 0.0999, 0, 0)}, Group: &group})
	checkTitle(t, chart, "12 partitions last for 36 months, but the group must grow after 12 months")
	assert.Equal(t, math.Round(chart.Marks[0].X), 36.0)
	assert.Equal(t, chart.Marks[1].Point, document.Point{X: 12, Y: 0.8})
}

func TestTitleOfGrowthNamesAnyRouter(t *testing.T) {
	overflow := option("overflow", 0.2, 0, 0.3)
	chart := new(Charts).Growth(Outlook{PerYear: 1, Years: 1, Counts: []Option{overflow}})
	checkTitle(t, chart, "With overflow on 12 partitions, the 80% target holds for more than 12 months")
}

func TestTitleOfTimeline(t *testing.T) {
	for want, loads := range map[string][2][2]float64{
		"No partition exceeds the 80% target at any time: the highest load is 70%":         {{0.7, 0.2}, {0.1, 0.3}},
		"Only partition 1 is ever overloaded, at up to 150%":                               {{0.9, 0.2}, {1.5, 1.2}},
		"The hot spot moves: 2 of 2 partitions are overloaded at some time":                {{1.2, 0.2}, {0.1, 1.5}},
		"2 of 2 partitions are overloaded together, and partition 0 is the worst, at 150%": {{1.5, 0.2}, {1.1, 0.3}},
	} {
		timeline := &metrics.Timeline{Step: time.Hour, Window: time.Hour, Partitions: [][]int{{0}, {1}}}
		for _, row := range loads {
			timeline.Cells = append(timeline.Cells, []metrics.TimelineCell{{Utilisation: row[0]}, {Utilisation: row[1]}})
		}
		checkTitle(t, new(Charts).Timeline(timeline, option("key hashing", 0, 0, 0)), want)
	}
}

func TestTitleOfLag(t *testing.T) {
	for want, lags := range map[string][]int64{
		"With key hashing, the lag grows by 100 records/s":                        {1000, 2000, 3000, 4000},
		"With key hashing, the lag peaks at 3,000 records, and clears 20 s later": {1000, 3000, 900, 10},
		"With key hashing, the lag peaks at 3,010 records":                        {1000, 2000, 3010, 3000}, // It has levelled off.
		"With key hashing, the lag peaks at 3,000 records":                        {1000, 2000, 3000, 2000},
	} {
		checkTitle(t, new(Charts).Lag(lagging(lags...)), want)
	}
}

func TestLagSaysHowFastABacklogGrewBeforeItCleared(t *testing.T) {
	chart := new(Charts).Lag(lagging(1000, 0, 1500, 3000, 900, 10)) // The first hump is not part of the rise.
	assert.Check(t, cmp.Contains(chart.Notes, "With key hashing, the lag grows for 20 s before its peak, by 150 records/s on average."))
}

// lagging returns an option whose run has the given lag after each 10 seconds.
func lagging(lags ...int64) Option {
	o := option("key hashing", 1.1, 0, 0)
	o.Run = new(bench.Result)
	o.Run.Utilisation, o.Run.DurationSeconds, o.Run.LagEpisodes = 1.1, 10*float64(len(lags)), 1
	for i, lag := range lags {
		o.Run.Series = append(o.Run.Series, bench.SeriesPoint{Seconds: 10 * float64(i+1), LagMax: lag, LagTotal: lag})
	}
	return o
}

// A faster replay has shorter bursts than the real traffic would have at that rate, and so a smaller backlog.
func TestLagSaysThatAReplayIsFaster(t *testing.T) {
	o := lagging(1000, 3000, 900, 10)
	o.Run.ReplaySpeed = 2
	chart := new(Charts).Lag(o)
	checkTitle(t, chart, "Replayed at 2 times the speed, the lag peaks at 3,000 records, and clears 20 s later")
	assert.Check(t, cmp.Contains(chart.Notes[0], "multiply each backlog and time by 2."))
}

func TestLagMarksWhatHappensToTheGroup(t *testing.T) {
	o := lagging(0, 3000, 900, 10)
	o.Run.Stops = []sim.Stop{{From: int64(10 * time.Second), To: int64(20 * time.Second)}, {From: int64(time.Hour)}}
	o.Run.Changes = []bench.ChangeCost{{AtSeconds: 15, Consumers: 8}}
	assert.DeepEqual(t, new(Charts).Lag(o).Cursors, []document.Mark{
		{Name: "a consumer stops", Point: document.Point{X: 10}},
		{Name: "now 8 consumers", Point: document.Point{X: 15}},
		{Name: "it returns", Point: document.Point{X: 20}},
	})
}

func TestAChartCarriesADoubtAboutItsInput(t *testing.T) {
	assert.DeepEqual(t, Cautions([]finding.Finding{{Code: finding.NoisyPlan, Severity: finding.Warning, Count: 130, Total: 20000}}),
		[]string{"Caution: The sample of 130 records is too small."})
	assert.Check(t, cmp.Len(Cautions([]finding.Finding{{Code: finding.NoisyPlan, Severity: finding.Note}}), 0))
}

func TestSaveChart(t *testing.T) {
	run := func(partitions int, strategies ...strategy.Strategy) []*bench.Result {
		results, err := bench.Runner{MaxKeySets: 3}.Run(t.Context(), &bench.Experiment{
			Traffic: &traffic.Traffic{Duration: time.Second, Rate: 500, Users: traffic.Population{Count: 100, Top: 0.4}},
			Topic:   partition.Topic{Partitions: partitions}, Group: bench.Group{Service: sim.Service{Rate: 150}}, Strategies: strategies,
		})
		assert.NilError(t, err)
		return results
	}
	results, dir := run(6, new(strategy.KeyHash), &strategy.Salted{Salts: 2}, &strategy.Salted{Salts: 4}), t.TempDir()
	for name, start := range map[string]string{"load.png": "\x89PNG", "load.SVG": "<svg", "load.pdf": "%PDF"} {
		assert.NilError(t, SaveChart(filepath.Join(dir, name), Load, results...))
		content, err := os.ReadFile(filepath.Join(dir, name))
		assert.NilError(t, err)
		assert.Equal(t, string(content[:4]), start)
	}
	for _, name := range []ChartName{Strategies, Keys, Salts, Lag} {
		assert.Check(t, SaveChart(filepath.Join(dir, "other.svg"), name, results...), name)
	}
	assert.Check(t, SaveChart(filepath.Join(dir, "other.svg"), Partitions, append(run(6), run(12)...)...))

	never := filepath.Join(dir, "never.svg")
	for _, name := range []ChartName{Partitions, Skew, Tenants, Migration, Growth} {
		_, missing := errors.AsType[*NotApplicable](SaveChart(never, name, results...))
		assert.Check(t, missing, name)
	}
	assert.ErrorContains(t, SaveChart(never, Load), "needs at least one result")
	assert.ErrorContains(t, SaveChart(never, "lod", results...), "no chart lod")
	assert.ErrorContains(t, SaveChart(filepath.Join(dir, "never.jpg"), Load, results...), "use svg, png or pdf")
	left, _ := filepath.Glob(filepath.Join(dir, "never*"))
	assert.Check(t, cmp.Len(left, 0))
}
