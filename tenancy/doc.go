// Package tenancy protects tenants from each other with quotas and dedicated partitions.
//
// A producer gives each tenant a quota, so that one tenant's flood waits in the producer instead of delaying everybody in
// the topic. With franz-go:
//
//	quota := tenancy.NewQuota(500, tenancy.DefaultBurst, 1) // 500 records per second
//	throttle, err := tenancy.NewThrottle(tenancy.ThrottleConfig{Default: quota})
//	…
//	err = throttle.Submit("acme", len(record.Value), func(err error) {
//		if err != nil {
//			done(record, err) // The throttle was closed before the record's turn.
//			return
//		}
//		client.Produce(ctx, record, done)
//	})
//
// If Submit returns an error, such as [ErrOverQuota], the record is not sent, and the caller must report that. Call
// [Throttle.Close] before the client's Flush. Start with these:
//
//   - [NewThrottle] returns the quotas of one producer.
//   - [Throttle.Submit] sends a tenant's record when its quota allows.
//
// To give tenants their own partitions in a producer, use package partition/deploy. Package fairqueue provides fair
// scheduling in the consumer. To compare these remedies for your traffic, use package bench.
//
// # Routers
//
// [Ranges] dedicates partitions or topics to tenants or tiers, and [Shuffle] implements shuffle sharding. Both wrap a
// [routers.Builder] that places records within a tenant's partitions, so they can be combined with salting. An
// [Admission] takes the place of a Throttle in a simulation.
package tenancy
