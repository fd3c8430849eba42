package fidelity

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

const (
	// handlerTime is the processing time of an ordinary record in a situation, so a member handles 50 per second.
	handlerTime = 20 * time.Millisecond
	// bigKey is the key that has situation.keyShare of the records. The others are spread over 10,000 keys.
	bigKey = "tenant-42"
	// faulty is the partition with the poison record or the open transaction, and the index of the slow member. With
	// one partition each, the range assignor gives that member the partition with the same number.
	faulty = 2
	// openID is the transactional ID of the open transaction.
	openID = "lag-forgotten-transaction"
	// healthyGroup reads the same topic as the group without members, and comes before that group in the alphabet.
	healthyGroup = "lag-healthy"
)

// The command lag watches a group for defaultPeriod at least, and for longestWatch at most.
const (
	defaultPeriod = 30 * time.Second
	longestWatch  = 240 * time.Second
)

// A situation is a consumer group whose state we know, because we caused it. TestKafkaLag runs it on a broker, and
// TestLag replays a recording of it.
type situation struct {
	name, truth string
	setup
	want expectation
	// long means that the diagnosis needs minutes, which TestKafkaLag does not spend. The situation is only replayed.
	long bool
}

// An expectation is the right answer for a situation.
type expectation struct {
	cause       string  // empty for a group that keeps up
	open        bool    // offsets cannot exclude other causes, so the right answer has this one as a candidate
	lost        int64   // records that were deleted unread, if the watch began before that
	growth      float64 // of the lag, in records per second; 0 is not checked
	key         string  // that the cause names
	partition   bool    // the cause names the partition faulty, and no other
	member      bool    // the cause names the member faulty
	transaction string  // that the cause names
	// capacity means that the members' rate is a capacity, so that a plan can use it. It is not one if they have
	// time to spare, are faulty, or share their time between topics.
	capacity bool
}

// A setup is the traffic and the group of a situation.
type setup struct {
	partitions int           // of each topic; 0 means 6
	rate       float64       // records per second
	secondRate float64       // of a second topic that the group reads
	keyShare   float64       // of bigKey
	keyTime    time.Duration // for a record of bigKey; 0 means handlerTime
	slowTime   time.Duration // for every record, once the database is slow
	abortShare float64       // of the producer's transactions; 0 means a producer without transactions
	backfill   float64       // records per second in one minute, three days ago

	client     client
	members    int
	properties []string      // of the consumers, where they differ from the defaults
	pollTime   time.Duration // for a poll of any size, in place of a time for each record
	slowdown   int           // one member is so many times slower
	incident   incident
}

type client int

const (
	javaConsumer client = iota
	kafkaStreams
	librdkafka
	assignedTask // a Java consumer that assigns itself its partitions, and so joins no group
	scheduledJob // a franz-go consumer that runs for a few seconds of every 20
	shareConsumer
)

// An incident happens to a group that has been running.
type incident int

const (
	noIncident      incident = iota
	transactionOpen          // A producer writes one record in a transaction, and never ends the transaction.
	burst                    // Each partition gets enough records for two full polls.
	databaseDown             // All members pause their partitions.
	membersLeave             // The members leave, while those of healthyGroup go on.
	poisonRecord             // The handler never returns from one record.
	deletion                 // The group has a backlog, and most of it is deleted 10 s into the watch.
	databaseSlow             // Every record takes slowTime.
	memberDies               // One member stops. Being static, it does not leave the group.
)

var readCommitted = []string{"isolation.level=read_committed"}

// deletedRecords is the size of the incident deletion.
const deletedRecords = 19_000

// commitEvery also makes polls short, because a Java consumer commits only between two polls.
func commitEvery(interval time.Duration) []string {
	return []string{fmt.Sprint("auto.commit.interval.ms=", interval.Milliseconds()), "max.poll.records=50"}
}

