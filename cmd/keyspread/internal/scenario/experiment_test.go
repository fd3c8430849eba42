package scenario_test

import (
	"reflect"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/salting"
)

// Package bench tests what an experiment does. A scenario only has to describe the right one.
func TestEveryFieldReachesTheExperiment(t *testing.T) {
	cases := read(t, everything, "workload.peak=2s", "topic.client=jump", "topic.keyEncoding=json").Cases()
	assert.Equal(t, len(cases), 2*5*2) // counts × strategies × migrations
	e := cases[len(cases)-1].Experiment
	assert.DeepEqual(t, []any{e.Topic.Client.Name, e.Topic.Encoding.String(), e.Topic.Partitions, e.PartitionsToday}, []any{"jump", "json", 4, 3})
	assert.DeepEqual(t, []any{e.Seed, e.Warmup, e.Peak, e.Migration}, []any{uint64(3), time.Second, 2 * time.Second, sim.DrainFirst})
	assert.DeepEqual(t, e.Changes, []bench.Change{{At: 5 * time.Second, Partitions: 8}, {At: 6 * time.Second, Consumers: 5}})
	assert.Check(t, e.NoisyTenants[0].Reveal() == "tenant-1")
	assert.DeepEqual(t, e.Group, bench.Group{
		Consumers: 3, ParallelPartitions: true, Assignor: assignor.Range, Service: sim.Service{Rate: 2e6, PerByte: true},
		Speeds: []sim.SpeedChange{{Member: 1, At: 1e9, Factor: 0.5}, {Member: 1, At: 2e9, Factor: 1}},
		Stops:  []sim.Stop{{From: 3e9, Rebalance: true, SessionTimeout: 1e9}},
	})
	assert.DeepEqual(t, e.Traffic, &traffic.Traffic{
		Duration: 10 * time.Second, Rate: 1000, Arrivals: traffic.Bursts{On: 0.5, Period: 2 * time.Second},
		Users:   traffic.Population{Count: 10, Distribution: traffic.Zipf{S: 1}},
		Tenants: traffic.Population{Count: 2, Distribution: traffic.Uniform{}},
		Groups:  traffic.Population{Count: 2, Distribution: traffic.Uniform{}}, Group: "g",
		Key: traffic.BySession, Order: traffic.ByUser, Sessions: traffic.Sessions{Records: 3},
		Hot:       []traffic.HotKey{{Key: "user-1", Rate: 5, From: time.Second}},
		Producers: 2, Sizes: traffic.UniformSizes{Min: 1, Max: 2048}, NullShare: 0.1,
	})

	const paused = "{model: fifo, service: {rate: 5/s, distribution: constant}, changes: [{at: 1s, consumer: 1, stop: true, until: 2s}]}"
	e = read(t, plain, "consumers="+paused, "workload.arrivals={diurnal: {amplitude: 0.8, day: 1m}}").Cases()[0].Experiment
	assert.Check(t, e.Group.IdealQueues && e.Group.Service.Distribution == sim.Constant)
	assert.DeepEqual(t, e.Group.Stops, []sim.Stop{{Member: 1, From: 1e9, To: 2e9}})
	assert.DeepEqual(t, e.Traffic.Arrivals, traffic.Diurnal{Amplitude: 0.8, Day: time.Minute})
	assert.Equal(t, read(t, plain, "consumers.threads=3").Cases()[0].Group.Threads, 3)
}

func TestStrategyParameters(t *testing.T) {
	for _, c := range []struct {
		text, label string
		want        strategy.Strategy
	}{
		{"round-robin", "round-robin", &strategy.RoundRobin{}},
		{"threads: {count: 2, buffer: 50}", "threads(count=2, buffer=50)", &strategy.Threads{Count: 2, Buffer: 50}},
		{"w-choices: {head: known}", "w-choices(head=known)", &strategy.WChoices{Head: "known"}},
		{
			"salted: {above: 40 %, chosen: true}", "salted(above=40%, chosen=true)",
			&strategy.Salted{HotSelection: strategy.HotSelection{Above: &strategy.Threshold{Share: 0.4}}, Chosen: true},
		},
		{
			"isolated: {topic: hot, partitions: 3, topicSalts: 4}", "isolated(partitions=3, topic=hot, topicSalts=4)",
			&strategy.Isolated{Topic: "hot", Partitions: 3, TopicSalts: 4},
		},
		{
			"pinned: {table: [{key: user-0, keyHex: '00', partitions: [4]}]}", "pinned(table=1 listed)",
			&strategy.Pinned{Table: salting.Table{{KeyText: partition.KeyText{Key: new("user-0"), KeyHex: "00"}, Partitions: []int{4}}}},
		},
	} {
		s := read(t, plain, "strategies=["+c.text+"]")
		assert.Equal(t, s.Strategies[0].Label(), c.label)
		assert.Check(t, reflect.DeepEqual(s.Cases()[0].Strategies[0], c.want), c.text)
	}
}
