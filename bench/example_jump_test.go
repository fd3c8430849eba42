package bench_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// jump is the consistent hash of Lamping and Veach.
func jump(key []byte, partitions int) (at int) {
	state := uint64(partition.Murmur2(key))
	for next := 0.0; next < float64(partitions); {
		at = int(next)
		state = state*2862933555777941757 + 1
		next = float64(at+1) * (1 << 31) / float64(state>>33+1)
	}
	return at
}

func Example_jumpHash() {
	ctx := context.Background()
	users := &traffic.Traffic{Users: traffic.Population{Count: 100_000}}
	for _, client := range []*partition.Client{nil, partition.FromFunc("jump", jump)} { // nil is Java's murmur2
		topic := partition.Topic{Client: client, Partitions: 12}
		balance, spreadErr := placement.Spread(ctx, users, topic, placement.Options{})
		churn, churnErr := placement.Churn(ctx, users, partition.Change{From: topic, To: topic.Resized(13)})
		if err := errors.Join(spreadErr, churnErr); err != nil {
			panic(err)
		}
		moved := *churn.KeysMovedShare
		fmt.Printf("%s: imbalance %.2f, %.1f%% of the keys move\n", balance.Client, *balance.Imbalance, 100*moved)
	}
	// Output:
	// java: imbalance 1.02, 92.3% of the keys move
	// jump: imbalance 1.02, 7.8% of the keys move
}
