package finding

// Findings about a simulation.
const (
	// FallsBehind means that the busiest consumer ends the run with a backlog. Value is its capacity relative to
	// normal.
	FallsBehind Code = "falls-behind"
	// TemporaryOverload means that a consumer is overloaded for a part of the run. Value is its peak utilisation.
	TemporaryOverload Code = "temporary-overload"
	// KeyExceedsThread means that one key needs more than a thread on one partition, for all or a part of the run.
	// Value is the utilisation of that thread.
	KeyExceedsThread Code = "key-exceeds-thread"
	// SmallFetches means that a consumer falls behind because it waits for fetches. Value is its utilisation with that
	// wait.
	SmallFetches Code = "small-fetches"
	// FewLocks means that members of a share group are idle because a partition has too few record locks.
	FewLocks Code = "few-locks"
	// LocksExpire means that the locks of Count records expire during processing. Their redelivery is not simulated.
	LocksExpire Code = "locks-expire"
	// Evictions means that a poll exceeds max.poll.interval.ms in at least one run, and the group recovers.
	Evictions Code = "evictions"
	// NeverRecovers means that in at least one run, every poll ends in an eviction. Latencies are then lower bounds.
	NeverRecovers Code = "never-recovers"
	// RecordsLost means that in at least one run, consumers skip the first records of added partitions.
	RecordsLost Code = "records-lost"
	// LossNotSimulated means that partitions are added at once, but ideal queues cannot show the loss of records.
	LossNotSimulated Code = "loss-not-simulated"
	// ShortRun means that the run can end before the clients see added partitions. Duration is the length that it
	// needs.
	ShortRun Code = "short-run"
	// QuotaRejects means that a quota rejects Count records, whose latency is infinite.
	QuotaRejects Code = "quota-rejects"
	// QuotaHolds means that a quota delays Count records past the end of the run.
	QuotaHolds Code = "quota-holds"
	// NoRecords means that the traffic is so sparse that the run has no records.
	NoRecords Code = "no-records"
	// NoEffect means that the strategy behaves exactly like key hashing.
	NoEffect Code = "no-effect"
	// NoHotKey means that the strategy treats no key as hot.
	NoHotKey Code = "no-hot-key"
	// HotKeysUndetected means that each producer sees too few records of Count hot keys to detect them reliably.
	// Value is the rate that a key needs, in records/s, and Duration the window that would be long enough.
	HotKeysUndetected Code = "hot-keys-undetected"
	// ReordersSharedKeys means that the strategy treats tenants separately, while Count keys belong to several of
	// them. Those keys keep their order only within each tenant.
	ReordersSharedKeys Code = "reorders-shared-keys"
	// QuotaUnused means that no tenant exceeds the quota.
	QuotaUnused Code = "quota-unused"
	// FairQueueUnused means that fair queuing processes all records in arrival order.
	FairQueueUnused Code = "fair-queue-unused"
	// OneConsumer means that one thread reads all partitions, so routing does not affect latency.
	OneConsumer Code = "one-consumer"
	// ShardsTooLarge means that shuffle sharding gives every tenant all partitions.
	ShardsTooLarge Code = "shards-too-large"
	// NothingShared means that a share group has no more consumers than partitions.
	NothingShared Code = "nothing-shared"
	// GroupSizeUnused means that the group is resized, but every partition has its own thread anyway.
	GroupSizeUnused Code = "group-size-unused"
	// OverloadNotSimulated means that a consumer is overloaded in a window that the run leaves out. Value is its
	// utilisation.
	OverloadNotSimulated Code = "overload-not-simulated"
	// UnknownName means that a strategy or an experiment lists the key or tenant Name, which no record has.
	UnknownName Code = "unknown-name"
)
