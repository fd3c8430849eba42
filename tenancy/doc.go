// Package tenancy isolates tenants from each other with dedicated partitions and quotas.
//
// [Ranges] dedicates partitions or topics to tenants or tiers. [Shuffle] implements shuffle
// sharding. Both wrap a [routers.Builder] that places records within a tenant's partitions, so
// they can be combined with salting:
//
//	build := tenancy.Shuffle{Names: tenants, Partitions: 3}.Builder(routers.NewMapping(java, unkeyed))
//	router, err := build(keys, 24)
//
// A [Throttle] limits each tenant's rate in a producer, and an [Admission] does so in a simulation.
// Package fairqueue provides fair scheduling in the consumer.
package tenancy
