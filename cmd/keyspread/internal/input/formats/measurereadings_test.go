package formats

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
)

// Package setup has the other tests of the measures, because those need the planner's verdicts.
func TestLongPipeIsNoAllClear(t *testing.T) {
	text := tableOf("key,count,total_ms", 200, func(i int) string { return fmt.Sprintf("k%d,%d,%[2]d", i, 1000+i) })
	in, err := Load(strings.NewReader(text), "-", Options{Times: Rows})
	assert.NilError(t, err)
	check := func() []finding.Finding {
		found, err := in.CheckMeasures(t.Context(), false, 12, func(*traffic.Traffic) (float64, error) { return 0, nil })
		assert.NilError(t, err)
		return found
	}
	assert.Check(t, check() == nil)
	in.given.Reopen = nil // as if the pipe had been too long to keep
	found := check()
	assert.Check(t, finding.Blocked(found) && found[0].Value == 0)
}
