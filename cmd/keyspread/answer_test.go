package main

import (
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

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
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
	requests := testmode.BySize[uint64](1, 6, 200)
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
			assert.Check(t, is.Regexp(`(Load|With plan) .*runs at \S+% `, unwrapped(blocks[1])))
			assert.Check(t, is.Regexp(`(?s)\nWhat breaks first.*\nThe peak rate grows .*\nConsumers are lost `, out.String()))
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
		pick(keys, keys, keys+" --sweep top-key=20%,1%", tenants, tenants+" --key tenant", tenants+" --key tenant,user",
			"example:airports", "testdata/faults/morning.csv.gz"),
		pick("12", "12", "6,12", "6,24,12"), 100+random.IntN(800), pick("", "", "--consumers 8", "--client librdkafka"))
}

// A screenRow is a line of the main table of a simulation.
type screenRow struct {
	name, sign, utilisation string
	partitions              int
}

// nouns has a word of a row's name, and what the first lines call that row.
var nouns = [][2]string{
	{"Key hashing", "key hashing"}, {"onto quiet", "onto quiet"}, {"Salt", " salts"}, {"Overflow", "overflow"},
	{"new topic", "new topic"}, {"Isolate", "within the topic"}, {"Move", "whole keys"}, {"Limit", "quota"}, {"Fair", "fair queue"},
	{"dedicated", "dedicated"}, {"Reserve", "reserved"}, {"tenant", "key tenant"}, {"user", "key user"},
}

func (r screenRow) noun() string {
	return nouns[slices.IndexFunc(nouns, func(pair [2]string) bool { return strings.Contains(r.name, pair[0]) })][1]
}

// screenRows reads a table in Markdown as its reader would, and returns the rows by swept value.
func screenRows(screen string) map[string][]screenRow {
	rows := map[string][]screenRow{}
	var value string
	var columns []string
	var partitions int
	for line := range strings.Lines(screen[:strings.Index(screen, "its load against")]) {
		cells := regexp.MustCompile(` *\| *`).Split(line, -1)
		if slices.Contains(cells, "Busiest consumer") && columns == nil {
			columns = cells
		}
		if swept := regexp.MustCompile(`Largest key: (\d+%)`).FindStringSubmatch(line); swept != nil {
			value = swept[1]
		}
		if heading := regexp.MustCompile(`(\d+) partitions, \d`).FindStringSubmatch(line); heading != nil {
			partitions, _ = strconv.Atoi(heading[1])
		}
		load := regexp.MustCompile(`\| ([✓!✗]) +([\d.]+)%`).FindStringSubmatch(strings.ReplaceAll(line, `\`, ""))
		if load == nil {
			continue
		}
		if i := slices.Index(columns, "Partitions"); i >= 0 {
			partitions, _ = strconv.Atoi(cells[i])
		}
		if i := slices.Index(columns, "Largest key"); i >= 0 {
			value = cells[i]
		}
		rows[value] = append(rows[value], screenRow{cells[1], load[1], load[2], partitions})
	}
	return rows
}

func TestFirstLinesAreTrueOfTheTable(t *testing.T) {
	for seed := range testmode.BySize[uint64](1, 10, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			line := randomComparison(rand.New(rand.NewPCG(seed, 96))) + " --format markdown"
			var out strings.Builder
			assert.Equal(t, runQuickly(t.Context(), strings.Fields(line), nil, &out, io.Discard), exitOK, line)
			screen := out.String()
			t.Logf("keyspread %s\n%s", line, screen)
			answer, _, _ := strings.Cut(screen, "\n|")
			_, inAdvance, _ := strings.Cut(screen, "The figures for ")
			inAdvance, _, _ = strings.Cut(inAdvance, " assume that the hot keys are known")
			byValue := screenRows(screen)
			assert.Assert(t, len(byValue) > 0)
			for value, rows := range byValue {
				checkFirstLines(t, answer, inAdvance, value, rows)
			}
		})
	}
}

// checkFirstLines is for the rows of one swept value. inAdvance lists the strategies that were given the hot keys in advance.
func checkFirstLines(t *testing.T, answer, inAdvance, value string, rows []screenRow) {
	today := rows[0]
	load := `consumer (is overloaded: it gets|runs at) (\S+ to )?` + today.utilisation + "%"
	// Over the values of a sweep, the consumer may be overloaded at only one end of the range.
	ends := fmt.Sprintf(`consumer gets (%[1]s%% to \S+|\S+ to %[1]s%%) of what it can process, and so can be overloaded`, today.utilisation)
	assert.Check(t, is.Regexp(load+"|"+ends, answer))
	rows = slices.DeleteFunc(rows, func(r screenRow) bool {
		family := map[string]string{"Salt": "salting", "Isol": "isolation", "Give": "dedicated", "Rese": "reserved"}[r.name[:4]]
		return r.sign != "✓" || family != "" && strings.Contains(inAdvance, family)
	})
	slices.SortStableFunc(rows, func(a, b screenRow) int { return a.partitions - b.partitions })
	verdict := regexp.MustCompile(`The 80% target((?: on \d+ partitions)?)(?: at top-key=(?:\S+ to )?)?` + value + `(?: to \S+)? is met with (.*?)\.( |\n)`).
		FindStringSubmatch(answer)
	switch {
	case today.sign == "✓":
		assert.Check(t, verdict == nil && strings.Contains(answer, ", within the 80% target") || value != "" && verdict[2] == "key hashing")
		return
	case len(rows) == 0:
		assert.Check(t, verdict == nil)
		return
	}
	assert.Assert(t, verdict != nil)
	on := func(r screenRow) string { return fmt.Sprintf(" on %d partitions", r.partitions) }
	assert.Check(t, verdict[1] == on(rows[0]) || !strings.Contains(answer, on(today)))
	if i := slices.IndexFunc(rows, func(r screenRow) bool { return strings.HasPrefix(today.name, r.name) }); i >= 0 {
		assert.Check(t, rows[i].partitions == rows[0].partitions || strings.Contains(answer, "meets the target"+on(rows[i])))
	}
	named := regexp.MustCompile(`(,| or) with `).Split(verdict[2], -1)
	rows = slices.DeleteFunc(rows, func(r screenRow) bool { return r.partitions > rows[0].partitions })
	assert.Assert(t, is.Len(named, len(rows)))
	for i, r := range rows {
		assert.Check(t, is.Contains(named[i], r.noun()))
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
