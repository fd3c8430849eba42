package reports_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

func TestSpreadDrawsSharesOfTheRecords(t *testing.T) {
	result := &placement.Balance{
		Client: "java", Partitions: 2, Unit: "partition", By: placement.Records, Records: 100, Keys: 3, Imbalance: new(1.5),
		Load:    []traffic.Load{{Partition: 0, Records: 25}, {Partition: 1, Records: 75}},
		TopKeys: []placement.TopKey{{Key: partition.KeyName("whale"), Records: 60, Share: 0.6, Partition: new(1)}},
	}
	empty := &placement.Balance{Partitions: 2}
	charts := reports.Spread(result, result, empty, result, result, result)
	assert.Assert(t, len(charts) == 2 && len(charts[0].LoadPanels) == 4 && len(charts[1].LoadPanels) == 1)

	chart := charts[1]
	assert.Equal(t, chart.Title, "The busiest of 2 partitions gets 1.50× an even share of the records")
	assert.Equal(t, chart.LoadPanels[0].Even, 0.5)
	assert.DeepEqual(t, chart.LoadPanels[0].Bars,
		[]document.LoadBar{{Value: 0.25, Name: "partition 0"}, {Value: 0.75, Highlighted: 0.6, Name: "partition 1", Label: "whale (60%)"}})
	for _, chart := range charts {
		assert.NilError(t, figures.Check(chart))
	}
}