var situations = []situation{
	{
		name: "streams", truth: "A Kafka Streams application with `count()` has 2 threads on 2 partitions, at 140%.",
		setup: setup{client: kafkaStreams, partitions: 2, members: 2, rate: 140},
		want:  expectation{cause: "too-few-consumers", capacity: true},
	},
	{
		name: "batch", truth: "Six members take 5 s per poll of up to 500 records. They are at 17%.",
		setup: setup{members: 6, rate: 100, pollTime: 5 * time.Second},
	},
	{
		name: "costly-key", truth: "One key has 5% of the records, and each takes ten times as long.",
		setup: setup{members: 6, rate: 150, keyShare: 0.05, keyTime: 10 * handlerTime},
		want:  expectation{cause: "slow-member", key: bigKey},
	},
	{
		name: "backfill", truth: "Three members are at 143%. A backfill of one minute reached 683% three days ago.",
		setup: setup{members: 3, rate: 215, backfill: 1025},
		want:  expectation{cause: "too-few-consumers", capacity: true},
	},
	{
		name: "open-transaction", truth: "An open transaction holds one partition of a `read_committed` group.",
		setup: setup{members: 6, rate: 100, properties: readCommitted, incident: transactionOpen},
		want:  expectation{cause: "open-transaction", partition: true, transaction: openID},
	},
	{
		name: "long-polls", truth: "After a burst, polls take 10 s, and `max.poll.interval.ms` is 8 s.",
		setup: setup{members: 6, rate: 60, properties: []string{"max.poll.interval.ms=8000"}, incident: burst},
		want:  expectation{cause: "rebalance-loop"},
	},
	{
		name: "paused", truth: "All six members pause, because their database is down.",
		setup: setup{members: 6, rate: 60, incident: databaseDown},
		want:  expectation{cause: "group-stopped", open: true},
	},
	{
		name: "no-members", truth: "A group has lost its members. Another group on the topic keeps up.",
		setup: setup{members: 2, rate: 50, incident: membersLeave},
		want:  expectation{cause: "no-members"},
	},
	{
		name: "two-topics", truth: "Three members are at 140%. One of their two topics takes 85% of their time.",
		setup: setup{members: 3, rate: 178.5, secondRate: 31.5},
		want:  expectation{cause: "too-few-consumers"},
	},
	{
		name: "aborted", truth: "Three `read_committed` members are at 144%, and 10% of the transactions abort.",
		setup: setup{members: 3, rate: 240, abortShare: 0.1, properties: readCommitted},
		want:  expectation{cause: "too-few-consumers", capacity: true},
	},
	{
		name: "hot-key", truth: "One key has 40% of the records. Its member is at 150%, and the other five at 30%.",
		setup: setup{members: 6, rate: 150, keyShare: 0.4},
		want:  expectation{cause: "hot-key", key: bigKey, capacity: true},
	},
	{
		name: "too-few", truth: "Two librdkafka consumers are at 150%.",
		setup: setup{client: librdkafka, members: 2, rate: 150},
		want:  expectation{cause: "too-few-consumers", capacity: true},
	},
	{
		name: "slow-member", truth: "One of six members is three times slower. It is at 150%, and the others at 50%.",
		setup: setup{members: 6, rate: 150, slowdown: 3},
		want:  expectation{cause: "slow-member", member: true},
	},
	{
		name: "stuck", truth: "The handler of one of six members never returns from a record.",
		setup: setup{members: 6, rate: 60, incident: poisonRecord},
		want:  expectation{cause: "stuck-partition", partition: true},
	},
	{
		name: "tasks", truth: "Two tasks assign themselves three partitions each, and commit every 60 s, a moment apart. They are at 140%.",
		setup: setup{client: assignedTask, members: 2, rate: 140, properties: commitEvery(time.Minute)},
		want:  expectation{cause: "too-few-consumers", open: true, growth: 40}, long: true,
	},
	{
		name: "rare-commits", truth: "Three members commit every 100 s. They are at 80%.",
		setup: setup{members: 3, rate: 120, properties: commitEvery(100 * time.Second)}, long: true,
	},
	{
		name: "retention", truth: "Two members are at 140%, and 19,000 of their unread records are deleted.",
		setup: setup{members: 2, rate: 140, incident: deletion, properties: []string{
			"auto.offset.reset=earliest", "max.partition.fetch.bytes=4096", "max.poll.records=50",
		}},
		want: expectation{cause: "too-few-consumers", lost: deletedRecords, capacity: true},
	},
	{
		name: "slow-database", truth: "A database slows the handlers of all six members from 20 to 200 ms, and so to 200%.",
		setup: setup{members: 6, rate: 60, incident: databaseSlow, slowTime: 200 * time.Millisecond, properties: []string{"max.poll.records=20"}},
		want:  expectation{cause: "too-few-consumers", capacity: true}, long: true,
	},
	{
		name: "dead-member", truth: "One of six static members is dead, and its session lasts for 10 minutes.",
		setup: setup{members: 6, rate: 60, incident: memberDies, properties: []string{"session.timeout.ms=600000"}},
		want:  expectation{cause: "dead-member", open: true}, long: true,
	},
	{
		name: "cron", truth: "A job runs every 20 s, processes what is waiting, and leaves the group.",
		setup: setup{client: scheduledJob, rate: 50},
		want:  expectation{cause: "schedule", open: true}, long: true,
	},
	{
		name: "share-group", truth: "The member of a share group is at 280%.",
		setup: setup{client: shareConsumer, rate: 140},
		want:  expectation{cause: "too-few-consumers", open: true},
	},
}

// group is also the name of the first topic. The prefix keeps both apart from those of other tests on the broker.
func (s situation) group() string { return "lag-" + s.name }

func (s situation) groups() []string {
	if s.incident == membersLeave {
		return []string{s.group(), healthyGroup}
	}
	return []string{s.group()}
}

func (s situation) topics() []string {
	if s.secondRate > 0 {
		return []string{s.group(), s.group() + "-second"}
	}
	return []string{s.group()}
}

func (s situation) partitionCount() int { return cmp.Or(s.partitions, 6) }

// clientID is the beginning of a Java member's ID.
func clientID(group string, member int) string { return fmt.Sprint(group, "-", member) }

func recordingFile(group string) string {
	return "testdata/recorded/" + strings.TrimPrefix(group, "lag-") + ".json.gz"
}
