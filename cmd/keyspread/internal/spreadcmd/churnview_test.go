package spreadcmd

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
)

func TestChurnChartHasEveryChange(t *testing.T) {
	java, err := partition.Lookup("java")
	assert.NilError(t, err)
	space := traffic.KeySpace{Distribution: traffic.Uniform{}, KeyCount: 2000, Records: 1e6}
	drawn, err := space.Traffic(1, traffic.EveryKey)
	assert.NilError(t, err)
	keys := drawn.Keys
	input, topic := &traffic.Traffic{Keys: keys}, partition.Topic{Client: java, Partitions: 12}
	change := partition.Change{From: topic, To: topic.Resized(40)}
	changes, err := placement.Churns(t.Context(), input, change, []int{13, 24, 18}, placement.ChurnOptions{})
	assert.NilError(t, err)
	doubling := units.FormatPercent(*changes[1].KeysMovedShare)

	c := ChurnView(remedy.All, &ChurnResults{Changes: changes}).Charts[0]
	assert.Assert(t, len(c.Dots) == 3 && strings.Contains(c.Title, doubling), "%+v", c)

	sweep, err := placement.SweepChurn(t.Context(), input, change, placement.ChurnOptions{})
	assert.NilError(t, err)
	c = ChurnView(remedy.All, &ChurnResults{Sweep: sweep}).Charts[0]
	assert.Assert(t, len(c.Lines[0].Points) == 28 && len(c.Marks) == 2 && strings.Contains(c.Title, doubling), "%+v", c)
}
