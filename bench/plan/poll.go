package plan

import (
	"cmp"
	"math"
	"sort"
	"sync"
	"time"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file finds the consumer settings that a plan depends on. A group can have ample capacity and still fail: at one
// second per record, Java's poll of 500 records takes longer than its max.poll.interval.ms of five minutes. And in a
// share group, four polls of 500 records take all 2,000 record locks of a partition, so that any further members have no work.

// Poll holds the consumer settings that a plan depends on. They keep the time to process a full poll within the deadline of the
// client library, which is max.poll.interval.ms in Java. A consumer that misses the deadline is evicted from the group before
// it can commit. Its successor then gets the same records, and the group may never recover.
//
// A field is 0 if the library's default can stay. [clientlib.Polling] has the names of the settings in each library.
type Poll struct {
	// Records is the largest number of records in one poll, as in max.poll.records. It is always set for a share group, where
	// it also leaves enough record locks for every member, and the client must not exceed it.
	Records int64 `json:"records,omitempty"`

	// IntervalMS is the longest time between two polls in milliseconds, as in max.poll.interval.ms.
	IntervalMS int64 `json:"intervalMs,omitempty"`

	// LockMS is how long a member of a share group may hold a record in milliseconds, as in share.record.lock.duration.ms.
	LockMS int64 `json:"lockMs,omitempty"`
}

// polls finds the settings of the consumers.
type polls struct{ model }

// defaults holds the settings of the Java clients. It is read-only.
var defaults = sim.DefaultKafka(sim.Eager)

// polling returns how the consumers of an allocation poll, and the seconds that a poll may take, or 0 without a limit.
func (p polls) polling(a allocation) (polling clientlib.Polling, deadline float64) {
	consumer := p.demand.Consumer()
	switch {
	case a.shared: // The records of a poll go to another consumer when their locks expire.
		share := cmp.Or(consumer.Share, clientlib.Java.Share) // A remedy that is ruled out still gets its figures.
		return share.Poll, time.Duration(defaults.LockDuration).Seconds()
	case !consumer.Known(): // Many libraries copy Java, kafka-python for one, and a smaller poll harms none.
		consumer = clientlib.Java
	}
	return consumer.Poll, consumer.Poll.Deadline.Seconds()
}

// kafka returns the settings with which an allocation is simulated.
func (p polls) kafka(a allocation) *sim.Kafka {
	k := sim.DefaultKafka(sim.Eager)
	if p.demand.Assignor.ServerSide() {
		k = sim.DefaultKafka(sim.ServerSide)
	}
	// The simulation has the settings that the plan prescribes. With the defaults, it would show the evictions that
	// those settings prevent, and contradict the plan.
	polling, _ := p.polling(a)
	poll := p.safePoll(a)
	if poll != nil {
		polling.Records = cmp.Or(poll.Records, polling.Records)
		polling.Deadline = cmp.Or(time.Duration(poll.IntervalMS)*time.Millisecond, polling.Deadline)
		k.LockDuration = cmp.Or(poll.LockMS*int64(time.Millisecond), k.LockDuration)
	} else if polling.Records == 1 {
		// The model sends the next fetch only with the last poll of the previous one, so polls of one record would wait
		// for the network, which these libraries hide by fetching ahead. No record comes near the deadline here.
		polling = clientlib.Polling{}
	}
	k.MaxPollRecords = cmp.Or(polling.Records, k.MaxPollRecords)
	k.MaxPollInterval = int64(cmp.Or(polling.Deadline, clientlib.Java.Poll.MaxDeadline)) // The model needs some deadline.
	return k
}

// pollSizes are round numbers, since the processing time is itself only an estimate.
var pollSizes = []int64{500, 200, 100, 50, 20, 10, 5, 2, 1}

// sharersByPoll has, for each of pollSizes, the most members for which a partition has enough record locks.
var sharersByPoll = sync.OnceValue(func() (most []int) {
	for _, records := range pollSizes {
		n, locks := float64(records), float64(defaults.RecordLocks)
		tooMany := func(members int) bool {
			// The other members go on during the slowest poll, and keep their locks until it ends.
			slowest := distuv.Gamma{Alpha: n, Beta: 1}.Quantile(1 - weights.lockStalls/float64(members))
			return float64(members)*max(weights.lockMargin*n, slowest) > locks
		}
		most = append(most, sort.Search(maxShareGroup, func(fewer int) bool { return tooMany(fewer + 1) }))
	}
	return most
})

// plannedSharers returns the members of a share group that each partition of a new or grown topic is sized for. A partition can
// have more, but their polls are then so small that round trips take a notable part of their time.
func (d *Demand) plannedSharers() int {
	const (
		// Polls of 50 records reached the whole capacity on Kafka 4.4. Each smaller one can fetch a whole batch for a few records.
		fewestRecords = 50
		// A poll lasts at least this many round trips, which then take 5% of the time. A higher value adds partitions.
		roundTrips = 20
	)
	smallest := max(fewestRecords, roundTrips*engine.RoundTrip(defaults)*d.serviceRate())
	most := sharersByPoll()[0]
	for i, records := range pollSizes {
		if float64(records) >= smallest {
			most = sharersByPoll()[i]
		}
	}
	return most
}

// safePoll returns the changes that prevent evictions and idle members, or nil if the defaults do. It assumes full polls,
// because any outage builds the backlog for them. A consumer with threads polls while they work, and needs none.
func (p polls) safePoll(a allocation) *Poll {
	polling, deadline := p.polling(a)
	if !a.shared && (a.hasThreads() || deadline == 0 || p.longestPoll(polling.Records) <= deadline) {
		return nil
	}
	poll := new(Poll)
	for i, records := range pollSizes { // The largest safe size is best, because each poll has its overhead.
		if !a.shared && records >= polling.Records {
			continue
		}
		poll.Records = records
		hasLocks := !a.shared || a.threads <= sharersByPoll()[i]
		if hasLocks && p.longestPoll(records) <= deadline {
			return poll
		}
	}
	if lock := time.Duration(defaults.LockDuration); a.shared && p.longestPoll(1) > lock.Seconds() {
		const longestLock = time.Hour // that a broker allows in group.share.max.record.lock.duration.ms
		locks := min(math.Ceil(p.longestPoll(1)/lock.Seconds()), float64(longestLock/lock))
		poll.LockMS = int64(locks) * lock.Milliseconds()
	}
	// A longer interval is the last resort, because it also delays the detection of a consumer that hangs.
	if interval := polling.Deadline; interval > 0 && p.longestPoll(1) > interval.Seconds() {
		// A whole multiple of the default is a round number too, such as 10 or 15 minutes.
		intervals := math.Ceil(p.longestPoll(1) / interval.Seconds())
		poll.IntervalMS = min(int64(intervals)*interval.Milliseconds(), polling.MaxDeadline.Milliseconds())
	}
	return poll
}

// longestPoll returns the seconds that a poll of so many records exceeds with the probability weights.evictionRisk.
// A sum of exponential processing times has a gamma distribution.
func (p polls) longestPoll(records int64) float64 {
	// The mean would not do: a poll whose mean time just meets the deadline misses it about half the time.
	n, each := p.fullPoll(records)
	return each * distuv.Gamma{Alpha: n, Beta: 1}.Quantile(1-weights.evictionRisk)
}

// fullPoll returns the number of records in the slowest kind of poll, and their mean processing time in seconds.
func (p polls) fullPoll(limit int64) (records, seconds float64) {
	d, keys := p.demand, p.traffic.Table
	if d.By != placement.Bytes {
		return float64(limit), 1 / d.ConsumerRate
	}
	size := d.recordBytes()
	for _, hot := range p.traffic.HotKeys() { // A hot key can fill a poll by itself.
		size = max(size, float64(keys.Bytes(hot.Key))/float64(max(1, keys.Records(hot.Key))))
	}
	// Large records fill a fetch before they fill a poll, so fetch.max.bytes limits their number too.
	return min(float64(limit), math.Ceil(float64(defaults.FetchBytes)/size)), size / d.ConsumerRate
}

// pollFinding reports that a plan depends on its settings. Its details describe the library's default poll, which is
// what happens if nobody applies those settings.
func (p polls) pollFinding(a allocation, poll *Poll) finding.Finding {
	if a.shared {
		return finding.Finding{
			Code: finding.PollTooSlow, Variant: finding.ShareConsumer, Subject: p.demand.ConsumerClient,
			Count: poll.Records, Duration: time.Duration(poll.IntervalMS) * time.Millisecond, Limit: float64(poll.LockMS) / 1000,
		}
	}
	polling, deadline := p.polling(a)
	records, seconds := p.fullPoll(polling.Records)
	return finding.Finding{
		Code: finding.PollTooSlow, Subject: p.demand.ConsumerClient, Value: records * seconds, Limit: deadline,
		Count: poll.Records, Duration: time.Duration(poll.IntervalMS) * time.Millisecond,
	}
}
