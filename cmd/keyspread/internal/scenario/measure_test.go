package scenario_test

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// slow runs two consumers at 50% utilisation.
const slow = `
name: slow
workload: {duration: 60s, rate: 2000/s, users: {count: 1000}, arrivals: constant}
topic: {partitions: [2]}
consumers: {model: fifo, count: 2, service: {rate: 2000/s, distribution: constant}, changes: [CHANGE]}
strategies: [round-robin]
assert: ["meanUtilisation <= 1"]
`

// Each consumer receives 30 s of work. Its capacity is the sum of speed × time.
func TestLoadIncludesSlowdowns(t *testing.T) {
	for change, want := range map[string]float64{
		"":                                  0.5,
		"{at: 1s, consumer: 1, speed: 0.2}": 30 / (1 + 59*0.2),
		"{at: 10s, consumer: 1, speed: 0.5, until: 30s}":         30 / (40 + 20*0.5),
		"{at: 10s, consumer: 1, stop: true, until: 40s}":         30.0 / 30,
		"{at: 10s, consumer: 1, stop: true, until: 50s}":         30.0 / 20,
		"{at: 10s, consumer: 0, speed: 2}":                       30.0 / 60, // consumer 1 is the busiest
		"{at: 0s, consumer: 1, speed: 0.000001}":                 30 / 60e-6,
		"{at: 30s, consumer: 1, stop: true, sessionTimeout: 0s}": 45.0 / 60, // consumer 0 takes over
	} {
		for _, parallel := range []string{"false", "true"} {
			if strings.Contains(change, "sessionTimeout") && parallel == "true" {
				want = 30.0 / 60 // The partition's thread continues on another consumer.
			}
			s := read(t, strings.Replace(slow, "CHANGE", change, 1), "consumers.parallelPartitions="+parallel)
			results := run(t, s, bench.Runner{})
			r := results[0]
			if math.Abs(r.MeanUtilisation-want) > 0.002*want {
				t.Errorf("%q %s: load %g, want %g", change, parallel, r.MeanUtilisation, want)
			}
			warned := finding.Has(r.Findings, finding.FallsBehind)
			if over := r.MeanUtilisation > 1; warned != over || len(s.Violations(results)) > 0 != over {
				t.Errorf("%q %s: load %g, warnings %q, violations %v",
					change, parallel, r.MeanUtilisation, r.Findings, s.Violations(results))
			}
		}
	}
}

// A partition that exists for half of the run has half the capacity.
func TestLoadOfAddedPartitions(t *testing.T) {
	r := run(t, read(t, `
name: grows
workload: {duration: 20s, rate: 4000/s, arrivals: constant, users: {count: 10}}
topic: {partitions: [4]}
consumers: {model: fifo, count: 8, parallelPartitions: true, service: {rate: 2000/s, distribution: constant}}
strategies: [round-robin]
changes: [{at: 10s, partitions: 8}]
`), bench.Runner{})[0]
	// Each of 4 partitions gets 1000/s for 10 s, then each of 8 gets 500/s.
	if want := 15.0 / 40; math.Abs(r.MeanUtilisation-want) > 0.001 {
		t.Errorf("load %g, want %g", r.MeanUtilisation, want)
	}
	for i, l := range r.Load {
		if want := map[bool]float64{true: 15000, false: 5000}[i < 4]; math.Abs(l.Even-want) > 2 {
			t.Errorf("even share of partition %d is %g, want %g", i, l.Even, want)
		}
	}
}

