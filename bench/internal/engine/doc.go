// Package engine simulates consumer groups. It computes when the processing of each record starts and
// completes.
//
// Package bench runs it, and package sim has the parameters that users set. Call [New] with a [Config] and
// an [Observer], push routed batches, then finish:
//
//	s, err := engine.New(config, observer)
//	for stream.Next(&batch) {
//		router.Route(&batch, slots[:batch.Len()])
//		s.Push(&batch, slots[:batch.Len()])
//	}
//	err = s.Finish()
//
// Times are integer nanoseconds. Service times depend on a record's position in the stream (see
// [routers.Draw]), so they are the same for every strategy and batch size.
//
// # Terms
//
//   - A slot is a partition, numbered consecutively across all topics; see [routers.Layout].
//   - A server, as in queueing theory, is a consumer thread that processes one record at a time. The time that it needs for a
//     record is the service time.
//   - A phase is a period of the FIFO model in which the partitions, the members of the group and their assignment do not change.
//     Adding partitions or a rebalance ends one phase, and begins the next.
//   - A lane is the records of one key on one partition. A consumer with several worker threads processes each lane in order, and
//     different lanes in parallel. So one lane can keep at most one thread busy.
//
// # The FIFO model
//
// Without [Config.Kafka], each server is an ideal queue. It is FIFO unless [Config.Fair] is set,
// and speed changes are known in advance. A record's completion time can therefore be computed on
// arrival, without an event queue. Resizes and rebalances take no time, and divide the run into
// phases. A record that cannot start in the current phase is deferred to its partition's next owner.
//
// # The Kafka model
//
// With [Config.Kafka], the simulator follows the Java clients: the producer's linger (kafka.go),
// fetches, polls and commits (member.go), the group protocols (group.go, rebalance.go), worker
// threads (workers.go) and share groups (share.go). It keeps each partition's uncommitted records, so
// its memory follows the backlog. It has one broker, which is never a bottleneck.
//
// Both models exist because they answer different questions. Ideal queues can be checked against the formulas of
// queueing theory, and need little memory. But beside a real broker they were 25 to 60% too optimistic for large
// records, crashes and added partitions, and they cannot show lost or duplicate records.
//
// Comments name the Java classes that the Kafka model imitates. ClassicKafkaConsumer, ConsumerCoordinator and
// RecordAccumulator are in Apache Kafka's clients module, and FetchSession and DelayedFetch are part of the broker.
//
// # Files
//
// The FIFO model is in sim.go, with its phases in phases.go and its fair queues and quotas in queues.go. Both models
// take processing times from service.go, stretch them for slow or paused consumers in speed.go, hold records back
// after a resize in migration.go, and measure load in utilisation.go.
package engine
