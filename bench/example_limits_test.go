package bench_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
)

// A test can fail if a margin becomes too small.
func ExampleExperiment_Limits() {
	e := &bench.Experiment{Traffic: &traffic.Traffic{
		Users: traffic.Population{Count: 1000, Top: 0.05, EqualOthers: true}, Rate: 100, Duration: time.Minute,
	}}
	e.Topic.Partitions, e.Group.Service.Rate = 4, 50

	limits, err := e.Limits(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, l := range limits {
		if l.Change == metrics.ConsumersLost {
			fmt.Printf("falls behind without %.0f of %d consumers\n", *l.Overload, l.Consumers)
		} else {
			fmt.Printf("%s: passes the target at %.1f times the plan\n", l.Change, l.Margin())
		}
	}
	// Output:
	// rate: passes the target at 1.4 times the plan
	// time: passes the target at 1.4 times the plan
	// key: passes the target at 3.3 times the plan
	// falls behind without 2 of 4 consumers
}
