package salting_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A producer lets one hot key take turns on three partitions. It changes only the keys, and keeps its usual partitioner.
func Example() {
	const hotKey = "user-1042"
	java, err := partition.Lookup("java") // franz-go places keys alike
	if err != nil {
		panic(err)
	}
	topic := partition.Topic{Client: java, Partitions: 12}
	salts, err := salting.ChooseSalts(topic, []byte(hotKey), []int{0, 4, 8})
	if err != nil {
		panic(err)
	}

	var codec salting.Codec
	var turn atomic.Uint32 // Several goroutines may produce at once.
	keyToSend := func(key string) []byte {
		if key != hotKey {
			return codec.AppendPlain(nil, []byte(key))
		}
		next := turn.Add(1) % uint32(len(salts))
		return codec.Append(nil, []byte(key), salts[next])
	}

	for _, key := range []string{hotKey, hotKey, hotKey, "user-8831"} {
		sent := keyToSend(key)
		fmt.Printf("%s lands on partition %v\n", sent, java.Place(sent, topic.Partitions))
	}
	// Output:
	// user-1042#37 lands on partition 4
	// user-1042#1 lands on partition 8
	// user-1042#0 lands on partition 0
	// user-8831 lands on partition 3
}

// In a simulation, a router lets a hot key take turns on three partitions, beginning with its own.
func ExampleSalted() {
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

// With a JSON serialiser, the salt goes inside the quotes.
func ExampleChooseSalts() {
	topic := partition.Topic{Encoding: partition.JSON, Partitions: 12}.WithDefaults()
	salts, err := salting.ChooseSalts(topic, []byte(`"bot"`), []int{0, 1, 2})
	if err != nil {
		panic(err)
	}
	for _, salt := range salts {
		text := salting.Codec{}.Append(nil, []byte("bot"), salt)
		serialised, err := json.Marshal(string(text))
		if err != nil {
			panic(err)
		}
		fmt.Println(topic.Client.Place(serialised, topic.Partitions))
	}
	// Output:
	// 0
	// 1
	// 2
}
