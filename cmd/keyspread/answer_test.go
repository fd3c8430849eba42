package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
)

// randomRequest returns the arguments of a plan for a new or an existing topic.
func randomRequest(random *rand.Rand) string {
	between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	seconds, work := between(0.001, 5), between(1, 30) // The work is in busy threads.
	topKey := min(0.5, between(0.05, 1.2)/work)
	line := fmt.Sprintf("plan keys=2000,top-key=%.2f%% --processing-time %.4fs", 100*topKey, seconds)
	for _, options := range [][]string{
		{fmt.Sprintf("--rate %.3f/s", work/seconds), fmt.Sprintf("--rate %.0f/day --peak-factor 4", work/seconds/4*86400)},
		{"", "", "-p 3", "-p 12", "-p 24 --consumers 4"},
		{"", "--max-threads 1"},
		{"", "", "--growth 50%/y --horizon 2y"},
		{"", "", "", "--allow-reorder", "--ordered-by none", "--choice salted", "--joined"},
		{"", "--client spring-kafka", "--client sarama", "--client librdkafka"},
		{"", "", "", "--max-consumers 16", "--recover 1h/2h", "--max-partitions 48"},
		{"", "", "--record-size 20kB --brokers 3 --retention 7d"},
	} {
		line += " " + options[random.IntN(len(options))]
	}
	return line
}

// A plan first says what to do, how loaded the group will be, and when to plan again.
func TestPlanOpensWithItsAnswer(t *testing.T) {
	requests := testmode.BySize[uint64](1, 12, 200)
	for seed := range requests {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			line := randomRequest(rand.New(rand.NewPCG(seed, 84)))
			var out strings.Builder
			code := runQuickly(t.Context(), strings.Fields(line), nil, &out, io.Discard)
			t.Logf("keyspread %s\n%s", line, &out)
			for text := range strings.SplitSeq(out.String(), "\n") {
				assert.Check(t, utf8.RuneCountInString(text) <= 100, text)
			}
			blocks := strings.Split(out.String(), "\n\n")
			unwrapped := func(block string) string { return strings.Join(strings.Fields(block), " ") }
			assert.Check(t, regexp.MustCompile(`(?m)^(Today|Keep) `).MatchString(out.String()) == strings.Contains(line, " -p "))
			assert.Check(t, is.Contains(out.String(), "\nSimulated, assuming "))
			if code != exitOK {
				assert.Check(t, code == exitCheckFailed)
				assert.Check(t, is.Regexp(`^No (plan|option)`, unwrapped(blocks[0])))
				return
			}
			assert.Check(t, is.Regexp(`\d partitions`, unwrapped(blocks[0])))
			assert.Check(t, is.Regexp(`(?i)(run|keep) .*\d consumer`, unwrapped(blocks[0])))
			assert.Check(t, is.Regexp(`(Load|With plan) .*runs at \S+% .* down.* Headroom .*Plan again`, unwrapped(blocks[1])))
		})
	}
}

// randomComparison returns the arguments of a simulation of strategies, keys or a sweep.
func randomComparison(random *rand.Rand) string {
	pick := func(options ...string) string { return options[random.IntN(len(options))] }
	share := 1 + random.IntN(40)
	keys := fmt.Sprintf("keys=500,top-key=%d%%", share)
	tenants := fmt.Sprintf("keys=500,tenants=100,top-tenant=%d%%", share)
	return fmt.Sprintf("simulate %s -p %s --rate %d/s --consumer-rate 100/s %s",
		pick(keys, keys, keys+" --sweep workload.topKey=20%,1%", tenants, tenants+" --key tenant", tenants+" --key tenant,user",
			"example:airports", "testdata/faults/morning.csv.gz"),
		pick("12", "12", "6,12", "6,24,12"), 100+random.IntN(800), pick("", "", "--consumers 8", "--client librdkafka"))
}

// A screenRow is a line of the main table of a simulation.
type screenRow struct {
	name, utilisation string
	partitions        int
}

func (r screenRow) holds() bool {
	percent, _ := strconv.ParseFloat(r.utilisation, 64)
	return percent <= 80 && !strings.Contains(r.name, "†") && !strings.Contains(r.name, "holds back")
}