// The lag series must cover both the run and a drain that takes far longer.
func TestSeriesCoversDrain(t *testing.T) {
	for speed, drained := range map[string]float64{"0.02": 500, "0.00001": 1e6} {
		r := run(t, read(t, `
name: drains
workload: {duration: 20s, rate: 1000/s, arrivals: constant, users: {count: 10}}
topic: {partitions: [1]}
consumers: {model: fifo, count: 1, service: {rate: 2000/s, distribution: constant}, changes: [{at: 0s, consumer: 0, speed: `+speed+`}]}
strategies: [key-hash]
`), bench.Runner{})[0]
		last := r.Series[len(r.Series)-1]
		if end := r.DurationSeconds + r.DrainSeconds; math.Abs(end-drained) > 0.01*drained || last.Seconds < end ||
			last.LagTotal > 0 || len(r.Series) > 600 {
			t.Errorf("speed %s: drained at %g, want %g; %d points until %+v", speed, end, drained, len(r.Series), last)
		}
		if r.Series[0].Seconds != 1 || r.Series[19].Seconds != 20 {
			t.Errorf("speed %s: points within the run are missing: %+v", speed, r.Series[:20])
		}
		// The last record arrives at 20 s and finishes last.
		if math.Abs(*r.LatencyMaxSeconds-(drained-20)) > 0.001*drained {
			t.Errorf("speed %s: largest latency %g", speed, *r.LatencyMaxSeconds)
		}
		if r.LagEpisodes != 1 || r.LagLongestSeconds < drained/4 || r.LagLongestSeconds > r.DurationSeconds+r.DrainSeconds {
			t.Errorf("speed %s: %d lag episodes of up to %g s", speed, r.LagEpisodes, r.LagLongestSeconds)
		}
	}
}

// Two bursts arrive at twice the consumer's throughput. Each drains completely.
func TestLagEpisodes(t *testing.T) {
	r := run(t, read(t, `
name: bursts
workload:
  duration: 60s
  rate: 1/s
  arrivals: constant
  users: {count: 1}
  hot: [{key: user-0, rate: 2000/s, from: 10s, to: 15s}, {key: user-0, rate: 2000/s, from: 30s, to: 35s}]
topic: {partitions: [1]}
consumers: {service: {rate: 1000/s}}
strategies: [key-hash]
`), bench.Runner{})[0]
	// Lag grows by 1,000/s. It passes 1,000 at 11 s and falls to 500 at 19.5 s.
	if r.LagEpisodes != 2 || math.Abs(r.LagLongestSeconds-8) > 1 {
		t.Errorf("%d episodes of up to %g s", r.LagEpisodes, r.LagLongestSeconds)
	}
}

// With murmur2, twelve salts of user-8831 reach five of six partitions.
func TestHeavyKeys(t *testing.T) {
	results := run(t, read(t, `
name: heavy
workload: {duration: 10s, rate: 1000/s, users: {count: 100}, tenants: {count: 7}, sizes: {uniform: {min: 10B, max: 2KiB}}, hot: [{key: user-8831, rate: 3000/s, from: 2s, to: 6s}]}
topic: {partitions: [6], client: java}
consumers: {service: {rate: 100000/s}}
strategies: [key-hash, {salted: {keys: [user-8831], salts: 12}}, two-choices]
`), bench.Runner{})
	for _, r := range results {
		top := r.Heaviest.TopKey
		if r.Tenants != 7 || r.BytesImbalance == nil || *r.BytesImbalance < 1 {
			t.Errorf("%s: %d tenants, imbalance of bytes %v", r.Label, r.Tenants, r.BytesImbalance)
		}
		if len(r.HeavyKeys) != 1 || r.HeavyKeys[0].Key.Reveal() != "user-8831" || math.Abs(r.HeavyKeys[0].PeakShare-0.75) > 0.01 {
			t.Fatalf("%s: %s", r.Label, asJSON(t, r.HeavyKeys))
		}
		if l := r.Load[r.Heaviest.Slot]; math.Abs(float64(l.Records)/l.Even-*r.Imbalance) > 1e-9 ||
			top.Key.Reveal() != "user-8831" {
			t.Errorf("%s: heaviest %s of %s", r.Label, asJSON(t, r.Heaviest), asJSON(t, r.Load))
		}
	}
	if n := results[0].Heaviest.TopKey.Records; n < 11_600 || n > 12_400 {
		t.Errorf("%d records of the hot key, want 12,000", n)
	}
	want := [][]bench.KeySalting{{}, {{Partitions: 6, Parts: 12, Possible: 6, Reached: 5}},
		{{Partitions: 6, Parts: 2, Possible: 2, Reached: results[2].FanOutMax}}}
	for i, r := range results {
		if got := asJSON(t, r.HeavyKeys[0].Salting); got != asJSON(t, want[i]) {
			t.Errorf("%s: %s, want %s", r.Label, got, asJSON(t, want[i]))
		}
	}
}

