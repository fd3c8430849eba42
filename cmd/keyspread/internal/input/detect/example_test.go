package detect_test

import (
	"fmt"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/detect"
	"github.com/keyspread/keyspread/partition"
)

// The keys and partitions of 200 records reveal the producer's hash and the partition count.
func Example() {
	producer, err := partition.Lookup("librdkafka")
	if err != nil {
		panic(err)
	}
	detector := detect.New(nil, nil, nil)
	for i := range 200 {
		key := fmt.Sprint("user-", i)
		at, _ := producer.Place([]byte(key), 12).Partition()
		if err := detector.Add(key, false, at); err != nil {
			panic(err)
		}
	}
	if found := detector.Verdict(); found.Outcome == detect.OneWriter {
		fmt.Println(found.Writers[0].Clients[0], "with", found.Partitions, "partitions")
	}
	// Output: librdkafka with 12 partitions
}
