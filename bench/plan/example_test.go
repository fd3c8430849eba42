package plan_test

import (
	"context"
	"fmt"
	"log"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// One of 1,000 customers sends a third of the records, which is more than a consumer can process.
func Example() {
	keys := new(keytable.Table)
	for i := range 1000 {
		records := int64(1000)
		if i == 7 {
			records = 500_000
		}
		if _, err := keys.Add(fmt.Append(nil, "customer-", i), records, 0, 0); err != nil {
			log.Fatal(err)
		}
	}
	advice, err := plan.Advise(context.Background(), &traffic.Traffic{Keys: keys}, partition.Topic{Partitions: 6},
		plan.Demand{PeakRate: 9000, ConsumerRate: 2500, AllowReorder: true})
	if err != nil {
		log.Fatal(err)
	}
	best := advice.Plans[0]
	fmt.Println(best.Feasible, best.Choice, best.Partitions, best.KeepsOrder)
	fmt.Println(advice.Plans[1].Choice, advice.Plans[1].Obstacle, advice.Oversized.Key.Reveal())
	// Output:
	// true overflow 6 false
	// today key-too-large customer-7
}
