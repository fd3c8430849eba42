package deploy_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition/deploy"
)

// planFile would normally be read from a file.
const planFile = `{
  "schema": "keyspread/plan/v1",
  "topic": "orders",
  "client": "java",
  "partitions": 12,
  "table": [{"key": "user-8831", "partitions": [0, 5, 7]}, {"key": "bot-1", "partitions": [3]}]
}`

// This producer salts user-8831 over three partitions, and pins bot-1 to one. Other keys are hashed.
func Example() {
	plan, err := deploy.Load(strings.NewReader(planFile))
	if err != nil {
		fmt.Println(err)
		return
	}
	partitioner, err := plan.Partitioner(deploy.Options{})
	if err != nil {
		fmt.Println(err)
		return
	}

	// In a real producer, pass kgo.RecordPartitioner(partitioner) to kgo.NewClient.
	topic := partitioner.ForTopic("orders")
	for _, key := range []string{"user-8831", "bot-1", "user-1042"} {
		used := map[int]bool{}
		for range 10 {
			used[topic.Partition(kgo.KeyStringRecord(key, "value"), 12)] = true
		}
		fmt.Println(key, slices.Sorted(maps.Keys(used)))
	}
	// Output:
	// user-8831 [0 5 7]
	// bot-1 [3]
	// user-1042 [4]
}
