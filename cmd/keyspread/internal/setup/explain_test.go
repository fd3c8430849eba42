package setup

import (
	"io"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
)

func TestExplainNamesTheFlagThatWasGiven(t *testing.T) {
	invalid := &finding.FieldError{Field: "Demand.ConsumerRate"}
	var q Setup
	assert.ErrorContains(t, q.Explain(invalid), "--consumer-rate")
	q.Speed.Offer(Speed{Waits: true, Text: "1ns"}, FromFlag)
	assert.ErrorContains(t, q.Explain(invalid), "--processing-time: 1ns")
	assert.Equal(t, q.Explain(io.EOF), io.EOF)
}
