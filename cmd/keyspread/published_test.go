package main

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
)

// publishedCommands reproduce the published figures, from the root of the repository. The page calls them A, B and so on.
var publishedCommands = []string{
	"simulate keys=2.9M,top-key=9.32% -s key-hash,two-choices -p 5,10,50,100 --rate 1k/s --consumer-rate 1k/s",
	"simulate keys=31M,top-key=2.67% -s key-hash,two-choices -p 5,10,50,100 --rate 1k/s --consumer-rate 1k/s",
	"simulate keys=2.9M,top-key=9.32% -s two-choices -p 5,10 --rate 5k/s --consumer-rate 5k/s",
	"simulate keys=2.9M,top-key=9.32% -s two-choices -p 5,10 --rate 1k/s --consumer-rate 1k/s --set workload.producers=5",
	"churn keys=1M --client jump -p 10 --to 12",
	"churn keys=1M --client jump -p 1000 --to 1001",
	"spread keys=1M --client jump -p 10,1000",
	"simulate bench/results/parallel-consumer.yaml --sweep workload.keys=1,2,5,10,20,50,100,1000,10000",
}

// A paperTrace is a data set of Nasir et al., ICDE 2015. Its length is from Table I. The maps are from Table II, and give
// the records above the mean on the busiest worker, by the number of workers.
type paperTrace struct {
	name                string
	records             float64
	command             rune
	hashing, twoChoices map[int]float64
}

var paperTraces = []paperTrace{
	{
		name: "WP", records: 22e6, command: 'A',
		hashing:    map[int]float64{5: 1.4e6, 10: 1.7e6, 50: 2.0e6, 100: 2.0e6},
		twoChoices: map[int]float64{5: 0.8, 10: 2.9, 50: 5.9e5, 100: 8.0e5},
	},
	{
		name: "TW", records: 1.2e9, command: 'B',
		hashing:    map[int]float64{5: 4.1e7, 10: 3.7e7, 50: 2.4e7, 100: 3.3e7},
		twoChoices: map[int]float64{5: 0.4, 10: 1.7, 50: 2.74, 100: 4.0e6},
	},
}

func (p paperTrace) imbalance(excess float64, workers int) float64 {
	return 1 + excess*float64(workers)/p.records
}

// A reproduced holds what the page needs of a result of simulate or spread, or of a change of churn.
type reproduced struct {
	Strategy                      string
	Partitions                    int
	Records                       float64
	Imbalance, ImbalanceFloor     float64
	Intervals                     map[string][2]float64
	CV, CVExpected                float64
	KeysMovedShare                float64
	DurationSeconds, DrainSeconds float64
}

// excess returns the records above the mean on the busiest partition.
func (r reproduced) excess() float64 { return (r.Imbalance - 1) * r.Records / float64(r.Partitions) }

// A publishedTable collects the rows of the page.
type publishedTable struct {
	results map[rune][]reproduced // by command
	text    string
}

func (p *publishedTable) add(figure, published, ours string, command rune) {
	p.text += fmt.Sprintf("| %s | %s | %s | %c |\n", figure, published, ours, command)
}

// TestPublishedResults keeps the table of bench/results/published.md current, and the sentences around it true.
func TestPublishedResults(t *testing.T) {
	skipUnlessNightlyOrUpdating(t)
	testmode.Sequential(t)
	t.Parallel()
	table := publishedTable{results: map[rune][]reproduced{}}
	var commands string
	for i, arguments := range publishedCommands {
		letter, command := 'A'+rune(i), "keyspread "+arguments+" --format json"
		var output struct{ Results, Changes []reproduced }
		assert.NilError(t, json.Unmarshal([]byte(shell(t, "../..", command)), &output))
		table.results[letter] = slices.Concat(output.Results, output.Changes)
		commands += fmt.Sprintf("%s  # %c\n", command, letter)
	}
	table.addHashing(t)
	table.addTwoChoices(t)
	table.addVariations(t)
	table.addJump(t)
	table.addParallelConsumer(t)

	const path = resultsDirectory + "published.md"
	block := "| Figure | Published | Ours, simulated | Command |\n|---|---|---|---|\n" + table.text + "\n```sh\n" + commands + "```\n"
	page := readText(t, path)
	parts := generatedBlock.FindStringSubmatch(page)
	assert.Assert(t, parts != nil, "%s has no generated block", path)
	checkGolden(t, path, strings.Replace(page, parts[0], parts[1]+block+parts[3], 1))
}

// of returns the results of one strategy, by ascending partition count.
func (p *publishedTable) of(command rune, strategy string) []reproduced {
	return slices.DeleteFunc(slices.Clone(p.results[command]), func(r reproduced) bool { return r.Strategy != strategy })
}

func (p *publishedTable) addHashing(t *testing.T) {
	var outside []string
	for _, trace := range paperTraces {
		for _, r := range p.of(trace.command, "key-hash") {
			figure := fmt.Sprintf("Hashing, %s, %d workers", trace.name, r.Partitions)
			excess, overNames := trace.hashing[r.Partitions], r.Intervals["imbalance"]
			published := trace.imbalance(excess, r.Partitions)
			if published < overNames[0] || published > overNames[1] {
				outside = append(outside, figure)
			}
			p.add(figure, fmt.Sprintf("%.2f× (%s records)", published, scientific(excess)),
				fmt.Sprintf("%.2f× (%.2f-%.2f)", r.Imbalance, overNames[0], overNames[1]), trace.command)
		}
	}
	assert.DeepEqual(t, outside, []string{"Hashing, TW, 50 workers"})
}

