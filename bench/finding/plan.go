package finding

// Findings of a capacity plan.
const (
	// PollTooSlow means that a full poll can take too long with the defaults of the library Subject. Count is the poll
	// size that prevents evictions, and Duration the time between polls. Each is 0 if its default can stay. Value is the
	// mean time of a default poll, and Limit its deadline, in seconds. Other is "share-group" for a share consumer.
	PollTooSlow Code = "poll-too-slow"
	// PlanContradicted means that the plan fails in a simulation of Kafka clients. Count is the number of evictions.
	// Value is the simulated utilisation of the busiest consumer, and Limit the calculated one. Subject, if set, is
	// the consumer property that is too low.
	PlanContradicted Code = "plan-contradicted"

	// GroupTooLarge means that Count of today's Total consumers would have no partition.
	GroupTooLarge Code = "group-too-large"
	// AboveLimit means that the plan has a utilisation of Value, which is below 1 but above the Limit.
	AboveLimit Code = "above-limit"
	// UnknownSize means that a partition receives Value records/s of unknown size. Above Limit bytes each, they
	// exceed the default throughput of a partition.
	UnknownSize Code = "unknown-size"
	// ShortBursts means that bursts shorter than the window of Duration raise the utilisation to Value.
	ShortBursts Code = "short-bursts"
	// SuspectKey means that the hot key Name, with the share Value of the traffic, is empty or is nearly all of the
	// traffic. Subject, if set, is a remedy that needs no key.
	SuspectKey Code = "suspect-key"
	// SyntheticRouting means that the plan routes generated keys.
	SyntheticRouting Code = "synthetic-routing"
	// FewPartitions means that the plan has fewer partitions than the cluster has brokers.
	FewPartitions Code = "few-partitions"
	// PlanMovesKeys means that the share Value of the keys changes partition.
	PlanMovesKeys Code = "plan-moves-keys"

	// NoisyPlan means that Count records leave partition loads with a relative error of Value. Total would be enough.
	NoisyPlan Code = "noisy-plan"
	// ShortTrace means that the trace covers only Duration, which is at most one window.
	ShortTrace Code = "short-trace"
	// WideBuckets means that the traffic has only totals per Duration, which is longer than a window.
	WideBuckets Code = "wide-buckets"
	// NoTimes means that a plan for a trace is applied to traffic without usable times.
	NoTimes Code = "no-times"
	// HiddenBursts means that the traffic lists too few keys per time window to show every burst. Count, if set,
	// is a limit that some window has reached.
	HiddenBursts Code = "hidden-bursts"
	// RoundedTimes means that a replayed trace has timestamps in steps of Duration.
	RoundedTimes Code = "rounded-times"
	// BacktestFailed means that the plan for the first half of a trace has a utilisation of Value in the second.
	BacktestFailed Code = "backtest-failed"
	// HotKeysChange means that keys are hot for only part of a trace, so the next could be larger than any in it.
	// The largest, Name, needs Value times the throughput of one thread. Subject, if set, is a remedy that the
	// permission to reorder would allow.
	HotKeysChange Code = "hot-keys-change"
)
