package traffic_test

import (
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/routers"
)

// Describe a Zipf workload, and find its three busiest keys by their rates.
func ExampleTraffic() {
	t := &traffic.Traffic{
		Users:    traffic.Population{Count: 100_000, Distribution: traffic.Zipf{S: 1.05}},
		Rate:     5000,
		Duration: time.Minute,
	}
	stream, err := t.Open(42)
	if err != nil {
		log.Fatal(err)
	}
	rates := stream.Rates().Mean()
	for _, key := range traffic.Largest(3, len(rates), func(key int) float64 { return rates[key] }) {
		fmt.Printf("%.0f records/s\n", rates[key])
	}
	// Output:
	// 536 records/s
	// 259 records/s
	// 169 records/s
}

// Turn a count for each key into traffic with a rate of your choice.
func ExampleCounter() {
	counter := traffic.NewCounter()
	for key, records := range map[string]int64{"alice": 900, "bob": 100} {
		if err := counter.Add([]byte(key), records, 0, ""); err != nil {
			log.Fatal(err)
		}
	}
	t := &traffic.Traffic{Keys: counter.Table(), Rate: 5000, Duration: time.Minute}
	stream, err := t.Open(42)
	if err != nil {
		log.Fatal(err)
	}
	for key, rate := range stream.Rates().Mean() {
		fmt.Printf("%s: %.0f records/s\n", stream.Keys().Key(key), rate)
	}
	// Unordered output:
	// alice: 4500 records/s
	// bob: 500 records/s
}

// Record your own keys and times, and replay them twice as fast.
func ExampleFromRecords() {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	t, err := traffic.FromRecords(slices.Values([]traffic.Record{
		{Key: []byte("alice"), Time: start},
		{Key: []byte("bob"), Time: start.Add(time.Second)},
		{Key: []byte("alice"), Time: start.Add(3 * time.Second)},
	}))
	if err != nil {
		log.Fatal(err)
	}
	t.Speed = 2
	stream, err := t.Open(1)
	if err != nil {
		log.Fatal(err)
	}
	var batch routers.Batch
	for stream.Next(&batch) {
		for i, key := range batch.Key {
			fmt.Printf("%v %s\n", time.Duration(batch.Time[i]), stream.Keys().Key(int(key)))
		}
	}
	// Output:
	// 0s alice
	// 500ms bob
	// 1.5s alice
}
