package deploy_test

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition/deploy"
)

// planFile would normally be read from a file.
const planFile = `{
  "schema": "keyspread/plan/v1",
  "client": "java",
  "partitions": 12,
  "salted": [{"key": "user-8831", "salts": 8, "place": "placed"}],
  "isolated": {"keys": [{"key": "bot-1"}], "partitions": 2}
}`

// This producer splits user-8831 over eight partitions and isolates bot-1 on the last two. Other
// keys are hashed over the first ten.
func Example() {
	plan, err := deploy.Load(strings.NewReader(planFile))
	if err != nil {
		fmt.Println(err)
		return
	}
	partitioner, err := plan.Partitioner(deploy.Options{Seed: 1}) // use a different seed in each producer
	if err != nil {
		fmt.Println(err)
		return
	}

	// In a real producer, pass kgo.RecordPartitioner(partitioner) to kgo.NewClient.
	topic := partitioner.ForTopic("orders")
	used := map[string]map[int]bool{}
	for _, key := range []string{"user-8831", "bot-1", "user-1042"} {
		used[key] = map[int]bool{}
		for range 200 {
			used[key][topic.Partition(kgo.KeyStringRecord(key, "value"), 12)] = true
		}
		fmt.Println(key, "uses", len(used[key]), "of 12 partitions")
	}
	fmt.Println("bot-1 is isolated:", used["bot-1"][10] || used["bot-1"][11])
	// Output:
	// user-8831 uses 8 of 12 partitions
	// bot-1 uses 1 of 12 partitions
	// user-1042 uses 1 of 12 partitions
	// bot-1 is isolated: true
}
