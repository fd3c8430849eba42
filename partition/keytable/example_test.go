package keytable_test

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// The keys are hashed once, and then placed among 6 and among 12 partitions.
func Example() {
	var keys keytable.Table
	for _, key := range []string{"user-1042", "user-8831", "user-2207"} {
		const records, bytes, tenant = 1, 0, 0
		if _, err := keys.Add([]byte(key), records, bytes, tenant); err != nil {
			panic(err)
		}
	}
	java, err := partition.Lookup("java")
	if err != nil {
		panic(err)
	}
	digests := keytable.NewDigests(&keys, java)
	placements := make([]partition.Placement, keys.Len())
	for _, n := range []int{6, 12} {
		digests.Place(placements, n)
		fmt.Println(n, placements)
	}
	// Output:
	// 6 [4 3 1]
	// 12 [4 3 7]
}
