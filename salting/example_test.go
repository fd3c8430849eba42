package salting_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A hot key takes turns on three partitions, beginning with its own.
func Example() {
	java, err := partition.Lookup("java")
	if err != nil {
		panic(err)
	}
	var keys keytable.Table
	index, err := keys.Add([]byte("user-1042"), 0, 0, 0)
	if err != nil {
		panic(err)
	}
	hot := int32(index)

	salted := salting.Salted{Hot: hotkeys.List(hot), Salts: 3, Choose: salting.ByRoundRobin, Place: salting.Chosen}
	build := salted.Builder(routers.NewMapping(java, routers.DefaultUnkeyed(java)))
	router, err := build(&keys, 12)
	if err != nil {
		panic(err)
	}
	records := routers.Batch{Time: []int64{0, 1, 2, 3}, Key: []int32{hot, hot, hot, hot}}
	partitions := make([]int32, records.Len())
	router.Route(&records, partitions)
	fmt.Println(partitions)
	// Output: [4 8 0 4]
}

// A producer salts a key while that has over a fifth of its records. It needs no router for that, because its usual
// partitioner hashes the salted key.
func ExampleCodec_Append() {
	const salts = 4
	var codec salting.Codec
	detector := hotkeys.Threshold{Share: 0.2, Window: int64(10 * time.Second)}.Detector()
	random := rand.New(rand.NewPCG(1, 2))
	keyToSend := func(key []byte, sinceStart time.Duration) []byte {
		if detector.Hot(uint64(partition.Murmur2(key)), 0, int64(sinceStart)) {
			return codec.Append(nil, key, random.IntN(salts))
		}
		return codec.AppendPlain(nil, key)
	}

	sent := map[string]bool{}
	for i := range time.Duration(1000) {
		sent[string(keyToSend([]byte("user-1042"), i*time.Millisecond))] = true
	}
	fmt.Println(slices.Sorted(maps.Keys(sent)))
	// Output: [user-1042 user-1042#0 user-1042#1 user-1042#2 user-1042#3]
}

// A producer appends a salt to the key, and a consumer removes it.
func ExampleCodec() {
	var codec salting.Codec
	salted := codec.Append(nil, []byte("user-1042"), 2)
	key, salt, _ := codec.Split(salted)
	fmt.Printf("%s is %s with salt %d\n", salted, key, salt)
	// Output: user-1042#2 is user-1042 with salt 2
}
