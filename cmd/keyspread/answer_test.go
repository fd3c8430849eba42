package main

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"regexp"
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

// Above the table, a plan says what to do, how loaded the group will be, and when to plan again.
func TestAnswerFitsOneScreen(t *testing.T) {
	requests := testmode.BySize[uint64](1, 12, 200)
	for seed := range requests {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			line := randomRequest(rand.New(rand.NewPCG(seed, 84)))
			var out strings.Builder
			code := runQuickly(t.Context(), strings.Fields(line), nil, &out, io.Discard)
			t.Logf("keyspread %s\n%s", line, &out)
			assert.Check(t, strings.Count(out.String(), "\n") <= 24)
			for text := range strings.SplitSeq(out.String(), "\n") {
				assert.Check(t, utf8.RuneCountInString(text) <= 100, text)
			}
			blocks := strings.Split(out.String(), "\n\n")
			unwrapped := func(block string) string { return strings.Join(strings.Fields(block), " ") }
			if code != exitOK {
				assert.Check(t, code == exitCheckFailed)
				assert.Check(t, is.Regexp(`(?i)no plan`, unwrapped(blocks[0])))
				return
			}
			assert.Check(t, is.Regexp(`\d partitions`, unwrapped(blocks[0])))
			assert.Check(t, is.Regexp(`(?i)(run|keep) .*\d consumer`, unwrapped(blocks[0])))
			assert.Check(t, is.Regexp(`At the peak \S+% .* down.* Room to grow .*plan again`, unwrapped(blocks[1])))
		})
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
