package sim_test

import (
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This example simulates the lag caused by a 20-second burst on one key, with one consumer per
// partition.
func Example() {
	spec := traffic.Traffic{
		Duration: time.Minute, Rate: 10_000, Arrivals: traffic.Constant{},
		Users: traffic.Population{Count: 100_000, Distribution: traffic.Uniform{}},
		Hot:   []traffic.HotKey{{Key: "user-8831", Rate: 500, From: 20 * time.Second, To: 40 * time.Second}},
	}
	stream, err := spec.Open(42)
	if err != nil {
		panic(err)
	}
	java, err := partition.Lookup("java")
	if err != nil {
		panic(err)
	}
	router, err := partition.NewMapping(java, partition.StickyPerBytes())(stream.Keys(), 12)
	if err != nil {
		panic(err)
	}

	config := sim.Config{
		Layout: partition.LayoutOf(router, 12), Members: 12,
		Service: sim.Service{Rate: 1_000}, Seed: 42, Duration: stream.Duration(),
	}
	lag := collect.NewLag(12, collect.LagStep(config.Duration), config.Duration)
	s, err := sim.New(config, lag)
	if err != nil {
		panic(err)
	}
	slots := make([]int32, traffic.DefaultBatchSize)
	for batch := new(partition.Batch); stream.Next(batch); {
		router.Route(batch, slots[:batch.Len()])
		s.Push(batch, slots[:batch.Len()])
	}
	if err := s.Finish(); err != nil {
		panic(err)
	}
	worst := lag.Max()
	fmt.Printf("partition %d: %d records behind after %v\n", worst.Slot, worst.Value, time.Duration(worst.Time))
	// Output: partition 3: 6592 records behind after 39.9965s
}
