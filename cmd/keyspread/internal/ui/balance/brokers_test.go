package balance

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/reports"
)

func TestBrokerUnits(t *testing.T) {
	l, err := cluster.New(3, 2)
	assert.NilError(t, err)
	rates, got := []float64{6e4, 3e4, 1e4}, ""
	for _, bytes := range []bool{true, false} {
		traffic := cluster.Traffic{Peak: [][]float64{rates}, Mean: rates, Bytes: bytes, RetentionSeconds: 3600}
		d := new(reports.Document)
		AddBrokers(d, l.Grow(3).Load(traffic))
		got += text(t, d)
	}
	golden.Assert(t, got, "brokers.txt")
}

func text(t *testing.T, d *reports.Document) string {
	t.Helper()
	var b strings.Builder
	assert.NilError(t, reports.Encode(&b, reports.Text, d))
	return b.String()
}
