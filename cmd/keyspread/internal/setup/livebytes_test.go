package setup

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

func TestOnlyAWholeLogHasAllKeys(t *testing.T) {
	q := Setup{Reader: new(input.Reader)}
	q.RecordSize.V = 100
	compacted := &cluster.Assignment{Compacted: true}
	for scan, want := range map[*profile.Scan]float64{
		{Assignment: compacted}:                         100,
		{Assignment: compacted, Since: time.Unix(1, 0)}: 0,
		{Assignment: compacted, SampleWeight: 10}:       0,
		{Assignment: new(cluster.Assignment)}:           0,
		nil:                                             0,
	} {
		in := &formats.Input{Traffic: withBusyHour(t, time.Hour, time.Minute, 1), Profile: new(profile.Profile)}
		in.Scan = scan
		q.Input = &input.Result{Input: in}
		assert.Equal(t, q.liveBytes(), want, "%+v", scan)
	}
}
