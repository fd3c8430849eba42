package fidelity

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
)

// A miss is a figure outside its tolerance. The test fails if a miss is not listed, or if a listed one disappears.
type miss struct{ name, metric, cause string }

var knownMisses = []miss{
	{"eviction", "duplicateRecords", "The evicted member repeats its last poll. " + jitter},
	{"noisy-tenant", "tenantP99MaxSeconds", "This is the slowest record of a small tenant, in one large poll. " + jitter},
}

const jitter = "The size of that poll depends on delays of a few milliseconds when the backlog starts. " +
	"The model's delays vary by about 1 ms, and the measured machine had pauses of up to 90 ms."

// A metric agrees if the simulation is within the larger of two tolerances of the measured median.
type metric struct {
	name, label        string
	relative, absolute float64
	format             func(float64) string
}

var compared = []metric{
	{"latencyP99Seconds", "p99 latency", 0.1, 0.025, seconds},
	{"tenantP99MaxSeconds", "worst tenant p99", 0.1, 0.025, seconds},
	{"lagMax", "max lag", 0.1, 15, count},
	{"committedLagMax", "committed lag", 0.1, 15, count},
	{"reorderedShare", "reordered", 0, 0.01, units.FormatPercent},
	{"duplicateRecords", "duplicates", 0, 0, count},
	{"lostRecords", "lost", 0, 0, count},
}

func count(x float64) string { return units.FormatCount(int64(math.Round(x))) }

// seconds keeps three digits, because two cannot show an error of 10%.
func seconds(x float64) string {
	if x < 0.9995 {
		return fmt.Sprintf("%.0f ms", x*1000)
	}
	return fmt.Sprintf("%#.3g s", x)
}

// A span is a value with its minimum and maximum.
type span struct{ value, low, high float64 }

const (
	withinTolerance = "within tolerance"
	withinRange     = "within range"
	missed          = "**miss**"
)

func (m metric) verdict(simulated span, measured float64) string {
	switch {
	case m.absolute > 0 && scalar.EqualWithinAbs(simulated.value, measured, max(m.relative*measured, m.absolute)):
		return withinTolerance
	case simulated.low <= measured && measured <= simulated.high:
		return withinRange
	}
	return missed
}

func (m metric) text(s span) string {
	if m.format(s.low) == m.format(s.high) {
		return m.format(s.value)
	}
	return fmt.Sprintf("%s (%s–%s)", m.format(s.value), m.format(s.low), m.format(s.high))
}

func (m metric) simulated(r *bench.Result) (s span, ok bool) {
	value := r.Value(m.name)
	if value == nil {
		return span{}, false
	}
	if interval, ok := r.Intervals[m.name]; ok {
		return span{*value, interval[0], interval[1]}, true
	}
	return span{*value, *value, *value}, true
}

func (m metric) measured(runs []figures) (s span, ok bool) {
	var values []float64
	for _, f := range runs {
		if value, ok := f[m.name]; ok {
			values = append(values, value)
		}
	}
	n := len(values)
	if n == 0 {
		return span{}, false
	}
	slices.Sort(values)
	return span{(values[(n-1)/2] + values[n/2]) / 2, values[0], values[n-1]}, true
}

// quickCases are the cases that are simulated at the quick size. The page needs all of them.
var quickCases = []string{"hot-key", "crash", "growth"}

