package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting"
)

// randomKeys returns up to three hot keys, some hundred ordinary ones and often null keys, also as a file.
func randomKeys(t *testing.T, random *rand.Rand) (_ *keytable.Table, ndjson string) {
	keys := new(keytable.Table)
	add := func(key []byte, text string, count int64) {
		_, err := keys.Add(key, count, 0, 0)
		assert.NilError(t, err)
		ndjson += fmt.Sprintf("{\"key\":%s,\"count\":%d}\n", text, count)
	}
	hot := 1 + random.IntN(3)
	for i := range 300 + random.IntN(300) {
		name, count := fmt.Sprintf("shop-%x", random.Uint64()), 100+random.Int64N(2000)
		if i < hot {
			count = 100_000 + random.Int64N(50_000)
		}
		add([]byte(name), strconv.Quote(name), count)
	}
	if random.IntN(3) > 0 {
		add(nil, "null", 50_000+random.Int64N(100_000))
	}
	return keys, ndjson
}

// The same traffic goes through flags, YAML and the library, and through spread, check, plan and simulate.
func TestEveryWayGivesTheSameFigures(t *testing.T) {
	testmode.SkipUnlessLong(t) // TestEveryWayGivesTheSameLoads has the quick cases.
	seeds := testmode.BySize[uint64](0, 1, 5)
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			checkAgreement(t, rand.New(rand.NewPCG(seed, 0)))
		})
	}
}

// agreed holds the figures that a row of plan and a row of simulate both have.
type agreed struct {
	Choice, Title                                             string
	Utilisation, Imbalance, LatencyP99Seconds, ReorderedShare float64
	SplitShare, KeysMovedShare, RecordsMovedShare             float64
	HotKeys                                                   json.RawMessage // a list in a plan, and a count in a simulation
}

// check allows for sampling noise. Null keys are noisier than others, because they arrive in batches.
func (got agreed) check(t *testing.T, name string, want agreed) {
	t.Helper()
	assert.Check(t, scalar.EqualWithinRel(got.Utilisation, want.Utilisation, 0.06) &&
		scalar.EqualWithinRel(got.Imbalance, want.Imbalance, 0.06) &&
		scalar.EqualWithinRel(got.LatencyP99Seconds, want.LatencyP99Seconds, 0.15) &&
		scalar.EqualWithinAbs(got.ReorderedShare, want.ReorderedShare, 0.01) &&
		scalar.EqualWithinAbs(got.SplitShare, want.SplitShare, 1e-4) &&
		scalar.EqualWithinAbs(got.RecordsMovedShare, want.RecordsMovedShare, 1e-4) &&
		got.KeysMovedShare == want.KeysMovedShare, "%s: got %+v, want %+v", name, got, want)
}

