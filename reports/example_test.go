package reports_test

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// This example compares three strategies for a topic in which one key sends half of the records.
func ExampleCompare() {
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
	if err := document.Encode(os.Stdout, document.Text, reports.Compare(results...)); err != nil {
		log.Fatal(err)
	}
	// Output:
}
