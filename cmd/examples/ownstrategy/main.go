// Ownstrategy compares a strategy of one's own with salting and isolation, prints the table, and saves load.png.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/reports"
)

func rotate(p strategy.Producer) func(strategy.Record) int {
	largest, sent := p.LargestKeys(1)[0].Name, 0
	return func(r strategy.Record) int {
		if r.Key != largest {
			return r.ClientPartition
		}
		sent++
		return sent % p.Partitions // The largest key goes to each partition in turn.
	}
}

func main() {
	zipf := traffic.Population{Count: 5000, Top: 0.25} // The largest user sends 25% of the records.
	e := &bench.Experiment{Traffic: &traffic.Traffic{Users: zipf, Rate: 6000, Duration: time.Minute}}
	e.Topic.Partitions, e.Group.Service.Rate = 12, 1000 // Each of 12 consumers processes 1,000 records/s.
	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{}, &strategy.Isolated{}, strategy.FromFunc("rotation", rotate)}
	results, err := bench.Run(context.Background(), e)
	if err == nil {
		err = errors.Join(reports.PrintTable(os.Stdout, results...), reports.SaveChart("load.png", reports.Load, results...))
	}
	if err != nil {
		log.Fatal(err)
	}
}
