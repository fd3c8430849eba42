package bench_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// A bot sends as many records as all other users together. Salting ends the overload, but reorders the bot's
// records. Isolation keeps their order, and lets only the bot wait.
func Example() {
	results, err := bench.Run(context.Background(), &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: time.Minute,
			Rate:     1000,
			Users:    traffic.Population{Count: 10_000},
			Hot:      []traffic.HotKey{{Key: "bot", Rate: 1000}},
		},
		Topic:      partition.Topic{Partitions: 6},
		Group:      bench.Group{Service: sim.Service{Rate: 800}},
		Strategies: []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{Salts: 6, Chosen: true}, &strategy.Isolated{}},
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, r := range results {
		delayed := *r.DelayedKeyShare
		fmt.Printf("%v, other keys delayed %.0f%% %v\n", r, 100*delayed, r.Findings)
	}
	// Output:
	// key-hash: busiest consumer 146%, imbalance 3.50, ordering loss 0%, churn 0%, other keys delayed 17% [warning: falls-behind (value=145.8% utilisation)]
	// salted, 6 chosen salts: busiest consumer 42%, imbalance 1.01, ordering loss 50%, churn 50%, other keys delayed 0% []
	// isolated, 1 key: busiest consumer 125%, imbalance 3.00, ordering loss 0%, churn 8.5%, other keys delayed 0% [warning: falls-behind (value=125% utilisation)]
}

// One of 5,000 users sends 25% of the records. This is the example of the README.
func Example_hotUser() {
	users := traffic.Population{Count: 5000, Top: 0.25, EqualOthers: true}
	strategies := []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{}, &strategy.Isolated{}}
	results, err := bench.Run(context.Background(), &bench.Experiment{
		Traffic:    &traffic.Traffic{Users: users, Rate: 6000, Duration: time.Minute},
		Topic:      partition.Topic{Partitions: 12},
		Group:      bench.Group{Service: sim.Service{Rate: 1000}}, // records/s per consumer
		Strategies: strategies,
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, result := range results {
		fmt.Println(result)
	}
	// Output:
	// key-hash: busiest consumer 187%, imbalance 3.75, ordering loss 0%, churn 0%
	// salted, 8 salts: busiest consumer 76%, imbalance 1.53, ordering loss 25%, churn 25%
	// isolated, 1 key: busiest consumer 150%, imbalance 3.00, ordering loss 0%, churn 6.2%
}

// LastForHot is a strategy that sends the largest key to the last partition. It routes whole batches of records, which is
// faster than a function for strategy.FromFunc, and lets it promise which keys keep their order.
type LastForHot struct{}

func (LastForHot) Builder(stream strategy.StreamInfo) (routers.Builder, error) {
	// A run renames generated keys, so a strategy must ask for the largest key, and not look for "user-0".
	largest := stream.Peaks().Keys
	if len(largest) == 0 {
		return nil, errors.New("no record has a key")
	}
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		client, err := stream.ClientBuilder()(keys, partitions)
		if err != nil {
			return nil, err
		}
		for key := range keys.Len() {
			if bytes.Equal(keys.Key(key), largest[0].Key) {
				return lastForHot{client: client, hot: int32(key), last: int32(partitions - 1)}, nil
			}
		}
		return nil, errors.New("the largest key is not in the table")
	}, nil
}

// lastForHot is the router of LastForHot.
type lastForHot struct {
	client routers.Router
	hot    int32 // the index of the largest key
	last   int32
}

func (r lastForHot) Route(b *routers.Batch, partitions []int32) {
	r.client.Route(b, partitions)
	for i, key := range b.Key {
		if key == r.hot {
			partitions[i] = r.last
		}
	}
}

// Splits guarantees that every key stays on one partition, as far as the client's partitioner does.
func (r lastForHot) Splits(key int) bool { return routers.SplitsKey(r.client, key) }

// This example compares a router for batches with key hashing, on a Zipf workload in which the largest user sends half of the
// records. For a strategy of your own, start with the simpler strategy.FromFunc.
func Example_batchRouter() {
	results, err := bench.Run(context.Background(), &bench.Experiment{
		Traffic:    &traffic.Traffic{Duration: 10 * time.Second, Rate: 2000, Users: traffic.Population{Count: 500, Top: 0.5}},
		Topic:      partition.Topic{Partitions: 6},
		Group:      bench.Group{Service: sim.Service{Rate: 5000}},
		Strategies: []strategy.Strategy{&strategy.KeyHash{}, LastForHot{}},
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, r := range results {
		last := float64(r.Load[5].Records) / float64(r.Records)
		fmt.Printf("%s: imbalance %.1f, the last partition has %.0f%%\n", r.Label, *r.Imbalance, 100*last)
	}
	// Output:
	// key-hash: imbalance 3.4, the last partition has 6%
	// LastForHot: imbalance 3.2, the last partition has 53%
}