func TestAccuracy(t *testing.T) {
	cases, measurements := readCases(t), readMeasurements(t)
	var table, descriptions, causes strings.Builder
	total, verdicts := 0, map[string]int{}
	unseen := slices.Clone(knownMisses)
	for _, c := range cases {
		recorded := measurements[c.Name]
		delete(measurements, c.Name)
		if recorded.Digest != c.digest(t) {
			t.Errorf("%s is new or has changed; run make fidelity CASES='^%[1]s$'", c.Name)
			continue
		}
		if testmode.Quick() && !slices.Contains(quickCases, c.Name) {
			unseen = slices.DeleteFunc(unseen, func(k miss) bool { return k.name == c.Name })
			continue
		}
		runner := bench.Runner{KeepNames: true} // The broker got the keys under their generated names.
		results, err := runner.Run(t.Context(), c.Cases()[0].Experiment)
		assert.NilError(t, err)
		fmt.Fprintf(&descriptions, "| [%s](../../cmd/keyspread/internal/kafka/fidelity/testdata/%[1]s.yaml) | %s | %d |\n",
			c.Name, c.Question, len(recorded.Runs))
		label := c.Name
		for _, m := range compared {
			measured, ok := m.measured(recorded.Runs)
			if !ok {
				continue
			}
			simulated, ok := m.simulated(results[0])
			if !ok {
				t.Errorf("%s: the simulation does not give %s", c.Name, m.name)
				continue
			}
			if simulated == (span{}) && measured == (span{}) {
				continue
			}
			total++
			verdict := m.verdict(simulated, measured.value)
			if verdicts[verdict]++; verdict == missed {
				i := slices.IndexFunc(unseen, func(k miss) bool { return k.name == c.Name && k.metric == m.name })
				if i >= 0 {
					fmt.Fprintf(&causes, "- **%s, %s.** %s\n", c.Name, m.label, unseen[i].cause)
					unseen = slices.Delete(unseen, i, i+1)
				} else {
					t.Errorf("%s: %s is simulated as %s, but measured as %s; fix the model or add it to knownMisses",
						c.Name, m.name, m.text(simulated), m.text(measured))
				}
			}
			fmt.Fprintf(&table, "| %s | %s | %s | %s | %s |\n",
				label, m.label, m.text(simulated), m.text(measured), verdict)
			label = ""
		}
	}
	for _, k := range unseen {
		t.Errorf("%s: %s is not a miss; remove it from knownMisses", k.name, k.metric)
	}
	promises := promiseTable(t, measurements)
	for name := range measurements {
		t.Errorf("%s has no scenario; remove it from %s", name, measuredFile)
	}
	assert.Assert(t, total > 0, "no figure was compared")
	if testmode.Quick() {
		return
	}
	if verdicts[missed] == 0 {
		causes.WriteString("There are none.\n")
	}
	page := fmt.Sprintf(readme, total, len(cases), verdicts[withinTolerance], verdicts[withinRange], verdicts[missed],
		&table, &causes, promises, lagTable(t), &descriptions)
	golden.Assert(t, page, "../../../../../../bench/results/simulator.md")
}

