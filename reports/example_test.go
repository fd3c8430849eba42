package reports_test

import (
	"context"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// This example compares three strategies for a topic in which one key sends half of the records. It prints the table, and
// saves the chart of the load.
func Example() {
	results, err := bench.Run(context.Background(), &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: 10 * time.Second,
			Rate:     1000,
			Users:    traffic.Population{Count: 1000},
			Hot:      []traffic.HotKey{{Key: "bot", Rate: 1000}},
		},
		Topic:      partition.Topic{Partitions: 6},
		Group:      bench.Group{Service: sim.Service{Rate: 800}},
		Strategies: []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{Chosen: true}, &strategy.Isolated{}},
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := reports.PrintTable(os.Stdout, results...); err != nil {
		log.Fatal(err)
	}
	if err := reports.SaveChart(filepath.Join(os.TempDir(), "load.png"), reports.Load, results...); err != nil {
		log.Fatal(err)
	}
	// Output:
	// With key hashing, the busiest consumer is overloaded: it gets 146% of what it can process.
	// Key bot alone needs 125% of a consumer, so more partitions cannot fix that.
	// The 80% target is met with salting onto quiet partitions. Some keys then lose their order.
	//
	// 6 partitions, 6 consumers                        Busiest                Keys  Ordering
	// Strategy                                        consumer  Imbalance  delayed      loss  Churn
	// Key hashing (today)                               ✗ 146%      3.50×      17%      none      -
	// Salt the largest key onto quiet partitions        ✓  44%      1.05×     none       50%    50%
	// Isolate the largest key on its own partition ‡    ✗ 125%      3.00×     none      none   8.5%
	//
	// Depending on where your real keys hash, expect the busiest consumer at 144% to 148% with key
	//   hashing.
	//
	// Warning: During a rollout, the records of a key that moves can be processed out of order.
	//
	// Busiest consumer  its load against its capacity: ✓ within the 80% target, ! above it, ✗ overloaded
	// Imbalance         the busiest partition's load, divided by the mean
	// Keys delayed      the share of the ordinary keys that queue behind an overload
	// Ordering loss     the share of the records whose key is no longer guaranteed to stay in order
	// Churn             the share of the records whose key goes to another partition than today
	// quiet partitions  the least loaded ones; other salts land wherever they hash
	// ‡                 needs keyspread's own partitioner in the producers
}
