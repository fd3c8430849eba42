package plan

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// checked returns the fields that are invalid in a demand.
func checked(d Demand) string {
	d.ConsumerRate = cmp.Or(d.ConsumerRate, 1000)
	d.setDefaults()
	return fieldOf(cmp.Or(d.useLibrary(partition.Topic{}.WithDefaults().Client), d.check()))
}

func TestRangesOfADemand(t *testing.T) {
	longest := traffic.MaxDuration.Seconds()
	for _, c := range []struct {
		field     string
		others    Demand
		low, high float64
	}{
		{"ConsumerRate", Demand{}, 1e-4, 1e7},
		{"ConsumerRate", Demand{By: placement.Bytes}, 1000, 1e9},
		{"PeakRate", Demand{}, traffic.MinRate, 1e15},
		{"Utilisation", Demand{}, 0.01, 1},
		{"WindowSeconds", Demand{}, 0.001, longest},
		{"GrowthPerYear", Demand{}, -0.999, 1e100},
		{"HorizonYears", Demand{}, 0, 100},
		{"OutageSeconds", Demand{DrainSeconds: longest}, 0, longest},
		{"DrainSeconds", Demand{OutageSeconds: 500}, 0.5, longest},
		{"LatencyP99Seconds", Demand{}, 0, longest},
		{"RetentionSeconds", Demand{}, 0, math.MaxInt64 / 1000},
		{"RecordBytes", Demand{}, 1, traffic.MaxSize},
	} {
		with := func(value float64) string {
			d := c.others
			assert.NilError(t, json.Unmarshal(fmt.Appendf(nil, "{%q: %g}", strings.TrimPrefix(c.field, "Peak"), value), &d))
			return checked(d)
		}
		assert.DeepEqual(t, []string{with(c.low - 1e-7), with(c.low + 1e-7), with(c.high), with(1.001 * c.high)},
			[]string{"Demand." + c.field, "", "", "Demand." + c.field})
	}
	for field, high := range map[string]int{
		"Replication": 32767, "Partitions": 4000, "To": 4000, "MaxPartitions": 4000, "Threads": 10_000, "MaxThreads": 10_000,
	} {
		for value, want := range map[int]string{-1: "Demand." + field, 1: "", high: "", high + 1: "Demand." + field} {
			var d Demand
			assert.NilError(t, json.Unmarshal(fmt.Appendf(nil, "{%q: %d}", field, value), &d))
			assert.Check(t, checked(d) == want, "%s: %d", field, value)
		}
	}
}

func TestConflictsInADemand(t *testing.T) {
	for want, demands := range map[string][]Demand{
		"": {
			{To: 4, Partitions: 4, Choice: Today}, {To: 4, Consumers: 5}, {To: 4, Partitions: 1, Consumers: 9}, {MaxPartitions: 4, Consumers: 5},
			{MaxPartitions: 4, Partitions: 4, Consumers: 9}, {MaxConsumers: 3, Consumers: 3}, {Choice: Partitions}, {Choice: NoKey},
			{Choice: Threads, PerThread: true, MaxThreads: 2}, {MaxThreads: 1, Compacted: true}, {To: 8, MaxPartitions: 2, Partitions: 4},
		},
		"Demand.By":                              {{By: "weight"}},
		"Demand.To":                              {{To: 1, Partitions: 2}},
		"Demand.To Demand.Consumers":             {{To: 1, Consumers: 3}},
		"Demand.MaxPartitions Demand.Consumers":  {{MaxPartitions: 1, Consumers: 3}},
		"Demand.MaxPartitions Demand.Partitions": {{MaxPartitions: 1, Partitions: 2}},
		"Demand.MaxConsumers Demand.Consumers":   {{MaxConsumers: 1, Consumers: 2}},
		"Demand.Consumers":                       {{Consumers: -1}},
		"Demand.MaxConsumers":                    {{MaxConsumers: -1}},
		"Demand.Utilisation":                     {{Utilisation: math.NaN()}},
		"Demand.PartitionRate":                   {{PartitionRate: perSecond(9e-5)}},
		"Demand.Assignor":                        {{Assignor: assignor.ByLoad}, {Assignor: "best"}},
		"Demand.DrainSeconds":                    {{OutageSeconds: 1}},
		"Demand.ConsumerClient":                  {{ConsumerClient: "?"}},
		"Demand.Choice":                          {{Choice: "magic"}, {Choice: Threads, ConsumerClient: "kafka-streams"}},
		"Demand.Partitions Demand.Choice":        {{Choice: Today}, {Choice: Consumers}},
		"Demand.To Demand.Choice":                {{Choice: Consumers, Partitions: 4, To: 5}, {Choice: Partitions, Partitions: 1, To: 1}},
		"Demand.Choice Demand.Compacted":         {{Choice: NoKey, Compacted: true}},
		"Demand.PerThread Demand.Choice":         {{Choice: Threads}},
		"Demand.MaxThreads Demand.Choice":        {{Choice: Threads, PerThread: true, MaxThreads: 1}},
	} {
		for _, d := range demands {
			assert.Check(t, checked(d) == want, "%+v: got %q, want %q", d, checked(d), want)
		}
	}
	assert.ErrorContains(t, (&Demand{By: placement.Records, Partitions: 6, To: 3}).check(), "use 6 or more, such as 12")
}