func checkAgreement(t *testing.T, random *rand.Rand) {
	dir := t.TempDir()
	keys, ndjson := randomKeys(t, random)
	n := 8 + random.IntN(9)
	client, err := partition.Lookup([]string{"java", "librdkafka", "sarama"}[random.IntN(3)])
	assert.NilError(t, err)
	writeFile(t, filepath.Join(dir, "keys.ndjson"), ndjson)
	writeFile(t, filepath.Join(dir, "s.yaml"), fmt.Sprintf(`name: s
workload: {duration: 1m, rate: 6000/s, profile: keys.ndjson}
topic: {partitions: [%d], client: %s}
consumers: {service: {rate: 3000/s}}`, n, client.Name))
	writeFile(t, filepath.Join(dir, "c.yaml"),
		fmt.Sprintf("{topic: keys, partitions: %d, client: %s, maxKeyShare: 90%%, maxImbalance: 7}", n, client.Name))
	topic := fmt.Sprintf("keys.ndjson -p %d --client %s", n, client.Name)
	flags := topic + " --rate 6k/s --consumer-rate 3k/s"

	type table struct{ Results, Plans []agreed }
	plans := jsonResult[table](t, dir, "plan %s --allow-reorder", flags).Plans
	// A selected remedy treats a key even where hashing is within the limit.
	for _, choice := range []string{"salted", "isolated"} {
		plans = append(plans, jsonResult[table](t, dir, "plan %s --choice %s", flags, choice).Plans[0])
	}
	planned := func(choice string) agreed {
		return plans[slices.IndexFunc(plans, func(p agreed) bool { return p.Choice == choice })]
	}
	salted := new(strategy.Salted)
	assert.NilError(t, json.Unmarshal(planned("salted").HotKeys, &salted.Table))
	var isolated salting.Table
	assert.NilError(t, json.Unmarshal(planned("isolated").HotKeys, &isolated))
	standard := strategy.ForHotKeys()
	if !plan.Overflow.RunsOn(client, nil) {
		standard[1], standard[2], standard[3] = &strategy.Salted{Salts: 4}, standard[1], standard[2]
	}
	results, err := bench.Run(t.Context(), &bench.Experiment{
		Traffic: &traffic.Traffic{Keys: keys, Rate: 6000, Duration: time.Minute},
		Topic:   partition.Topic{Client: client, Partitions: n}, Group: bench.Group{Service: sim.Service{Rate: 3000}},
		Strategies: append(standard, &strategy.Pinned{}, salted,
			&strategy.Isolated{HotSelection: strategy.HotSelection{Top: len(isolated)}}),
	})
	assert.NilError(t, err)
	var library, tabled []agreed
	for i, r := range results {
		library = append(library, agreed{
			"", strategy.Label(r.Strategy), r.Utilisation, *r.Imbalance, *r.LatencyP99Seconds, r.ReorderedShare,
			r.SplitShare, *r.KeysMovedShare, *r.RecordsMovedShare, nil,
		})
		if treatsKeys := r.HotKeys == nil || *r.HotKeys > 0; treatsKeys && i <= len(standard) {
			tabled = append(tabled, library[i])
		}
	}
	for _, args := range []string{flags, "s.yaml"} {
		rows := jsonResult[table](t, dir, "simulate %s", args).Results
		rows = append(rows, jsonResult[table](t, dir, "simulate %s -s pinned", args).Results...)
		assert.Equal(t, len(rows), len(tabled))
		for i, row := range rows {
			assert.Equal(t, row.Title, tabled[i].Title)
			row.check(t, args, tabled[i])
		}
	}

	for choice, row := range map[string]int{"today": 0, "salted": 7, "isolated": 8, "pinned": 6} {
		planned(choice).check(t, choice, library[row])
	}

	// These figures are calculated, and so must be the same but for the rounding of the null records.
	total, _ := keys.Total()
	largest := max(keys.Records(0), keys.Records(1), keys.Records(2))
	want := map[string]float64{"maxImbalance": plans[0].Imbalance, "maxKeyShare": float64(largest) / float64(total)}
	assert.Equal(t, plans[0].Choice, "today")
	spread := jsonResult[struct {
		Results []struct {
			Imbalance float64
			TopKeys   []struct {
				Key   *string
				Share float64
			}
		}
	}](t, dir, "spread %s", topic).Results[0]
	assert.Check(t, scalar.EqualWithinRel(spread.Imbalance, want["maxImbalance"], 1e-4), "%+v", spread)
	if spread.TopKeys[0].Key == nil {
		spread.TopKeys = spread.TopKeys[1:]
	}
	assert.Equal(t, spread.TopKeys[0].Share, want["maxKeyShare"])
	assert.Check(t, scalar.EqualWithinRel(results[0].HeavyKeys[0].PeakShare, want["maxKeyShare"], 1e-9))
	checked := jsonResult[struct {
		Verdicts []struct {
			Rules []struct {
				Rule     string
				Observed float64
			}
		}
	}](t, dir, "check c.yaml keys.ndjson")
	for _, rule := range checked.Verdicts[0].Rules {
		if value, limited := want[rule.Rule]; limited {
			assert.Check(t, scalar.EqualWithinRel(rule.Observed, value, 1e-4), "%+v", rule)
			delete(want, rule.Rule)
		}
	}
	assert.Equal(t, len(want), 0)
}

// Only a run shows which keys overflow splits. The names, the producers and the length of that run all change the answer.
func TestOverflowHasOneSetOfFigures(t *testing.T) {
	testmode.SkipUnlessLong(t)
	inputs := []string{
		"keys=300,top-key=15% --rate 760/s --consumer-rate 100/s",
		"testdata/faults/feeds.csv --rate 700/s --consumer-rate 100/s",
		"users=5000,top-key=25% --rate 6k/s --consumer-rate 1k/s",
		"keys=1M,top-key=20% --rate 70MB/s --consumer-rate 10MB/s --record-size 1KB",
	}
	for _, input := range inputs[:testmode.BySize(2, 2, len(inputs))] {
		t.Run(input, func(t *testing.T) {
			t.Parallel()
			type table struct{ Results, Plans []agreed }
			simulated := jsonResult[table](t, ".", "simulate %s -p 12 -s overflow", input).Results[0]
			planned := jsonResult[table](t, ".", "plan %s -p 12 --to 12 --choice overflow", input).Plans[0]
			planned.check(t, input, simulated)
		})
	}
}

func TestComparisonFitsTheWidth(t *testing.T) {
	testmode.SkipUnlessLong(t)
	for _, input := range []string{"testdata/faults/orders.csv", "example:wikipedia --tenant tenant"} {
		output := quickShell(t, ".", "keyspread simulate -p 12 --rate 6k/s --consumer-rate 1k/s "+input)
		checkWidth(t, output)
	}
}