// With one partition, the top key's count follows directly from the Zipf weights.
func TestTopKeyOfBusiestPartition(t *testing.T) {
	r := run(t, read(t, `
name: one
workload: {duration: 10s, rate: 1000/s, arrivals: constant, users: {count: 3, distribution: "zipf:1"}}
topic: {partitions: [1]}
consumers: {service: {rate: 100000/s}}
strategies: [key-hash]
`), bench.Runner{})[0]
	// The three users have shares of 6/11, 3/11 and 2/11.
	if k := r.Heaviest.TopKey; k.Key.Reveal() != "user-0" || math.Abs(float64(k.Records)-10000*6.0/11) > 250 {
		t.Errorf("%s has %d records", k.Key.Reveal(), k.Records)
	}
}

// Round-robin balances record counts, but variable sizes leave a small byte imbalance.
func TestBytesImbalance(t *testing.T) {
	r := run(t, read(t, smallScenario, "topic.partitions=[4]", "consumers.model=fifo"), bench.Runner{})[5]
	if r.Strategy != "round-robin" || *r.Imbalance > 1.002 || *r.BytesImbalance < 1.002 || *r.BytesImbalance > 1.05 {
		t.Errorf("%s: imbalance %g, of bytes %g", r.Strategy, *r.Imbalance, *r.BytesImbalance)
	}
}

