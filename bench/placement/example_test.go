package placement_test

import (
	"context"
	"fmt"
	"log"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// One customer sends half of the records. Twice as many partitions move half of the keys, and do not help.
func Example() {
	keys := traffic.NewCounter()
	for i := range 1000 {
		records := int64(1)
		if i == 42 {
			records = 999
		}
		if err := keys.Add(fmt.Appendf(nil, "customer-%d", i), records, 0, ""); err != nil {
			log.Fatal(err)
		}
	}
	orders := &traffic.Traffic{Keys: keys.Table()}
	java, err := partition.Lookup("java")
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	topic := partition.Topic{Client: java, Partitions: 12}

	balance, err := placement.Spread(ctx, orders, topic, placement.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s: %s, imbalance %.1f\n", *balance.Verdict, balance.HotKey.Key.Reveal(), *balance.Imbalance)

	movement, err := placement.Churn(ctx, orders, partition.Change{From: topic, To: topic.Resized(24)})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%.1f of the keys move\n", *movement.KeysMovedShare)
	// Output:
	// hot-key: customer-42, imbalance 6.5
	// 0.5 of the keys move
}
