package balance

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/reports/document"
)

func TestBrokerUnits(t *testing.T) {
	l, err := cluster.New(3, 2)
	assert.NilError(t, err)
	rates, got := []float64{6e4, 3e4, 1e4}, ""
	for _, bytes := range []bool{true, false} {
		traffic := cluster.Traffic{Peak: [][]float64{rates}, Mean: rates, Bytes: bytes, RetentionSeconds: 3600}
		d := new(document.Document)
		AddBrokers(d, l.Grow(3).Load(traffic))
		assert.Check(t, len(d.Notes) == 1 && !strings.Contains(strings.TrimSpace(text(t, d)), "\n\n"), "the default output is one sentence")
		d.Verbose = true
		got += text(t, d)
	}
	golden.Assert(t, got, "brokers.txt")
}

func TestBrokerSummary(t *testing.T) {
	for want, second := range map[string]cluster.Broker{
		"2 MB/s and send 3 MB/s.":                                                   {NetworkIn: 2e6},
		"1 MB/s, send 3 MB/s and need at most 7 GB of disk.":                        {Disk: 7e9, DiskAtMost: true},
		"1 MB/s, send 3 MB/s and need 7 GB of disk, including 400 MB of live data.": {Disk: 7e9, Live: 4e8},
	} {
		r := &cluster.Report{Bytes: true, Brokers: []cluster.Broker{{NetworkIn: 1e6, NetworkOut: 3e6}, second}}
		assert.Equal(t, BrokerSummary(r), "The busiest of 2 brokers would receive "+want)
	}
}

func TestManyKnownBrokers(t *testing.T) {
	d := new(document.Document)
	AddBrokers(d, &cluster.Report{Partitions: 24, Brokers: make([]cluster.Broker, 12)})
	assert.Check(t, len(d.Tables[0].Rows) == 5 && !d.Tables[0].Verbose)
	assert.Check(t, len(d.Tables[1].Rows) == 7 && d.Tables[1].Verbose)
}

func text(t *testing.T, d *document.Document) string {
	t.Helper()
	var b strings.Builder
	assert.NilError(t, document.Encode(&b, document.Text, d))
	return b.String()
}
