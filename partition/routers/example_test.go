package routers_test

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// The default partitioner of KafkaJS hashes a key, and lets the records without a key take turns.
func Example() {
	client, err := partition.Lookup("kafkajs")
	if err != nil {
		panic(err)
	}
	var keys keytable.Table
	index, err := keys.Add([]byte("user-1042"), 0, 0, 0)
	if err != nil {
		panic(err)
	}
	user := int32(index)

	build := routers.NewMapping(client, routers.DefaultUnkeyed(client))
	router, err := build(&keys, 12)
	if err != nil {
		panic(err)
	}
	records := routers.Batch{Time: []int64{0, 1, 2, 3}, Key: []int32{user, routers.NullKey, routers.NullKey, user}}
	partitions := make([]int32, records.Len())
	router.Route(&records, partitions)
	fmt.Println(partitions)
	// Output: [4 0 1 4]
}
