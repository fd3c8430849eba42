package redrivecmd

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

func TestMisspelledNames(t *testing.T) {
	queue, err := journal.New(journal.SchemaFirst)
	assert.NilError(t, err)
	failure := journal.Failure{Class: deadletter.DependencyDown, Service: "payments"}
	assert.NilError(t, queue.Move(journal.Arrival("first", 60, "consumer", failure)))

	assert.Equal(t, len(policyFindings(queue, &journal.Policy{Service: "payments", Class: failure.Class})), 0)
	assert.DeepEqual(t, policyFindings(queue, &journal.Policy{Service: "payment", Class: "dependancy-down"}),
		[]finding.Finding{
			{Code: UnmatchedPolicy, Variant: unmatchedService, Subject: "payment", Other: "payments"},
			{Code: UnmatchedPolicy, Variant: unmatchedClass, Subject: "dependancy-down", Other: "dependency-down"},
		})
}
