package finding_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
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

func TestSeverityReadsNumbers(t *testing.T) {
	var list []finding.Severity
	assert.NilError(t, json.Unmarshal([]byte("[-1, 0, 1]"), &list))
	assert.DeepEqual(t, list, []finding.Severity{finding.Note, finding.Warning, finding.Blocker})
	assert.ErrorContains(t, json.Unmarshal([]byte(`["fatal"]`), &list), `unknown severity "fatal"`)
}
