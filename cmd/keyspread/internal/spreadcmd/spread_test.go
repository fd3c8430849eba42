package spreadcmd

import (
	"io"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

func newRequest(stdin string, partitions ...int) SpreadRequest {
	r := &input.Reader{Stdin: strings.NewReader(stdin), Console: ui.NewConsole(io.Discard, "")}
	return SpreadRequest{Placement: Placement{Source: r, Settings: formats.Settings{Partitions: partitions}}}
}

func TestMeasuredLoads(t *testing.T) {
	const twoGroups = "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\n" +
		"a orders 0 5 5 0 - - -\na orders 1 9 9 0 - - -\nb orders 0 7 7 0 - - -\nb orders 1 8 8 0 - - -\n"
	for name, c := range map[string]struct {
		request SpreadRequest
		want    []int64
	}{
		"the newer offset of two groups": {newRequest(twoGroups), []int64{7, 9}},
		"partitions that a table omits":  {newRequest("partition,count\n0,4\n1,6\n", 4), []int64{4, 6, 0, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			var g group
			assert.NilError(t, c.request.addTopics(t.Context(), &g, []string{"-"}))
			assert.Equal(t, len(g.topics), 1)
			assert.DeepEqual(t, g.topics[0].Load, c.want)
		})
	}
}

func TestOneKeyOnEachCount(t *testing.T) {
	got, err := newRequest("key,count\na,60\n", 2, 4).Run(t.Context(), "-")
	assert.NilError(t, err)
	assert.Equal(t, *got.Results[0].Imbalance, 2.0)
	assert.Equal(t, *got.Results[1].Imbalance, 4.0)
}

func TestBrokersNeedOneCount(t *testing.T) {
	o := newRequest("key,count\na,60\n", 2, 4)
	o.Brokers = "3"
	o.Replication = 1
	_, err := o.Run(t.Context(), "-")
	assert.ErrorContains(t, err, "--brokers")
}

func TestObservedNamesAreUnique(t *testing.T) {
	list := make([]topicLoads, 2)
	list[0].Topic = "a b"
	list[1].Topic = "a/b"
	assert.DeepEqual(t, observedNames(list), []string{"observed-a_b", "observed-a_b-2"})
	assert.DeepEqual(t, observedNames(list[:1]), []string{"observed"})
}
