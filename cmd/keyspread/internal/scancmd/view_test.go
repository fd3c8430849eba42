package scancmd

import (
	"fmt"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
)

func TestSavedScanView(t *testing.T) {
	brokers, err := cluster.New(2, 2)
	assert.NilError(t, err)
	group := &profile.Group{
		Name: "billing", State: "Stable", Members: []string{"a", "idle"},
		Partitions: []profile.GroupPartition{{Member: "a", Lag: new(int64(7))}, {Member: "a", Lag: new(int64(5))}, {}},
	}
	p := &ProfileSummary{
		Sources: []string{"orders"}, Records: 100, Keys: 9, Client: "java", Group: newScanGroup(group),
		Partitions: []traffic.Load{{Partition: 0, Records: 20}, {Partition: 1, Records: 10}, {Partition: 2, Records: 70}},
		Scan: &profile.Scan{
			Topic: "orders", Partitions: 3, NullKeys: 1, EmptyKeys: 2, Tombstones: 3, Assignment: brokers.Grow(3),
			Ranges: []profile.Range{{Partition: 0, End: 20}, {Partition: 1, End: 10}, {Partition: 2, End: 70}},
		},
	}
	cmdtest.Golden(t, "saved", cmdtest.Transcript(t, MergeView(&MergeResult{Summary: p})))

	p.Scan.Partial = true // The loads no longer represent the topic.
	cmdtest.Golden(t, "saved-partial", cmdtest.Transcript(t, MergeView(&MergeResult{Summary: p})))
}

func TestKeysWithASchemaAreShownInHex(t *testing.T) {
	assert.Assert(t, savedEncoding(&profile.Scan{KeyEncoding: "avro:7"}) == partition.Hex)
}

func TestRankingView(t *testing.T) {
	all := &scan.Ranking{}
	for i := range 20 {
		all.Topics = append(all.Topics, scan.TopicLoad{
			Topic: fmt.Sprint("t", i), Partitions: 4, Offsets: 400, Imbalance: 3 - float64(i)/10, Busiest: 2,
			Bytes: 5000, BytesImbalance: 1.5,
		})
	}
	all.Topics = append(all.Topics, scan.TopicLoad{Topic: "empty", Partitions: 1})
	cmdtest.Golden(t, "ranking", cmdtest.Transcript(t, RankingView(remedy.All, all)))
	assert.Equal(t, all.Schema, "keyspread/topics/v1")

	period := &scan.Ranking{Topics: all.Topics[20:], TimeRange: true}
	cmdtest.Golden(t, "ranking-period", cmdtest.Transcript(t, RankingView(remedy.All, period)))
}
