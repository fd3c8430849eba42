package bench_test

import (
	"context"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
)

// lastForHot sends one key to the last partition and leaves other keys to the wrapped router.
type lastForHot struct {
	partition.Router
	hot  int32
	last int32
}

func (r lastForHot) Route(b *partition.Batch, slots []int32) {
	r.Router.Route(b, slots)
	for i, key := range b.Key {
		if key == r.hot {
			slots[i] = r.last
		}
	}
}

// LastForHot is a custom strategy with one parameter.
type LastForHot struct {
	Key string `json:"key"`
}

func (s LastForHot) Builder(of strategy.StreamInfo) (partition.Builder, error) {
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
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		r, err := plain(keys, partitions)
		return lastForHot{r, hot, int32(partitions - 1)}, err
	}, nil
}

// This example compares a custom router with key hashing on the same traffic.
func Example_customStrategy() {
	const text = `
name: last
workload: {duration: 10s, rate: 1000/s, users: {count: 500}, hot: [{key: user-7, rate: 1000/s}]}
topic: {partitions: [6]}
consumers: {service: {rate: 5000/s}}
`
	sc, err := scenario.Read(strings.NewReader(text), "last.yaml", scenario.Options{})
	if err != nil {
		fmt.Println(err)
		return
	}
	if err := sc.AddStrategy("last-for-hot", LastForHot{Key: "user-7"}); err != nil {
		fmt.Println(err)
		return
	}
	results, err := bench.Run(context.Background(), sc, bench.RunOptions{})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, r := range results {
		fmt.Printf("%s: imbalance %.1f, the last partition has %.0f%%\n",
			r.Label, *r.Imbalance, 100*float64(r.Load[5].Records)/float64(r.Records))
	}
	// Output:
	// key-hash: imbalance 3.5, the last partition has 9%
	// last-for-hot(key=user-7): imbalance 3.5, the last partition has 59%
}
