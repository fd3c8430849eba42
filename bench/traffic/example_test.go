package traffic_test

import (
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/routers"
)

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