func TestRatesOutOfRange(t *testing.T) {
	for want, d := range map[string]Demand{
		"":                     {By: placement.Bytes, PeakRate: 1e9, RecordBytes: 0.99e7, PartitionRate: perSecond(1)},
		"Demand.ConsumerRate":  {By: placement.Bytes, PeakRate: 1e9, RecordBytes: 1.01e7},
		"Demand.PeakRate":      {PeakRate: 2 * traffic.MaxRate},
		"Demand.GrowthPerYear": {PeakRate: traffic.MaxRate, GrowthPerYear: 1, HorizonYears: 1},
		"Demand.RecordBytes":   {By: placement.Bytes, PeakRate: 1e6, PartitionRate: perSecond(1)},
	} {
		d.ConsumerRate = 1000
		assert.Equal(t, fieldOf(d.checkRates()), want)
	}
}

// The usual formula is max(T/P, T/C), for the rates of the topic, a partition and a consumer.
func TestNeedOfEvenLoad(t *testing.T) {
	for _, c := range []struct {
		d    Demand
		want []float64 // rate, consumer limit, partition limit, partitions, consumers
	}{
		// https://errorhandle.ai/how-to-choose-the-no-of-partitions-for-a-kafka-topic
		{Demand{PeakRate: 20, PartitionRate: perSecond(5), ConsumerRate: 3, Utilisation: 1}, []float64{20, 3, 3, 7, 7}},
		// https://conduktor.io/blog/stop-over-partitioning-kafka
		{Demand{PeakRate: 100, PartitionRate: perSecond(50), ConsumerRate: 25, Utilisation: 1}, []float64{100, 25, 25, 4, 4}},
		{Demand{By: placement.Bytes, PeakRate: 100e6, ConsumerRate: 25e6}, []float64{100e6, 20e6, 8e6, 13, 5}},
		{Demand{By: placement.Bytes, PeakRate: 8e4, ConsumerRate: 1e5, PartitionRate: perSecond(10)}, []float64{8e4, 8e4, 8e3, 10, 1}},
		{Demand{PeakRate: 1000, ConsumerRate: 500, RecordBytes: 1e5}, []float64{1000, 400, 80, 13, 3}},
		{Demand{PeakRate: 1000, ConsumerRate: 500, OutageSeconds: 900, DrainSeconds: 300}, []float64{1000, 125, 125, 8, 8}},
		{Demand{PeakRate: 1000, ConsumerRate: 500, OutageSeconds: 1, DrainSeconds: 300}, []float64{1000, 400, 400, 3, 3}},
		{Demand{PeakRate: 1000, ConsumerRate: 500, GrowthPerYear: 1, HorizonYears: 3}, []float64{8000, 400, 400, 20, 20}},
	} {
		c.d.setDefaults()
		n := c.d.need()
		assert.DeepEqual(t, []float64{n.Rate, n.ConsumerRate, n.PartitionRate, float64(n.Partitions), float64(n.Consumers)},
			c.want, rounding)
		assert.DeepEqual(t, []int{c.d.Replication, c.d.MaxThreads}, []int{3, 32})
	}
	d := Demand{By: placement.Bytes, PeakRate: 1e6, ConsumerRate: 2000, RecordBytes: 500}
	assert.DeepEqual(t, d.processingP99(), math.Log(100)/4, rounding)
	d.ConstantTimes = true
	assert.DeepEqual(t, d.processingP99(), 0.25, rounding)
	assert.DeepEqual(t, []int{ceil(12.000000000001), ceil(12.0001), ceil(math.Inf(1))}, []int{12, 13, min(1<<53, math.MaxInt)})
}

func TestTodaysGroup(t *testing.T) {
	for d, want := range map[*Demand][]int{
		{Threads: 4, PerThread: true, MaxThreads: 8}:                {1, 0, 4, 8},
		{Partitions: 1, Threads: 4, PerThread: true, MaxThreads: 2}: {1, 1, 4, 4},
		{Partitions: 6, Threads: 4, MaxConsumers: 5}:                {5, 5, 1, 1},
		{Partitions: 6, Consumers: 9, PerThread: true}:              {9, 6, 1, 1},
	} {
		assert.DeepEqual(t, []int{d.fewestConsumers(), d.groupToday(), d.threadsToday(), d.mostThreads()}, want)
	}
}
