package deploy_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"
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
	partitioner, err := plan.Partitioner(deploy.Options{Seed: rand.Uint64()})
	if err != nil {
		fmt.Println(err)
		return
	}

	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(12, "orders")) // in-process broker
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cluster.Close()
	client, err := kgo.NewClient(
		kgo.SeedBrokers(cluster.ListenAddrs()...),
		kgo.DefaultProduceTopic("orders"),
		kgo.RecordPartitioner(partitioner),
	)
	if err != nil {
		fmt.Println(err)
		return
	}
	defer client.Close()

	reached := map[string]map[int32]bool{"user-8831": {}, "bot-1": {}, "user-1042": {}}
	for key := range reached {
		for range 200 {
			r, err := client.ProduceSync(context.Background(), kgo.KeyStringRecord(key, "value")).First()
			if err != nil {
				fmt.Println(err)
				return
			}
			reached[key][r.Partition] = true
		}
	}
	for _, key := range []string{"user-8831", "bot-1", "user-1042"} {
		fmt.Println(key, "is on", len(reached[key]), "partitions")
	}
	fmt.Println("bot-1 is on one of the last two:", reached["bot-1"][10] || reached["bot-1"][11])
	// Output:
	// user-8831 is on 8 partitions
	// bot-1 is on 1 partitions
	// user-1042 is on 1 partitions
	// bot-1 is on one of the last two: true
}
