package bench_test

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
)

// replay returns a scenario with 6 partitions that replays a trace. For each millisecond,
// send returns the rows of that time as "key,tenant".
func replay(t *testing.T, seconds int, send func(ms int) []string, yaml string, set ...string) *bench.Scenario {
	t.Helper()
	var trace strings.Builder
	trace.WriteString("time,key,tenant\n")
	for ms := range seconds * 1000 {
		for _, row := range send(ms) {
			fmt.Fprintf(&trace, "%d,%s\n", 1_700_000_000_000+int64(ms), row)
		}
	}
	yaml = "name: t\nworkload: {replay: {trace: t.csv}}\ntopic: {partitions: [6]}\n" + yaml
	s, err := bench.ReadScenario(strings.NewReader(yaml), "t.yaml", bench.ReadOptions{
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
strategies: [key-hash, shared: {fair: true}]
assert: ["lag <= 10"]`)
	results := run(t, s, bench.RunOptions{})
	for _, r := range results {
		if r.LagMax != 500 {
			t.Errorf("%s: maximum lag %d, want 500", r.Label, r.LagMax)
		}
	}
	if got := bench.Violations(s, results); len(got) != 2 {
		t.Errorf("breaches %v, want 2", got)
	}
}

// warns reports whether a warning of r contains text.
func warns(r *bench.Result, text string) bool {
	return strings.Contains(strings.Join(r.Warnings, "\n"), text)
}

// botBurst sends 20 records/s of 1,000 users. A bot adds 40/s during the sixth minute.
func botBurst(ms int) (variants []string) {
	if ms%50 == 0 {
		variants = append(variants, fmt.Sprintf("u%d,users", ms/50%1000))
	}
	if ms%25 == 0 && ms/60_000 == 5 {
		variants = append(variants, "bot,bots")
	}
	return variants
}

// steady loads four consumers to 50%.
const steady = `
name: steady
workload: {duration: 60s, rate: 2000/s, users: {count: 1000}, sizes: {fixed: 1kB}}
topic: {partitions: [4]}
consumers: {service: {rate: 1000/s, distribution: exponential}}
strategies: [round-robin]
assert: ["busiest <= 100 %"]
`

const bursts = "workload.arrivals={bursts: {onShare: 0.2, period: 10s}}"

func TestPeakUtilisation(t *testing.T) {
	const slowed = "consumers.changes=[{at: 10s, member: 1, speed: 0.25, until: 20s}]"
	for name, c := range map[string]struct {
		scenario *bench.Scenario
		want     float64
	}{
		"steady": {read(t, steady), 0.5},
		"noisy": {read(t, steady, "workload.duration=2h", "workload.rate=9/s", "topic.partitions=[1]",
			"consumers.service.rate=10/s"), 0.9},
		"bursts":      {read(t, steady, bursts), 2.5},
		"bytes":       {read(t, steady, bursts, "consumers.service.rate=1MB/s"), 2.5},
		"diurnal":     {read(t, steady, "workload.arrivals={diurnal: {amplitude: 0.8, day: 1m}}"), 0.9},
		"slow member": {read(t, steady, slowed), 2},
		"slow thread": {read(t, steady, slowed, "consumers.threads=per-partition"), 2},
		"trace":       {replay(t, 1800, botBurst, "consumers: {service: {rate: 20/s}}\nassert: [busiest <= 1]"), (40 + 20.0/6) / 20},
	} {
		results := run(t, c.scenario, bench.RunOptions{SkipVictims: true})
		r := results[0]
		if math.Abs(r.UtilisationMax/c.want-1) > 0.05 {
			t.Errorf("%s: peak utilisation %.3f, want %.3f", name, r.UtilisationMax, c.want)
		}
		breaches := bench.Violations(c.scenario, results)
		if over := c.want > 1; warns(r, "overloaded") != over || len(breaches) > 0 != over {
			t.Errorf("%s: warnings %q, breaches %v", name, r.Warnings, breaches)
		}
	}
}

func TestHotKeysPerWindow(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	// poisson has 10 keys whose rates per second depend on the time.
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
	either := func(is bool, yes, no float64) float64 {
		if is {
			return yes
		}
		return no
	}
	noise := poisson(func(_, _ int) float64 { return 8 })
	small := poisson(func(key, s int) float64 { return either(key == 0 && s/60 == 4, 13, 8) })
	periodic := poisson(func(key, s int) float64 { return either(key == 0 && s%20 < 2, 40, 1) })
	together := poisson(func(_, s int) float64 { return either(s/60 == 4, 30, 1) })
	trace := func(send func(int) []string, above string) *bench.Scenario {
		return replay(t, 600, send, "consumers: {service: {rate: 20/s}}\nstrategies: [salted: {above: "+above+"}]")
	}
	synthetic := func(set ...string) *bench.Scenario { // 20/s per key
		return read(t, steady, append(set, "workload.rate=200/s", "workload.users.count=10",
			"strategies=[salted: {above: 30/s}]")...)
	}
	for name, c := range map[string]struct {
		scenario *bench.Scenario
		want     int
	}{
		"bot by rate":            {trace(botBurst, "10/s"), 1},
		"bot below the rate":     {trace(botBurst, "41/s"), 0},
		"bot by share":           {trace(botBurst, "60%"), 1},
		"noise by rate":          {trace(noise, "10/s"), 0},
		"noise by share":         {trace(noise, "12%"), 0},
		"small rise":             {trace(small, "10/s"), 1},
		"periodic":               {trace(periodic, "10/s"), 1},
		"all keys by rate":       {trace(together, "10/s"), 10},
		"all keys by share":      {trace(together, "15%"), 0},
		"poisson":                {synthetic(), 0},
		"bursts":                 {synthetic(bursts), 10},
		"bursts within a second": {synthetic("workload.arrivals={bursts: {onShare: 0.2, period: 10ms}}"), 0},
		"diurnal":                {synthetic("workload.arrivals={diurnal: {amplitude: 0.8, day: 1m}}"), 10},
		"sessions": {synthetic("workload.key=session", "workload.sessions={duration: 1h}",
			"workload.hot=[{key: bot, rate: 100/s, from: 10s, to: 15s}]"), 1},
	} {
		if got := *run(t, c.scenario, bench.RunOptions{SkipVictims: true})[0].HotKeys; got != c.want {
			t.Errorf("%s: %d hot keys, want %d", name, got, c.want)
		}
	}
}

func TestBurstInRepeatedTrace(t *testing.T) {
	s := replay(t, 1800, botBurst, "consumers: {service: {rate: 20/s}}\nstrategies: [isolated: {above: 10/s}]",
		"workload.replay.repeat=true", "workload.duration=40m")
	r := run(t, s, bench.RunOptions{})[0]
	if got := r.Load[5].Records; got != 2*2400 {
		t.Errorf("%d records are isolated, want both bursts of 2400", got)
	}
	if len(r.HeavyKeys) != 1 || math.Abs(r.HeavyKeys[0].PeakShare-2.0/3) > 0.01 {
		t.Errorf("heavy keys %s, want bot with two thirds", asJSON(t, r.HeavyKeys))
	}
	if got := r.NoisyTenants[0].Tenant; got != "bots" {
		t.Errorf("the noisy tenant is %s, want bots", got)
	}
}
