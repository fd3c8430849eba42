package tenancy_test

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/tenancy"
)

// Shuffle sharding confines each tenant to 3 of 24 partitions, however many keys it has.
func Example() {
	java, err := partition.Lookup("java")
	if err != nil {
		panic(err)
	}
	var keys keytable.Table
	var records routers.Batch
	for i := range 100 {
		key, err := keys.Add(fmt.Append(nil, "order-", i), 1, 0, 0)
		if err != nil {
			panic(err)
		}
		records.Time = append(records.Time, int64(i))
		records.Key = append(records.Key, int32(key))
	}

	shuffle := tenancy.Shuffle{Names: []string{"acme", "globex"}, Partitions: 3}
	build := shuffle.Builder(routers.NewMapping(java, routers.DefaultUnkeyed(java)))
	router, err := build(&keys, 24)
	if err != nil {
		panic(err)
	}
	for tenant, name := range shuffle.Names {
		records.Tenant = slices.Repeat([]int32{int32(tenant)}, records.Len())
		partitions := make([]int32, records.Len())
		router.Route(&records, partitions)
		slices.Sort(partitions)
		fmt.Println(name, slices.Compact(partitions))
	}
	// Output:
	// acme [2 12 13]
	// globex [9 10 14]
}
