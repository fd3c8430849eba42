package main

import (
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// numericDefaults has half and twice the default of each flag. The values are not taken from the output, so that the test also
// finds a default that nothing records. Every request below has 12 partitions, or none.
var numericDefaults = map[string][]string{
	"-p":               {"6", "24"},
	"--consumers":      {"6", "24"},
	"--rate":           {"3000/s --consumer-rate 1000/s", "12000/s --consumer-rate 1000/s"}, // Alone, it scales the consumers too.
	"--consumer-rate":  {"500/s", "2000/s"},
	"--peak-window":    {"30s", "2m"},
	"--record-size":    {"500B", "2kB"},
	"--partition-rate": {"5MB/s", "20MB/s"},
	"--utilisation":    {"40%", "100%"},
	"--max-threads":    {"16", "64"},
	"--max-partitions": {"2000"}, // The default is the highest value.
	"--replication":    {"1", "6"},
}

// defaultsOf has the flags of each command whose absence means a number. For example, a plan without -p is for a new topic.
var defaultsOf = map[string][]string{
	"plan": {
		"--consumers", "--peak-window", "--record-size", "--partition-rate", "--utilisation", "--max-threads", "--max-partitions",
		"--replication",
	},
	"simulate": {"-p", "--consumers", "--rate", "--consumer-rate", "--peak-window", "--record-size"},
	"spread":   {"-p"},
	"churn":    {"--consumers"},
}

// answerOf returns the sizes, the verdicts and the main figures of a command, or nothing if the command refuses its flags.
func answerOf(t *testing.T, args []string) string {
	var out strings.Builder
	if code := runQuickly(t.Context(), append(args, "--format", "json"), nil, &out, io.Discard); code != exitOK && code != exitCheckFailed {
		return ""
	}
	var result struct {
		Plans []struct {
			Choice                         string
			Feasible                       bool
			Partitions, Consumers, Threads int
			Poll                           any
		}
		Brokers struct{ Brokers []struct{ Replicas int } }
		Results []struct{ Utilisation, Imbalance, SplitShare float64 }
		Changes []struct{ RecordsMovedShare float64 }
	}
	assert.NilError(t, json.Unmarshal([]byte(out.String()), &result))
	if result.Plans == nil {
		return fmt.Sprintf("%.2g %.2g", result.Results, result.Changes)
	}
	if !result.Plans[0].Feasible {
		return "no plan"
	}
	return fmt.Sprint(result.Plans[0], result.Brokers)
}

// If half or twice a default changes the answer, the screen must name that default.
func TestScreensNameTheDefaultsThatDecide(t *testing.T) {
	trace := filepath.Join(t.TempDir(), "trace.csv")
	writeFile(t, trace, burstTrace(burst{"bot", 30, 60, 10}))
	requests := []string{
		"churn example:airports -p 12 --to 48",
		"plan keys=3000,top-key=18% -p 12 --rate 4k/s --processing-time 4ms --allow-reorder",
		"simulate example:airports --rate 6000/s -s key-hash",
		"plan --rate 200MB/s --consumer-rate 40MB/s",
		"plan --rate 60MB/s --consumer-rate 100kB/s",
		"plan --rate 90k/s --consumer-rate 20k/s",
		"plan --rate 20k/s --consumer-rate 2k/s --record-size 2kB --brokers 6",
		"plan --rate 9k/s --processing-time 50ms",
		"plan --rate 40k/s --consumer-rate 50/s",
		"plan keys=50k,top-key=1% -p 12 --rate 7k/s --consumer-rate 1k/s",
		"plan keys=50k -p 12 --rate 30MB/s --consumer-rate 5MB/s --consumers 4",
		"plan keys=50k -p 12 --rate 5k/s --processing-time 40ms",
		"plan keys=3000,top-key=8% --rate 2k/s --consumer-rate 400/s --growth 50%/y --horizon 2y",
		"plan example:airports -p 12 --rate 20k/s --consumer-rate 2500/s",
		"plan " + trace + " -p 12 --consumer-rate 20/s",
		"simulate users=5000,top-key=25% -s key-hash,salted",
		"simulate example:airports --rate 6000/s --consumer-rate 1000/s -s key-hash",
		"simulate " + trace + " -p 12 --consumer-rate 20/s -s key-hash",
		"spread example:airports",
		"churn " + trace + " -p 12 --to 24 --rate 100/s --consumer-rate 20/s",
	}
	requests = requests[:testmode.BySize(1, 3, len(requests))]
	var decided sync.Map // the flags that have changed any answer
	t.Run("requests", func(t *testing.T) {
		for i, request := range requests {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				args := slices.Clip(strings.Fields(request))
				var screen strings.Builder
				runQuickly(t.Context(), args, nil, &screen, io.Discard)
				_, assumptions, _ := strings.Cut(screen.String(), "To change it\n")
				assumptions, _, _ = strings.Cut(assumptions, "\n\n")
				answer := answerOf(t, args)
				assert.Assert(t, answer != "", request)
				for _, flag := range defaultsOf[args[0]] {
					isNewTopic := args[0] == "plan" && !slices.Contains(args, "-p")
					hasNoDefault := flag == "--consumers" && isNewTopic || flag == "--rate" && args[1] == trace // A trace has its own rate.
					if slices.Contains(args, flag) || hasNoDefault {
						continue
					}
					for _, value := range numericDefaults[flag] {
						if other := answerOf(t, append(args, strings.Fields(flag+" "+value)...)); other != "" && other != answer {
							decided.Store(flag, true)
							assert.Check(t, regexp.MustCompile(` `+flag+`\b`).MatchString(assumptions),
								"keyspread %s\nhas the answer %s, but %s with %s %s, and assumes only\n%s", request, answer, other, flag, value, assumptions)
						}
					}
				}
			})
		}
	})
	for flag := range numericDefaults {
		_, changed := decided.Load(flag)
		assert.Check(t, changed || !testmode.Nightly(), "no request depends on %s, so nothing has tested that default", flag)
	}
}
