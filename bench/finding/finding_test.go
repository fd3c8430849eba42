package finding_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/partition"
)

func TestErrorHasDetailsButNoName(t *testing.T) {
	f := finding.Finding{
		Code: finding.UnknownName, Severity: finding.Blocker, Count: 3, Value: 0.5, Duration: time.Minute,
		Name: partition.TenantName("acme"), Subject: "orders",
	}
	const want = "blocker: unknown-name (count=3 value=0.5 duration=1m0s name=<tenant> subject=orders)"
	for _, verb := range []string{"%v", "%+v", "%s"} {
		assert.Equal(t, fmt.Sprintf(verb, f), want)
	}
}

func TestResultsKeepFindingsInJSON(t *testing.T) {
	list := []finding.Finding{
		{Code: finding.WrongClient, Severity: finding.Blocker, Subject: "java"},
		{Code: finding.UnknownName, Name: partition.KeyName("bot")},
		{Code: finding.ShortTrace, Severity: finding.Note},
	}
	java, err := partition.Lookup("java")
	assert.NilError(t, err)
	topic := partition.Topic{Client: java}
	for _, result := range []any{
		bench.Result{Findings: list}, plan.Advice{Findings: list}, plan.Load{Findings: list},
		placement.Balance{Findings: list}, placement.Movement{From: topic, To: topic, Findings: list},
		placement.ChurnSweep{From: topic, To: topic, Findings: list},
	} {
		text, err := json.Marshal(result)
		assert.NilError(t, err)
		assert.Assert(t, strings.Contains(string(text), `"severity":"warning"`), "%T: %s", result, text)
		var read struct{ Findings []finding.Finding }
		assert.NilError(t, json.Unmarshal(text, &read))
		assert.DeepEqual(t, read.Findings, list)
	}
}

func TestSeverityReadsNumbers(t *testing.T) {
	var list []finding.Severity
	assert.NilError(t, json.Unmarshal([]byte("[-1, 0, 1]"), &list))
	assert.DeepEqual(t, list, []finding.Severity{finding.Note, finding.Warning, finding.Blocker})
	assert.ErrorContains(t, json.Unmarshal([]byte(`["fatal"]`), &list), `unknown severity "fatal"`)
}
