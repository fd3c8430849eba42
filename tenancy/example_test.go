package tenancy_test

import (
	"context"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/tenancy"
)

// A producer limits each tenant to 10 records per second. The records of acme go out a tenth of a second apart, and
// the record of globex does not wait behind them.
func Example() {
	quota := tenancy.NewQuota(10, tenancy.DefaultBurst, 1)
	throttle, err := tenancy.NewThrottle(tenancy.ThrottleConfig{Default: quota})
	if err != nil {
		panic(err)
	}
	for i, tenant := range []string{"acme", "acme", "acme", "globex"} {
		value := fmt.Sprint("order-", i)
		err := throttle.Submit(tenant, len(value), func(err error) {
			if err != nil {
				fmt.Println(value, "was not sent:", err)
				return
			}
			fmt.Println(tenant, "sends", value) // A real producer calls its client here.
		})
		if err != nil {
			fmt.Println(value, "was refused:", err)
		}
	}
	if err := throttle.Close(context.Background()); err != nil { // This waits for the queued records.
		panic(err)
	}
	// Unordered output:
	// acme sends order-0
	// globex sends order-3
	// acme sends order-1
	// acme sends order-2
}

// Shuffle sharding confines each tenant to 3 of 24 partitions, however many keys it has.
func ExampleShuffle() {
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
