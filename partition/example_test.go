package partition_test

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// Two clients put the same key on different partitions.
func Example() {
	for _, name := range []string{"java", "librdkafka"} {
		client, err := partition.Lookup(name)
		if err != nil {
			panic(err)
		}
		fmt.Println(name, client.Place([]byte("user-1042"), 12))
	}
	// Output:
	// java 4
	// librdkafka 9
}

// Adding partitions moves most keys. Doubling the count moves half of them.
func ExampleChange() {
	java, err := partition.Lookup("java")
	if err != nil {
		panic(err)
	}
	today := partition.Topic{Client: java, Partitions: 12}
	for _, n := range []int{13, 24} {
		change := partition.Change{From: today, To: today.Resized(n)}
		fmt.Printf("%d partitions: %.0f%% of the keys move\n", n, 100*change.Expected())
	}
	// Output:
	// 13 partitions: 92% of the keys move
	// 24 partitions: 50% of the keys move
}

// The string 8831 and the long 8831 are different keys.
func ExampleKeyEncoding() {
	java, err := partition.Lookup("java")
	if err != nil {
		panic(err)
	}
	for _, encoding := range []partition.KeyEncoding{partition.Raw, partition.Int64} {
		key, err := encoding.AppendKey(nil, "8831")
		if err != nil {
			panic(err)
		}
		fmt.Println(encoding, java.ForEncoding(encoding).Place(key, 12))
	}
	// Output:
	// raw 2
	// int64 0
}
