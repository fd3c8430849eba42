package demand

import (
	"io"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
)

func TestExplainNamesTheFlagThatWasGiven(t *testing.T) {
	invalid := &finding.FieldError{Field: "Demand.ConsumerRate"}
	var q Question
	assert.ErrorContains(t, q.Explain(invalid), "--consumer-rate")
	q.Flags.ProcessingTime = "1ns"
	assert.ErrorContains(t, q.Explain(invalid), "--processing-time: 1ns")
	assert.Equal(t, q.Explain(io.EOF), io.EOF)
}
