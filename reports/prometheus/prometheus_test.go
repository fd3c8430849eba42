package prometheus_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/prometheus"
)

func TestEncode(t *testing.T) {
	const hostile = "=a|<b>\x1b[31m\n::c,100%"
	d := &document.Document{
		Gauges:   []document.Gauge{{Name: "depth", Help: "Records.", Labels: map[string]string{"class": hostile}, Value: 3}},
		Findings: []document.Finding{{Severity: finding.Blocker, Text: "The input\nis cut off."}},
	}
	var text strings.Builder
	assert.NilError(t, prometheus.Encode(&text, d))
	assert.Equal(t, text.String(), `# blocker: The input\x0ais cut off.
# HELP depth Records.
# TYPE depth gauge
depth{class="=a|<b>\\x1b[31m\n::c,100%"} 3
`)

	errFull := errors.New("disk full")
	reader, broken := io.Pipe()
	reader.CloseWithError(errFull)
	assert.ErrorIs(t, prometheus.Encode(broken, d), errFull)
	assert.ErrorContains(t, prometheus.Encode(&text, new(document.Document)), "no Prometheus metrics")
}
