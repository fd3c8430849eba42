package assignor_test

import (
	"fmt"

	"github.com/keyspread/keyspread/partition/assignor"
)

// Two consumers read two topics. The range assignor gives the odd partition of both topics to the same consumer.
func Example() {
	topics := []assignor.Topic{{Partitions: 3}, {Partitions: 3}}
	for _, a := range []assignor.Assignor{assignor.Range, assignor.RoundRobin} {
		owners := assignor.NewGroup(1).Rebalance(a, topics, []int32{0, 1})
		fmt.Println(a, owners)
	}
	// Output:
	// range [[0 0 1] [0 0 1]]
	// round-robin [[0 1 0] [1 0 1]]
}