const readme = `# Accuracy of the simulator

<!-- Generated by cmd/keyspread/internal/kafka/fidelity/accuracy_test.go. Do not edit. -->

This page compares the simulator with Java clients on Apache Kafka 4.4.0, in %d figures from %d cases. %d measurements
are close to the prediction. %d are further off, but inside the predicted range. %d are misses.

The cases are small: 30 to 75 s of traffic at a few hundred records per second, on one machine. Lost records were measured only
with a metadata refresh of at most 10 s. The model was developed with these cases at hand, except for crash-cooperative
and growth-kip-848, so expect more misses on others.

A measured figure is the median of the runs, with their minimum and maximum. A simulated figure is the median and the
range over several simulations, which vary the [timing](../../cmd/keyspread/guides/reference/kafka-model.md#ranges) of commits,
heartbeats and metadata refreshes. The tolerance is 10%% or 25 ms for latency,
10%% or 15 records for lag, and one percentage point for the reordered share. Duplicates and lost records are judged
only against the range. Figures that are always zero on both sides are neither shown nor counted.

| case | metric | simulated | measured | result |
|---|---|--:|--:|---|
%s
## Misses

%s
## Plans

In these [cases](../../cmd/keyspread/internal/kafka/fidelity/plans_test.go) a real group falls behind. ` + "`keyspread plan`" + ` measures it, and
the test follows the printed steps. After the lag has drained, the group is measured for two minutes. Arrivals are
Poisson and processing times exponential, as the planner assumes. The overflow case gets a hot key that its plan has
never seen. Each run makes its own plan, so the figures that the plans promise have a range too. The tolerance is 15%% between the medians.
A promised p99 is simulated from two minutes of traffic, so it has a large sampling error, as the measured one does.
It also assumes spare CPU. With six cases at once, which saturated two cores, all four medians of p99 missed, by -39%% to
+81%%, while the busiest consumer's load, which the table calls utilisation, stayed within 5%%.

| case | metric | promised | measured | difference | result |
|---|---|--:|--:|--:|---|
%s
## The rollout

In this [test](../../cmd/keyspread/internal/kafka/fidelity/recovery_test.go) one key loads one of six Go consumers to about 155%% for 12 s. The producer then
starts to use the six salts of a plan, without a pause. In three runs on a busy machine, 199 to 203 waiting records were
overtaken by newer records of their key. The plan predicted 194 from its calculated backlog, scaled to 12 s, and 197 to 199 from the measured lag.
The lag was back to five records after 17.5 to 18.1 s, where the plan predicted 18.0 s and 18.2 to 18.5 s. The
tolerance is 25%%. Arrivals are evenly spaced, processing times are constant, and the lag counts unprocessed records,
not uncommitted ones. Expect larger differences with random traffic, or with a lag from committed offsets.

## Share groups

In this [test](../../cmd/keyspread/internal/kafka/fidelity/share_test.go) 24 Java share consumers have the settings that a plan prints, and a backlog on two
partitions. On a busy machine, they reached 98%% to 99.5%% of their capacity at the measured processing time, and the test
requires 90%%.

## Lag

In these [situations](../../cmd/keyspread/internal/kafka/fidelity/situations_test.go) we know why a real group lags, because we caused it.
The table compares that truth with the answer of keyspread's diagnosis.
A percentage is a load against the consumers' capacity. Topics have 6 partitions,
a record takes 20 ms, and the members are Java consumers with default settings, unless the row says otherwise. The
answers come from [recordings](../../cmd/keyspread/internal/kafka/fidelity/testdata/recorded) of a broker, replayed until the diagnosis ends the watch.
` + "`make test-kafka-nightly`" + ` runs those with a quick answer again, with the commands ` + "`lag` and `plan`" + `.
Where offsets look the same for two causes, the right answer is cannot-tell, with the true cause as a candidate. The
diagnosis was developed with these recordings at hand, so expect it to do less well on other situations.

A second test [generates](../../cmd/keyspread/internal/lag/generated_test.go) 1,200 groups whose truth is known. Their load is random but steady,
they commit every 1 s to 10 min, together or in turn, with or without joining the group, and some lose records to retention.
The diagnosis must not name a cause of lag for any group with a load of up to 90%%. Nor may it say that a group at 110%% or more
keeps up, once that group has a backlog of a minute.
Of the histories with three commits per partition and 5,000 records between them, 90%% must get a definite verdict.

| situation | truth | answer | watched | result |
|---|---|---|--:|---|
%s
## Cases

| case | description | runs |
|---|---|--:|
%s
## Method

` + "`make fidelity`" + ` measures all cases in about 45 minutes and writes this page.
It needs JDK 25, Maven 3.10 and an idle machine.
` + "`make test-long`" + ` compares the simulator with the [recorded runs](../../cmd/keyspread/internal/kafka/fidelity/testdata/measured.json).

The model has two parameters that are not Kafka settings:
a transport delay of 2 ms, and its variation of 1 ms. They are the same in all cases.

[Runner.java](../../cmd/keyspread/internal/kafka/fidelity/testdata/Runner.java) uses one thread per member with a poll loop and auto-commit. Each producer is a
client of its own that starts at a random time, and a case has one producer unless its description says otherwise.
Clients have default settings unless the scenario changes them. Processing is a sleep. Values have 100 bytes unless
the scenario gives sizes. Brokers and clients share one machine, so there is no network delay. The traffic starts at a
random time after the group is stable. A run is repeated if a producer or the processing falls behind its schedule.

The simulator's own collectors compute latency, max lag and the reordered share from the measured times. Committed lag
is the peak of the log end offset minus the committed offset, on the worst partition. A lost record is one that the
broker acknowledged and that the group skipped.
`
