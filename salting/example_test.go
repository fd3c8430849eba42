package salting_test

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A hot key takes turns on three partitions, beginning with its own.
func Example() {
	java, err := partition.Lookup("java")
	if err != nil {
		panic(err)
	}
	var keys partition.KeyTable
	index, err := keys.Add([]byte("user-1042"), 0, 0, 0)
	if err != nil {
		panic(err)
	}
	hot := int32(index)

	salted := salting.Salted{Hot: hotkeys.List(hot), Salts: 3, Choose: salting.ByRoundRobin, Place: salting.Chosen}
	build := salted.Builder(partition.NewMapping(java, partition.DefaultUnkeyed(java)))
	router, err := build(&keys, 12)
	if err != nil {
		panic(err)
	}
	records := partition.Batch{Time: []int64{0, 1, 2, 3}, Key: []int32{hot, hot, hot, hot}}
	partitions := make([]int32, records.Len())
	router.Route(&records, partitions)
	fmt.Println(partitions)
	// Output: [4 8 0 4]
}

// A producer appends a salt to the key, and a consumer removes it.
func ExampleCodec() {
	var codec salting.Codec
	salted := codec.Append(nil, []byte("user-1042"), 2)
	key, salt, _ := codec.Split(salted)
	fmt.Printf("%s is %s with salt %d\n", salted, key, salt)
	// Output: user-1042#2 is user-1042 with salt 2
}
