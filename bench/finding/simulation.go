package finding

// Findings about a simulation.
const (
	// FallsBehind means that the busiest consumer ends the run with a backlog. Value is its utilisation, as in the result. If
	// that consumer was slowed down or stopped, Limit is its mean capacity as a share of the normal one. The Variant may be
	// [BelowCapacity].
	FallsBehind Code = "falls-behind"
	// TemporaryOverload means that a consumer is overloaded for a part of the run. Value is its peak utilisation. In a
	// plan, Duration is the time window that is too long to show the overload. The Variant may be [RouterStart].
	TemporaryOverload Code = "temporary-overload"
	// UnluckyAssignment means that the typical assignment overloads no consumer, but too many of the others that the group can
	// end up with do. Value is their share, and Limit the highest utilisation under any of them. The Variant may be [WorstOfSeveral].
	UnluckyAssignment Code = "unlucky-assignment"
	// KeyExceedsThread means that one key needs more than a thread on one partition, for all or a part of the run.
	// Value is the utilisation of that thread.
	KeyExceedsThread Code = "key-exceeds-thread"
	// SmallFetches means that a consumer falls behind because it waits for fetches. Value is its utilisation with that
	// wait.
	SmallFetches Code = "small-fetches"
	// FewLocks means that members of a share group are idle because a partition has too few record locks. The Variant may be
	// [NeverRecovers].
	FewLocks Code = "few-locks"
	// LocksExpire means that the locks of Count records expire during processing. Their redelivery is not simulated.
	LocksExpire Code = "locks-expire"
	// Evictions means that a poll exceeds max.poll.interval.ms in at least one run. The Variant may be [Livelock].
	Evictions Code = "evictions"
	// RecordsLost means that in at least one run, consumers skip the first records of added partitions.
	RecordsLost Code = "records-lost"
	// LossNotSimulated means that partitions are added at once, but the run cannot show the loss of records. Duration
	// is the length that the run needs until the clients see the partitions. It is 0 for ideal queues, which never lose
	// a record.
	LossNotSimulated Code = "loss-not-simulated"
	// OverQuota means that a quota rejects Count records, or delays them past the end of the run, so that their latency
	// is unknown. The Variant is [Rejected] or [Delayed].
	OverQuota Code = "over-quota"
	// NoEffect means that the strategy, a part of it or the size of the group changes nothing in the run. The Variant,
	// such as [OfStrategy], says which.
	NoEffect Code = "no-effect"
	// HotKeysUndetected means that each producer sees too few records of Count hot keys to detect them reliably.
	// Value is the rate that a key needs, in records/s, and Duration the window that would be long enough.
	HotKeysUndetected Code = "hot-keys-undetected"
	// ReordersSharedKeys means that the strategy treats tenants separately, while Count keys belong to several of
	// them. Those keys keep their order only within each tenant.
	ReordersSharedKeys Code = "reorders-shared-keys"
	// UnknownName means that a strategy or an experiment lists the key or tenant Name, which no record has.
	UnknownName Code = "unknown-name"
)

// Livelock is the variant of [Evictions] in which every poll of a run takes too long. Latencies are then lower bounds.
const Livelock Variant = "livelock"

// BelowCapacity is the variant of [FallsBehind] in which the backlog keeps growing although the utilisation is at most 100%.
const BelowCapacity Variant = "below-capacity"

// NeverRecovers is the variant of [FewLocks] in which any backlog keeps growing. The busiest partition receives Value
// records/s. With a backlog, its members process only Limit records/s.
const NeverRecovers Variant = "never-recovers"

// RouterStart is the variant of [TemporaryOverload] in which a consumer, or the thread of one key, is overloaded only while a
// router learns the traffic. Duration is the time from the start of the run until that overload has ended.
const RouterStart Variant = "router-start"

// WorstOfSeveral is the variant of [UnluckyAssignment] that stands for several results, with the highest of each figure.
const WorstOfSeveral Variant = "worst-of-several"

// The variants of [OverQuota].
const (
	Rejected Variant = "rejected" // the quota rejects the records
	Delayed  Variant = "delayed"  // the quota delays the records past the end of the run
)

// The variants of [NoEffect] say what has no effect.
const (
	OfStrategy       Variant = "strategy"         // the whole strategy behaves exactly like key hashing
	OfHotKeyHandling Variant = "hot-key handling" // no key is hot
	OfQuota          Variant = "quota"            // no tenant exceeds its quota
	OfFairQueue      Variant = "fair queue"       // the queue changes the order of no record
	OfShareGroup     Variant = "share group"      // the group has no more members than partitions
	OfRouting        Variant = "routing"          // one thread reads all partitions
	OfGroupSize      Variant = "group size"       // every partition has its own thread
)