func (p *publishedTable) addTwoChoices(t *testing.T) {
	for _, trace := range paperTraces {
		for _, r := range p.of(trace.command, "two-choices") {
			figure := fmt.Sprintf("Two choices, %s, %d workers", trace.name, r.Partitions)
			excess := trace.twoChoices[r.Partitions]
			published := trace.imbalance(excess, r.Partitions)
			if r.ImbalanceFloor > 1 { // The largest key is too much for two workers.
				assert.Check(t, scalar.EqualWithinRel(r.Imbalance, published, 0.04), figure)
				p.add(figure, fmt.Sprintf("%.2f× (%s records)", published, scientific(excess)),
					fmt.Sprintf("%.2f× (lower bound %.2f×)", r.Imbalance, r.ImbalanceFloor), trace.command)
				continue
			}
			assert.Check(t, excess < 3 && r.excess() < 3, figure)
			assert.Check(t, r.Imbalance-1 > 100*(published-1), figure)
			p.add(figure, fmt.Sprintf("%g records (1 + %.0e)", excess, published-1), balanced(r), trace.command)
		}
	}
}

// addVariations adds the experiments that show what the excess of two choices depends on.
func (p *publishedTable) addVariations(t *testing.T) {
	for i, usual := range p.of('A', "two-choices")[:2] {
		longer, fleet := p.results['C'][i], p.results['D'][i]
		assert.Check(t, scalar.EqualWithinRel(longer.Records, 5*usual.Records, 0.01))
		assert.Check(t, longer.excess() < 3 && longer.Imbalance < usual.Imbalance, longer)
		assert.Check(t, fleet.excess() > 3*usual.excess(), fleet)
		figure := fmt.Sprintf("Two choices, WP, %d workers", usual.Partitions)
		p.add(figure+", a run 5 times as long", "-", balanced(longer), 'C')
		p.add(figure+", 5 producers", "-", balanced(fleet), 'D')
	}
}

// addJump adds the figures of Lamping and Veach, 2014.
func (p *publishedTable) addJump(t *testing.T) {
	few, many := p.results['E'][0].KeysMovedShare, p.results['F'][0].KeysMovedShare
	// Each tolerance is about three standard errors for a million keys.
	assert.Check(t, scalar.EqualWithinAbs(few, 1.0/6, 0.0011), few)
	assert.Check(t, scalar.EqualWithinAbs(many, 0.001, 0.0001), many)
	p.add("Jump hash, keys moved from 10 to 12 buckets", "1/6 (Introduction)", fmt.Sprintf("%.1f%%", 100*few), 'E')
	p.add("Jump hash, keys moved from 1,000 to 1,001", `0.1% ("Key Distribution")`, fmt.Sprintf("%.2f%%", 100*many), 'F')
	for _, r := range p.results['G'] {
		// The standard deviation of n values has a relative standard error of 1/√(2(n-1)).
		tolerance := 3 / math.Sqrt(2*float64(r.Partitions-1))
		assert.Check(t, scalar.EqualWithinAbs(r.CV/r.CVExpected, 1, tolerance), r)
		p.add(fmt.Sprintf("Jump hash, σ/μ of %s buckets", units.FormatCount(int64(r.Partitions))), "7.64e-9 (Figure 2)",
			fmt.Sprintf("%.4f (chance gives %.4f)", r.CV, r.CVExpected), 'G')
	}
}

// addParallelConsumer adds the runs in key order from the README of confluentinc/parallel-consumer, at commit f54e0d5.
func (p *publishedTable) addParallelConsumer(t *testing.T) {
	runs := []struct {
		keys    int
		seconds float64
	}{{1, 26.743}, {2, 13.576}, {5, 5.916}, {10, 3.310}, {20, 2.242}, {50, 2.204}, {100, 2.178}, {1000, 2.056}, {10_000, 2.128}}
	const threads, workSeconds = 16, 25 // The work is 10,000 records of 2.5 ms.
	assert.Equal(t, len(p.results['H']), len(runs))
	for i, run := range runs {
		r := p.results['H'][i]
		seconds := r.DurationSeconds + r.DrainSeconds
		figure := fmt.Sprintf("16 threads, 10,000 records with %s", units.Plural(run.keys, "key"))
		// The page states these bounds.
		assert.Check(t, scalar.EqualWithinRel(seconds, workSeconds/float64(min(run.keys, threads)), 0.05), figure)
		assert.Check(t, run.seconds-seconds > 0.4 && run.seconds-seconds < 2, figure)
		p.add(figure, fmt.Sprintf("%.1f s", run.seconds), fmt.Sprintf("%.1f s", seconds), 'H')
	}
}

// balanced formats a result whose imbalance is too near to 1 for two decimals.
func balanced(r reproduced) string {
	return fmt.Sprintf("%.1f records (1 + %.0e)", r.excess(), r.Imbalance-1)
}

// scientific formats 1,400,000 as 1.4e6.
func scientific(records float64) string {
	return strings.Replace(fmt.Sprintf("%.1e", records), "e+0", "e", 1)
}
