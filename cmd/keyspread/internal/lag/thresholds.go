package lag

import "time"

// What Kafka's clients do by default.
const (
	// CommitInterval is the time between automatic commits in most clients (auto.commit.interval.ms).
	CommitInterval = 5 * time.Second
	// pollRecords is the most records that a Java consumer processes between two chances to commit (max.poll.records).
	pollRecords = 500
	// pollInterval is the longest that one poll can take before its member is evicted (max.poll.interval.ms).
	pollInterval = 5 * time.Minute
	// fetchBytes is the most that a consumer takes from one partition at a time (max.partition.fetch.bytes).
	fetchBytes = 1 << 20
)

// MaxCommitInterval is the longest commit interval that a diagnosis considers possible. A Flink job commits at its
// checkpoints, and a sink that writes files commits when it closes a file. Both are often set to 5 or 10 minutes.
const MaxCommitInterval = 10 * time.Minute

// What counts as a backlog.
const (
	// markerOffsets is the lag that a finished partition can keep for ever. A client that commits the offset after its
	// last record stays before the transaction marker, and before a second one if two producers commit at once.
	markerOffsets = 2
	// minBacklog is the lag, in offsets, that chance gives a member that is 80% busy: its queue is longer in 9% of
	// moments (M/M/1).
	minBacklog = 10
	// maxWaitSeconds limits that on a quiet topic, where ten records can be minutes of work.
	maxWaitSeconds = 30
	// minBacklogSeconds is the traffic that can wait at a commit of an idle member, because producers and fetches batch.
	minBacklogSeconds = 2
	// backlogSteps is the number of commits by which a batch consumer trails: the batch that it is processing, and the
	// one before, if a timer commits.
	backlogSteps = 2
	// maxTrail is the most traffic by which a member can trail and still be said to keep up, unless its rates prove
	// that. A backlog of a minute must never pass, and an arrival rate from few records can be a quarter too high.
	maxTrail = 45 * time.Second
)

// How long to look.
const (
	// minStep is the shortest time between two commits that count separately. Samples are 10 times as frequent.
	minStep = 2 * time.Second
	// minSpan is the shortest time over which a rate is measured.
	minSpan = 2 * minStep
	// assumedInterval lies between two tables without times. It only decides what is too small to judge, and never
	// appears in a figure. People save a second table after a minute or two.
	assumedInterval = 100 * time.Second
	// minPatience is the shortest standstill that is called a fault. Kafka Connect commits only once a minute.
	minPatience = 75 * time.Second
	// minWait is the shortest wait for one record that is a fault, if the consumer reports it. By default that is about ten
	// tries. A shorter time would report a failover of the database, and a longer one would prolong the usual watch.
	minWait = 30 * time.Second
	// patiencePeriods makes the default patience 2 minutes, in which a Java consumer finishes a full poll at 240 ms
	// per record.
	patiencePeriods = 4
	// A partition is suspected after suspectGaps of the longest time that any member has needed for a commit, and is
	// stuck only after stuckGaps. Polls vary, but not by that much.
	suspectGaps, stuckGaps = 2, 3
	// loopDepartures is how often members must leave that have joined during the watch, to show a loop. In a
	// rolling restart, no newcomer leaves, and once can be a failed start or an autoscaler.
	loopDepartures = 2
)

// What counts as a difference.
const (
	// A lag has changed if the change exceeds sureDeviations of what chance gives, which chance does on one side in 2%
	// of watches. It has not if the change is within flatDeviations. In between, the watch goes on.
	sureDeviations, flatDeviations = 2, 0.5
	// causeDeviations is the distance from 90% or 110% of a member's capacity that excludes such a load. A watch asks
	// about every member every second, so one question must be wrong far less often than once in a thousand times.
	causeDeviations = 4
	// maxError is the accepted uncertainty of a capacity, and half of the planner's default reserve.
	maxError = 0.1
	// minRecords makes the mean of exponential processing times exact to 5%.
	minRecords = 400
	// distinct is the factor by which one rate must exceed another to count as higher. Each can be off by maxError.
	distinct = 1.2
	// hotFactor is the multiple of the usual load at which a partition is hot. A few dozen equal keys per partition
	// stay below it by chance.
	hotFactor = 1.5
	// maxReads bounds the partitions whose records are read, however large the group is.
	maxReads = 8
)
