package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/reports"
)

// randomPlan returns the arguments for a plan that has a choice.
func randomPlan(random *rand.Rand, choice plan.Choice) string {
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	rate := 200 + random.IntN(5000)
	input := pick("users=3000,top-key=1%", "users=2000,tenants=40,top-tenant=20%", "users=800,tenants=100", "example:airports")
	// The consumers are needed for an even load.
	consumers, topic := 3+5*random.Float64(), pick("", "-p 12 --consumers 4")
	switch {
	case choice.LimitsTenants():
		input, topic = pick("users=2000,tenants=40,top-tenant=20%", "users=4000,tenants=12,top-tenant=35%"), "-p 12"
	case choice.Routes():
		input = pick("users=3000,top-key=9%", "users=5000,top-key=7%,others=equal", "example:airports")
	case choice == plan.Today:
		topic = "-p 24"
	case choice == plan.Consumers:
		topic = "-p 24 --consumers 2"
	}
	speed := fmt.Sprintf("--consumer-rate %.0f/s", float64(rate)/consumers)
	if choice == plan.Threads || random.IntN(4) == 0 {
		speed = fmt.Sprintf("--processing-time %.2fms", 1000*consumers/float64(rate))
	}
	more := pick("", "", "--assignor cooperative-sticky", "--growth 20%/y --horizon 1y")
	if choice == plan.Quota {
		more = ""
	}
	return fmt.Sprintf("%s --rate %d/s %s %s %s --choice %s", input, rate, speed, topic, more, choice)
}

// TestSimulateConfirmsEachLimit runs the commands that --verbose prints.
func TestSimulateConfirmsEachLimit(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	choices := slices.DeleteFunc(plan.Choices(), func(c plan.Choice) bool { return c == plan.NewKey })
	for i := range 100 {
		choice := choices[i%len(choices)]
		args := randomPlan(rand.New(rand.NewPCG(testmode.Seed(t), uint64(i))), choice)
		t.Run(fmt.Sprint(i, "-", choice), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			screen := shell(t, dir, "keyspread plan "+args+" --topic orders --verbose -o plan.json")
			saved := decode[struct{ Limits metrics.Limits }](t, readText(t, filepath.Join(dir, "plan.json")))
			var commands []string
			for line := range strings.Lines(strings.ReplaceAll(screen, "\\\n", "")) {
				if command, isTrial := strings.CutPrefix(strings.TrimSpace(line), "keyspread simulate plan.json"); isTrial {
					commands = append(commands, "simulate plan.json"+command)
				}
			}
			tried := slices.DeleteFunc(reports.NearestLimits(saved.Limits), func(l metrics.Limit) bool { return len(levelsOf(l)) == 0 })
			assert.Assert(t, len(commands) == len(tried) && len(tried) >= 2, "%s\n%s", args, screen)
			for i, l := range tried {
				confirmLimit(t, dir, commands[i], l, choice, args)
			}
		})
	}
}

// levelsOf returns the utilisations at the values of a limit that a simulation can have.
func levelsOf(l metrics.Limit) (levels []float64) {
	for i, value := range []*float64{l.Target, l.Overload} {
		isAll := value != nil && l.Change == metrics.ConsumersLost && int(*value) == l.Consumers
		if value != nil && *value > 0 && !isAll && l.Change != metrics.Outage && l.Bottleneck != metrics.BusiestPartition {
			levels = append(levels, []float64{l.TargetUtilisation, 1}[i])
		}
	}
	return levels
}

func confirmLimit(t *testing.T, dir, command string, l metrics.Limit, choice plan.Choice, args string) {
	type table struct {
		Results []struct{ Utilisation float64 }
	}
	tolerance := 0.03
	switch {
	case choice == plan.NoKey: // A simulation counts whole batches.
		tolerance = 0.15
	case strings.Contains(args, "users=800") && strings.Contains(args, "sticky"): // The medians of the plan's own load differ so.
		tolerance = 0.06
	}
	results := jsonResult[table](t, dir, "%s", command).Results
	switch {
	case l.Bottleneck != metrics.BusiestConsumer: // An unlucky assignment and a quota come before the typical overload.
		assert.Check(t, results[0].Utilisation < 1, "%s: %s gives %.3f", args, command, results[0].Utilisation)
	case l.Change == metrics.ConsumersLost:
		for level, lost := range map[float64]int{l.TargetUtilisation: int(*l.Target), 1: int(*l.Overload)} {
			if lost == 0 || lost == l.Consumers {
				continue
			}
			around := jsonResult[table](t, dir, "simulate plan.json --sweep consumers=%d,%d", l.Consumers-lost, l.Consumers-lost+1).Results
			crosses := around[0].Utilisation > level-tolerance || choice == plan.ShareGroup // That row is for the worst assignment.
			assert.Check(t, crosses && around[1].Utilisation < level+tolerance, "%s: %d lost give %v", args, lost, around)
		}
	default:
		for i, level := range levelsOf(l) {
			assert.Check(t, math.Abs(results[i].Utilisation-level) <= tolerance, "%s: %s gives %.3f, and not %v", args, command, results[i].Utilisation, level)
		}
	}
}
