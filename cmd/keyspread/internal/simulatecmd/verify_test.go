package simulatecmd

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

func TestVerifyFailsIfNothingCanBeMeasured(t *testing.T) {
	live, stderr := newLive(t, "strategies=[share-group]")
	_, err := (&Verification{live}).Run(t.Context())
	assert.Error(t, err, "cannot measure share-group: share groups and threads are only simulated")
	assert.Equal(t, exit.Code(err), exit.Usage)
	assert.Equal(t, stderr.String(), "")
}

// A real measurement differs from run to run, so the test takes copies of the simulated results.
func TestViewsOfAVerification(t *testing.T) {
	live, _ := newLive(t, "strategies=[key-hash, round-robin, share-group]", "topic.partitions=[2,3]")
	live.Address, live.DryRun = "broker:9092", true
	report, err := (&Verification{live}).Run(t.Context())
	assert.NilError(t, err)
	assert.Check(t, !live.HandlesInterrupt.Load())
	cmdtest.Golden(t, "dry-run", cmdtest.Transcript(t, DryRunView(report)))
	assert.DeepEqual(t, VerifyView(remedy.All, &verify.Report{}).Summary, []string{"Nothing was measured."})

	for _, c := range report.Comparisons {
		if c.Skipped == "" {
			c.Measured = new(*c.Simulated)
			c.Measured.Result = new(*c.Simulated.Result)
			c.Measured.Intervals = nil
		}
	}
	first := report.Comparisons[0]
	first.Simulated.Intervals = map[string][2]float64{"latencyP50Seconds": {0, 2}, "lagMax": {100, 200}, "imbalance": {3, 4}}
	first.Measured.LatencyP50Seconds = new(2.0) // at the end of the range
	first.Measured.LatencyP99Seconds = new(3.0)
	first.Measured.LagMax = 100
	first.Measured.CommittedLagMax = new(*first.Simulated.CommittedLagMax + 1) // within the accuracy
	first.Measured.Imbalance = new(2.0)
	first.Measured.LostRecords = new(1)
	first.Measured.DuplicateRecords = new(1)
	first.Measured.Series = []bench.SeriesPoint{{LagMax: 100}}
	first.Measured.Findings = []finding.Finding{{Code: verify.NotDeleted, Description: "topic t"}}
	cmdtest.Golden(t, "verify", cmdtest.Transcript(t, VerifyView(remedy.All, report)))
}
