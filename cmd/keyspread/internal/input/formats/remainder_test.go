package formats

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func TestWithRemainder(t *testing.T) {
	counter := traffic.NewCounter()
	assert.NilError(t, counter.Add([]byte("Other"), 100, 5000, "Other"))
	assert.NilError(t, counter.Add([]byte("7"), 100, 1000, "acme"))
	listed := traffic.Traffic{Keys: counter.Table(), Rate: 20, Timeline: &traffic.Timeline{Width: 1, Records: []int64{50, 150}, Bytes: []int64{0, 0}}}

	whole, err := withRemainder(listed, 0.25, 0)
	assert.NilError(t, err)
	records, bytes := whole.Keys.Total()
	assert.DeepEqual(t, []int64{records, bytes}, []int64{400, 1000 + 300*50})
	assert.DeepEqual(t, whole.Timeline.Records, []int64{100, 300})
	assert.Equal(t, whole.Rate, 40.0)
	assert.Equal(t, whole.Keys.Distinct(), 1)
	assert.Check(t, !whole.Keys.IsUnlisted(0) && whole.Keys.IsUnlisted(1) && whole.Keys.Tenant(1) == "")
	assert.Check(t, traffic.KeyFindings(whole.Keys) == nil)

	// The generated names are no numbers, and must not keep the real keys from being encoded.
	int64s, err := partition.ParseKeyEncoding("int64")
	assert.NilError(t, err)
	_, err = whole.Keys.Encode(int64s)
	assert.NilError(t, err)

	tiny, err := withRemainder(listed, 1e-9, -1)
	assert.NilError(t, err)
	assert.Equal(t, tiny.Keys.Len(), 2+remainderKeys)

	for _, coverage := range []float64{0, 1.2, 1e-30} {
		_, err := withRemainder(listed, coverage, -1)
		assert.ErrorContains(t, err, "coverage")
	}
}