// screenRows reads a table as its reader would, and returns the rows by swept value.
func screenRows(table string) map[string][]screenRow {
	lines, gap := strings.Split(table, "\n"), regexp.MustCompile(`  +`)
	columns, rows := gap.Split(lines[1], -1), map[string][]screenRow{}
	var value string
	var partitions int
	lines = slices.Delete(lines, 1, 2)
	for i, line := range lines {
		whole := line
		if i+1 < len(lines) && strings.HasPrefix(lines[i+1], " ") { // A long name goes on in the next line.
			whole += lines[i+1]
		}
		value = cmp.Or(regexp.MustCompile(`workload\S+%`).FindString(whole), value)
		cells := gap.Split(line, -1)
		if heading := regexp.MustCompile(`(\d+) partitions, `).FindStringSubmatch(line); heading != nil {
			partitions, _ = strconv.Atoi(heading[1])
		} else if len(cells) == len(columns) && !strings.HasPrefix(line, "best") {
			if columns[1] == "partitions" {
				partitions, _ = strconv.Atoi(cells[1])
			}
			percent, _, _ := strings.Cut(cells[slices.Index(columns, "utilisation")], "%")
			rows[value] = append(rows[value], screenRow{cells[0], percent, partitions})
		}
	}
	return rows
}

func TestFirstLinesAreTrueOfTheTable(t *testing.T) {
	for seed := range testmode.BySize[uint64](1, 20, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			line := randomComparison(rand.New(rand.NewPCG(seed, 96)))
			var out strings.Builder
			assert.Equal(t, runQuickly(t.Context(), strings.Fields(line), nil, &out, io.Discard), exitOK, line)
			t.Logf("keyspread %s\n%s", line, &out)
			blocks := strings.Split(out.String(), "\n\n")
			answer, byValue := strings.Join(strings.Fields(blocks[0]), " "), screenRows(blocks[1])
			assert.Assert(t, len(byValue) > 0)
			for value, rows := range byValue {
				checkFirstLines(t, answer, value, rows)
			}
			if len(byValue) == 1 && strings.Contains(line, "-p 12 ") {
				assert.Check(t, strings.Count(out.String(), "\n") <= 24)
			}
		})
	}
}

func checkFirstLines(t *testing.T, answer, value string, rows []screenRow) {
	today := rows[0]
	assert.Check(t, is.Regexp(`consumer is [a-z, ]*at (\S+ to )?`+today.utilisation+"%", answer))
	rows = slices.DeleteFunc(rows, func(r screenRow) bool { return !r.holds() })
	slices.SortStableFunc(rows, func(a, b screenRow) int { return a.partitions - b.partitions })
	verdict := regexp.MustCompile(`Within the limit([^:]*)` + value + `: (.*?)\.( |$)`).FindStringSubmatch(answer)
	switch {
	case today.holds():
		assert.Check(t, verdict == nil && strings.Contains(answer, ", within the limit") || value != "" && verdict[2] == "key hashing")
		return
	case len(rows) == 0:
		assert.Check(t, verdict == nil || verdict[2] == "no row")
		return
	}
	on := func(r screenRow) string { return fmt.Sprintf(" on %d partitions", r.partitions) }
	assert.Check(t, strings.Contains(verdict[1], on(rows[0])) || !strings.Contains(answer, on(today)))
	if i := slices.IndexFunc(rows, func(r screenRow) bool { return strings.HasPrefix(today.name, r.name) }); i >= 0 {
		assert.Check(t, rows[i].partitions == rows[0].partitions || strings.Contains(answer, "is enough"+on(rows[i])))
	}
	named := regexp.MustCompile(`, | and `).Split(regexp.MustCompile(`, \d+ more`).ReplaceAllString(verdict[2], ""), -1)
	rows = slices.DeleteFunc(rows, func(r screenRow) bool { return r.partitions > rows[0].partitions })
	assert.Assert(t, is.Len(named, len(rows)))
	inWords := strings.NewReplacer("key-hash", "hashing", "salted, ", "", "isolated", "isolation")
	for i, r := range rows {
		kind, _, _ := strings.Cut(inWords.Replace(r.name), ",")
		assert.Check(t, is.Contains(named[i], kind))
	}
}

func TestTopKeysOfTheFirstGuide(t *testing.T) {
	_, implied, _ := strings.Cut(readText(t, "guides/new-topic.md"), "that implies")
	implied, _, _ = strings.Cut(implied, "hotset")
	descriptions := regexp.MustCompile(`keys=.*?%`).FindAllString(implied, -1)
	assert.Check(t, is.Len(descriptions, 3))
	for _, description := range descriptions {
		space, err := traffic.ParseKeySpace(description)
		assert.NilError(t, err)
		weights, err := space.Weights()
		assert.NilError(t, err)
		share := floats.Sum(weights[:len(weights)/100]) / floats.Sum(weights)
		assert.Check(t, scalar.EqualWithinAbs(share, 0.5, 0.005), "%s: the top 1%% send %.3f", description, share)
	}
}
