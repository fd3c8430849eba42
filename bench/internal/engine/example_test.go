package engine_test

import (
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// slowest is a [engine.Observer] that finds the record with the highest latency.
type slowest struct {
	slot          int32
	sent, latency time.Duration
}

func (s *slowest) Arrive(b *routers.Batch, slots []int32, _, done []int64) {
	for i, sent := range b.Time {
		latency := time.Duration(done[i] - sent)
		if done[i] != engine.Unknown && latency > s.latency {
			*s = slowest{slot: slots[i], sent: time.Duration(sent), latency: latency}
		}
	}
}

func (s *slowest) Resolve(b *routers.Batch, slots []int32, begun, done []int64) {
	s.Arrive(b, slots, begun, done)
}

func (s *slowest) Finish() {}

// This example simulates the delay caused by a 20-second burst on one key, with one consumer per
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
	router, err := routers.NewMapping(java, routers.DefaultUnkeyed(java))(stream.Keys(), 12)
	if err != nil {
		panic(err)
	}

	config := engine.Config{
		Layout: routers.LayoutOf(router, 12), Members: 12,
		Service: sim.Service{Rate: 1_000, Distribution: sim.Constant}, Seed: 42, Duration: stream.Duration(),
	}
	var worst slowest
	s, err := engine.New(config, &worst)
	if err != nil {
		panic(err)
	}
	slots := make([]int32, traffic.DefaultBatchSize)
	for batch := new(routers.Batch); stream.Next(batch); {
		router.Route(batch, slots[:batch.Len()])
		s.Push(batch, slots[:batch.Len()])
	}
	if err := s.Finish(); err != nil {
		panic(err)
	}
	fmt.Printf("partition %d: a record sent at %.0f s takes %.1f s\n",
		worst.slot, worst.sent.Seconds(), worst.latency.Seconds())
	// Output: partition 3: a record sent at 40 s takes 6.6 s
}
