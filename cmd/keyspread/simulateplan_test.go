package main

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// Every kind of plan goes through its file and a scenario, and must come back with its own figures.
func TestSimulateGivesThePlansFigures(t *testing.T) {
	testmode.SkipUnlessLong(t)
	type figures struct {
		Choice                                                     string
		Utilisation, LatencyP99Seconds, ReorderedShare, SplitShare float64
	}
	const airports = "example:airports -p 12 --consumers 6 --rate 9000/s --consumer-rate 2100/s "
	for name, args := range map[string]string{
		"isolated":     airports + "--choice isolated --seed 7",
		"pinned":       airports + "--choice pinned --client franz-go",
		"no key":       airports + "--choice no-key",
		"share group":  airports + "--choice share-group",
		"uniform":      airports + "--assignor uniform",
		"overflow":     airports + "--choice overflow",
		"described":    "users=5000,top-key=25% -p 12 --rate 600/s --consumer-rate 100/s --choice overflow",
		"threads":      "zipf:0.8,keys=5000 -p 6 --rate 1000/s --processing-time 10ms",
		"slow polls":   "uniform,keys=5000 -p 24 --rate 0.5/s --processing-time 30s",
		"no input":     "--rate 20MB/s --consumer-rate 5MB/s --growth 30%/y --horizon 2y",
		"tenants":      "example:flights --rate 5000/s --consumer-rate 400/s --choice per-tenant",
		"quotas":       "example:flights -p 12 --rate 5000/s --consumer-rate 400/s --choice quota",
		"integer keys": "ids.csv --key-encoding int64 --rate 900/s --consumer-rate 200/s --choice salted",
		"trace":        "trace.csv -p 6 --consumer-rate 50/s --allow-reorder",
		"scaled trace": "trace.csv -p 6 --rate 5000/s --consumer-rate 1500/s --choice pinned",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			writeFile(t, filepath.Join(dir, "trace.csv"), burstTrace(burst{"bot", 60, 120, 40}))
			shell(t, dir, "(echo key,count; echo 0,90000; seq -f %g,500 300) > ids.csv; keyspread plan "+args+" --format json > plan.json")
			var saved struct{ Plans []figures }
			assert.NilError(t, json.Unmarshal([]byte(readText(t, filepath.Join(dir, "plan.json"))), &saved))
			want := saved.Plans[0]
			got := jsonResult[struct{ Results []figures }](t, dir, "simulate plan.json").Results[0]
			same := got.LatencyP99Seconds == want.LatencyP99Seconds && got.ReorderedShare == want.ReorderedShare
			same = same && (want.Choice != "overflow" || got.SplitShare == want.SplitShare) // Other plans calculate that share.
			// The plan calculates its utilisation, and the simulation counts random records.
			assert.Check(t, same &&
				scalar.EqualWithinAbs(got.Utilisation, want.Utilisation, 0.03), "got %+v, want %+v", got, want)
		})
	}
}
