package bench_test

import (
	"context"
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
	// key-hash: imbalance 3.50, utilisation 146%, split 0%, other keys delayed 17% [warning: falls-behind (value=100% of normal capacity)]
	// salted, 6 chosen salts: imbalance 1.01, utilisation 42%, split 50%, other keys delayed 0% []
	// isolated, 1 key: imbalance 3.00, utilisation 125%, split 0%, other keys delayed 0% [warning: falls-behind (value=100% of normal capacity)]
}

// lastForHot sends one key to the last partition and leaves other keys to the wrapped router.
type lastForHot struct {
	routers.Router
	hot  int32
	last int32
}

func (r lastForHot) Route(b *routers.Batch, slots []int32) {
	r.Router.Route(b, slots)
	for i, key := range b.Key {
		if key == r.hot {
			slots[i] = r.last
		}
	}
}

// LastForHot is a custom strategy with one parameter.
type LastForHot struct {
	Key string
}

func (s LastForHot) Builder(of strategy.StreamInfo) (routers.Builder, error) {
	hot := int32(-1)
	for i := range of.Keys.Len() {
		if string(of.Keys.Key(i)) == s.Key {
			hot = int32(i)
		}
	}
	if hot < 0 {
		return nil, fmt.Errorf("no record has the key %q", s.Key)
	}
	plain := of.ClientBuilder()
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		r, err := plain(keys, partitions)
		return lastForHot{r, hot, int32(partitions - 1)}, err
	}, nil
}

// This example compares a custom router with key hashing on the same traffic.
func Example_customStrategy() {
	results, err := bench.Run(context.Background(), &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: 10 * time.Second,
			Rate:     1000,
			Users:    traffic.Population{Count: 500},
			Hot:      []traffic.HotKey{{Key: "user-7", Rate: 1000}},
		},
		Topic:      partition.Topic{Partitions: 6},
		Group:      bench.Group{Service: sim.Service{Rate: 5000}},
		Strategies: []strategy.Strategy{&strategy.KeyHash{}, LastForHot{Key: "user-7"}},
		Seed:       1,
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, r := range results {
		last := float64(r.Load[5].Records) / float64(r.Records)
		fmt.Printf("%s: imbalance %.1f, the last partition has %.0f%%\n", r.Label, *r.Imbalance, 100*last)
	}
	// Output:
	// key-hash: imbalance 3.5, the last partition has 8%
	// LastForHot: imbalance 3.5, the last partition has 58%
}