func TestBenchmarkNames(t *testing.T) {
	names := scenario.NewBenchmarkNames("a b/c")
	for _, want := range []string{
		"Strategy/scenario=a_b_c/strategy=salted(above_500_s,_salts_4)/partitions=6",
		"Strategy/scenario=a_b_c/strategy=salted(above_500_s,_salts_4)/partitions=6#01",
	} {
		if got := names.Row("salted(above=500/s, salts=4)", 6); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// replay returns a scenario with 6 partitions that replays a trace. For each millisecond,
// send returns the rows of that time as "key,tenant".
func replay(t *testing.T, seconds int, send func(ms int) []string, yaml string, set ...string) *scenario.Scenario {
	t.Helper()
	var trace strings.Builder
	trace.WriteString("time,key,tenant\n")
	for ms := range seconds * 1000 {
		for _, row := range send(ms) {
			fmt.Fprintf(&trace, "%d,%s\n", 1_700_000_000_000+int64(ms), row)
		}
	}
	yaml = "name: t\nworkload: {replay: {trace: t.csv}}\ntopic: {partitions: [6]}\n" + yaml
	s, err := scenario.Read(strings.NewReader(yaml), "t.yaml", scenario.Options{
		Set: set,
		Open: func(name string) (io.ReadCloser, string, error) {
			return io.NopCloser(strings.NewReader(trace.String())), name, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestLagBetweenSamples(t *testing.T) {
	s := replay(t, 100, func(ms int) []string {
		switch {
		case ms == 80_100:
			return strings.Fields(strings.Repeat("a,x ", 500))
		case ms%1000 == 0:
			return []string{"a,x"}
		}
		return nil
	}, `
consumers: {service: {rate: 1000/s}}
strategies: [key-hash, fair-queue]
assert: ["lagMax <= 10"]`)
	results := run(t, s, bench.Runner{})
	for _, r := range results {
		if r.LagMax != 500 {
			t.Errorf("%s: maximum lag %d, want 500", r.Label, r.LagMax)
		}
	}
	if got := s.Violations(results); len(got) != 2 {
		t.Errorf("violations %v, want 2", got)
	}
}

// botBurst sends 20 records/s, spread over 1,000 users. A bot adds 40/s during the sixth minute.
func botBurst(ms int) (variants []string) {
	if ms%50 == 0 {
		variants = append(variants, fmt.Sprintf("u%d,users", ms/50%1000))
	}
	if ms%25 == 0 && ms/60_000 == 5 {
		variants = append(variants, "bot,bots")
	}
	return variants
}

// steadyScenario loads four consumers to 50%.
const steadyScenario = `
name: steady
workload: {duration: 60s, rate: 2000/s, users: {count: 1000}, sizes: {fixed: 1kB}}
topic: {partitions: [4]}
consumers: {service: {rate: 1000/s, distribution: exponential}}
strategies: [round-robin]
assert: ["utilisation <= 100 %"]
`

const bursts = "workload.arrivals={bursts: {onShare: 0.2, period: 10s}}"

// Utilisation is that of the worst window of workload.peak. A shorter overload is a finding.
func TestPeakUtilisation(t *testing.T) {
	const slowed = "consumers.changes=[{at: 10s, consumer: 1, speed: 0.25, until: 20s}]"
	const short, long = "workload.peak=2s", "workload.peak=10s"
	const diurnal = "workload.arrivals={diurnal: {amplitude: 0.8, day: 1m}}"
	for name, c := range map[string]struct {
		scenario  *scenario.Scenario
		want      float64
		temporary bool
	}{
		"steady": {read(t, steadyScenario), 0.5, false},
		"noisy": {read(t, steadyScenario, "workload.duration=2h", "workload.rate=9/s", "topic.partitions=[1]",
			"consumers.service.rate=10/s", "workload.peak=1h"), 0.9, false},
		"bursts":             {read(t, steadyScenario, bursts, short), 2.5, true},
		"bursts in a minute": {read(t, steadyScenario, bursts, "workload.peak=1m"), 0.5, true},
		"bursts by default":  {read(t, steadyScenario, bursts), 2.5, true},
		"bytes":              {read(t, steadyScenario, bursts, short, "consumers.service.rate=1MB/s"), 2.5, true},
		"diurnal":            {read(t, steadyScenario, diurnal, short), 0.9, false},
		"slow consumer":      {read(t, steadyScenario, slowed, long), 2, true},
		"slow thread":        {read(t, steadyScenario, slowed, long, "consumers.parallelPartitions=true"), 2, true},
		"in the warm-up":     {read(t, steadyScenario, slowed, long, "workload.warmup=20s"), 0.5, true},
		"trace": {replay(t, 1800, botBurst, "consumers: {service: {rate: 20/s}}\nassert: [utilisation <= 1]"),
			(40 + 20.0/6) / 20, true},
	} {
		results := run(t, c.scenario, bench.Runner{SkipVictims: true})
		r := results[0]
		if math.Abs(r.Utilisation/c.want-1) > 0.05 {
			t.Errorf("%s: peak utilisation %.3f, want %.3f", name, r.Utilisation, c.want)
		}
		violations := c.scenario.Violations(results)
		if finding.Has(r.Findings, finding.TemporaryOverload) != c.temporary || len(violations) > 0 != (c.want > 1) {
			t.Errorf("%s: findings %v, violations %v", name, r.Findings, violations)
		}
	}
}

func TestHotKeysPerWindow(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	// poisson generates traffic for 10 keys. rate gives each key's records per second over time.
	poisson := func(rate func(key, second int) float64) func(int) []string {
		return func(ms int) (variants []string) {
			for key := range 10 {
				if random.Float64() < rate(key, ms/1000)/1000 {
					variants = append(variants, fmt.Sprintf("k%d,x", key))
				}
			}
			return variants
		}
	}
	ifElse := func(is bool, yes, no float64) float64 {
		if is {
			return yes
		}
		return no
	}
	noise := poisson(func(_, _ int) float64 { return 8 })
	small := poisson(func(key, s int) float64 { return ifElse(key == 0 && s/60 == 4, 13, 8) })
	periodic := poisson(func(key, s int) float64 { return ifElse(key == 0 && s%20 < 2, 40, 1) })
	globalBurst := poisson(func(_, s int) float64 { return ifElse(s/60 == 4, 30, 1) })
	trace := func(send func(int) []string, above string) *scenario.Scenario {
		return replay(t, 600, send, "consumers: {service: {rate: 20/s}}\nstrategies: [salted: {above: "+above+"}]")
	}
	synthetic := func(set ...string) *scenario.Scenario { // 20/s per key
		return read(t, steadyScenario, append(set, "workload.rate=200/s", "workload.users.count=10",
			"strategies=[salted: {above: 30/s}]")...)
	}
	for name, c := range map[string]struct {
		scenario *scenario.Scenario
		want     int
	}{
		"bot by rate":            {trace(botBurst, "10/s"), 1},
		"bot below the rate":     {trace(botBurst, "41/s"), 0},
		"bot by share":           {trace(botBurst, "60%"), 1},
		"noise by rate":          {trace(noise, "10/s"), 0},
		"noise by share":         {trace(noise, "12%"), 0},
		"small rise":             {trace(small, "10/s"), 1},
		"periodic":               {trace(periodic, "10/s"), 1},
		"all keys by rate":       {trace(globalBurst, "10/s"), 10},
		"all keys by share":      {trace(globalBurst, "15%"), 0},
		"poisson":                {synthetic(), 0},
		"bursts":                 {synthetic(bursts), 10},
		"bursts within a second": {synthetic("workload.arrivals={bursts: {onShare: 0.2, period: 10ms}}"), 0},
		"diurnal":                {synthetic("workload.arrivals={diurnal: {amplitude: 0.8, day: 1m}}"), 10},
		"sessions": {synthetic("workload.key=session", "workload.sessions={records: 100000}",
			"workload.hot=[{key: bot, rate: 100/s, from: 10s, to: 15s}]"), 1},
	} {
		if got := *run(t, c.scenario, bench.Runner{SkipVictims: true})[0].HotKeys; got != c.want {
			t.Errorf("%s: %d hot keys, want %d", name, got, c.want)
		}
	}
}

func TestBurstInTrace(t *testing.T) {
	s := replay(t, 1800, botBurst, "consumers: {service: {rate: 20/s}}\nstrategies: [isolated: {above: 10/s, topic: hot}]")
	r := run(t, s, bench.Runner{})[0]
	if got := r.Load[6].Records; got != 2400 {
		t.Errorf("%d records are isolated, want the burst of 2400", got)
	}
	if len(r.HeavyKeys) != 1 || math.Abs(r.HeavyKeys[0].PeakShare-2.0/3) > 0.01 {
		t.Errorf("heavy keys %s, want bot with two thirds", asJSON(t, r.HeavyKeys))
	}
	if got := r.NoisyTenants[0].Tenant.Reveal(); got != "bots" {
		t.Errorf("the noisy tenant is %s, want bots", got)
	}
}

func TestNoEffectWarning(t *testing.T) {
	const none = "strategy"
	for _, c := range []struct {
		strategy, set string
		want          string // what has no effect
	}{
		{"key-hash", "", ""},
		{"salted: {top: 1}", "", ""},
		{"fair-queue", "", ""},
		{"quota: {rate: 10/s}", "", ""},
		{"salted: {top: 1, salts: 1}", "", none},
		{"salted: {top: 1, salts: 1}", "changes=[{at: 1s, partitions: 8}]", none},
		{"salted: {above: 1000/s}", "workload.nullShare=0.2", "hot-key handling"},
		{"isolated: {above: 1000/s}", "", "hot-key handling"},
		{"two-choices", "topic.partitions=[1]", none},
		{"quota: {rate: 1e6/s}", "", none},
		{"fair-queue", "workload.tenants.count=1", none},
		{"fair-queue: {quota: {rate: 1e6/s}}", "", "quota"},
		{"dedicated: {top: 1, fair: true}", "workload.tenants.count=2", "fair queue"},
		{"shuffle-shard: {partitions: 4}", "", none},
		{"two-choices", "consumers.count=1", "routing"},
	} {
		set := []string{"workload.duration=2s", "workload.tenants={count: 5}", "strategies=[" + c.strategy + "]"}
		if c.set != "" {
			set = append(set, c.set)
		}
		r := run(t, read(t, steadyScenario, set...), bench.Runner{SkipVictims: true})[0]
		var got string
		unrelated := []finding.Code{finding.FallsBehind, finding.LossNotSimulated, finding.RecordsLost, finding.OverQuota}
		for _, f := range r.Findings {
			if f.Code == finding.NoEffect {
				got += f.Subject
			} else if !slices.Contains(unrelated, f.Code) {
				got += string(f.Code)
			}
		}
		if got != c.want {
			t.Errorf("%s %s: findings %v, want %q", c.strategy, c.set, r.Findings, c.want)
		}
	}
}
