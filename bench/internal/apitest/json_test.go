package apitest

import (
	"encoding/json"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/partition"
)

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
