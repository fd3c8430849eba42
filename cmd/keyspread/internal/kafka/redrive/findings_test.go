package redrive

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/finding"
)

func TestMisspelledNames(t *testing.T) {
	queue, err := deadletter.New(deadletter.SchemaFirst)
	assert.NilError(t, err)
	failure := deadletter.Failure{Class: deadletter.DependencyDown, Service: "payments"}
	assert.NilError(t, queue.Move(deadletter.Arrival("first", 60, "consumer", failure)))

	assert.Equal(t, len(policyFindings(queue, &deadletter.Policy{Service: "payments", Class: failure.Class})), 0)
	assert.DeepEqual(t, policyFindings(queue, &deadletter.Policy{Service: "payment", Class: "dependancy-down"}),
		[]finding.Finding{
			{Code: UnmatchedPolicy, Subject: `service "payment"`, Other: "payments"},
			{Code: UnmatchedPolicy, Subject: `class "dependancy-down"`, Other: "dependency-down"},
		})
}
