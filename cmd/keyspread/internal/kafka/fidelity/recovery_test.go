//go:build kafka

package fidelity

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
)

const (
	recoveryTopic = "switch-recovery"
	// Each partition has its own consumer. Six leave room for the salts, so that the recovery is short.
	recoveryPartitions = 6
	// A consumer handles 40 records per second. At that rate, the delays of a busy machine are small beside the work.
	recoveryWork = 25 * time.Millisecond

	recoveryHotKey = "bot"
	// The hot key alone exceeds a consumer, so only salts help.
	recoveryHotRate = 45
	// Small keys have over a quarter of the hot partition's records, and do not move. So a prediction that counts the
	// whole backlog as overtaken is outside the tolerance.
	recoverySmallRate = 108
	recoveryRate      = recoveryHotRate + recoverySmallRate

	// The group's mean is 64%, so this limit makes the plan spread the hot key widely, which shortens the recovery. The
	// recovery is still over twice the time at risk, so the test can tell the two apart.
	recoveryUtilisation = 0.7
	// The overload leaves about 280 records, so a consumer that loses a second changes no figure by more than 15%.
	overloadSeconds = 12
	// A consumer that keeps up has a few records in transit. Five are under 2% of the backlog.
	normalLag = 5
	// The requirement is that both figures are within a quarter of the prediction.
	recoveryTolerance = 0.25
)

// TestKafkaRecovery overloads a consumer with one key, and switches to the salts of a plan without a pause. It compares
// the overtaken records and the recovery with the plan's figures, for a calculated backlog and for the measured lag.
func TestKafkaRecovery(t *testing.T) {
	t.Parallel()
	keys := overloadKeys()
	advice := adviseSalts(t, keys, nil)
	calculated := advice.Plans[0]
	assert.Equal(t, calculated.Switch.Backlog, metrics.MinuteAtPeak)
	assert.Assert(t, calculated.Switch.PerHour)
	const overload = overloadSeconds * time.Second
	calculatedOvertaken := float64(*calculated.OvertakenRecords) * overload.Minutes()
	calculatedRecovery := *calculated.Switch.RecoverySeconds * overload.Hours()

	partitioner, err := advice.Routing.Partitioner(deploy.Options{Seed: 1})
	assert.NilError(t, err)
	r := newPacedRun(t, keys)
	hashing := r.warmProducer()
	salted := r.warmProducer(kgo.RecordPartitioner(partitioner))

	r.due = time.Now()
	r.sendFor(hashing, overloadSeconds)
	switched := time.Now()
	// The traffic lasts for the longest recovery that is allowed, because a backlog drains faster without traffic.
	r.sendFor(salted, calculatedRecovery*(1+recoveryTolerance))
	stopped := time.Now()
	r.drain(hashing, salted)

	recovered := r.recovered(switched)
	assert.Check(t, recovered.Before(stopped), "the lag is not normal %v after the switch", stopped.Sub(switched))
	recovery := recovered.Sub(switched).Seconds()
	overtaken := float64(countOvertaken(r.since(0), switched))
	lag := r.lagAt(switched)
	t.Logf("the lag at the switch is %v, and the salts are %v", lag, advice.Routing.Table[0].Partitions)

	informed := adviseSalts(t, keys, &plan.Lag{Records: lag})
	assert.DeepEqual(t, informed.Routing.Table, advice.Routing.Table)
	fromLag := informed.Plans[0]
	assert.Equal(t, fromLag.Switch.Backlog, metrics.MeasuredLag)
	assert.Assert(t, !fromLag.Switch.PerHour)

	checkPrediction(t, "overtaken records, calculated", overtaken, calculatedOvertaken)
	checkPrediction(t, "overtaken records, from the lag", overtaken, float64(*fromLag.OvertakenRecords))
	checkPrediction(t, "seconds of recovery, calculated", recovery, calculatedRecovery)
	checkPrediction(t, "seconds of recovery, from the lag", recovery, *fromLag.Switch.RecoverySeconds)
}

func checkPrediction(t *testing.T, figure string, measured, predicted float64) {
	t.Helper()
	difference := measured/predicted - 1
	t.Logf("%s: measured %.1f, predicted %.1f (%+.0f%%)", figure, measured, predicted, 100*difference)
	assert.Check(t, math.Abs(difference) <= recoveryTolerance, "%s: the prediction is too far off", figure)
}

// overloadKeys returns the key of each record of the overload. Every second has the same rates, in a fixed random
// order. No small key occurs twice, so that none is large enough for the plan to salt.
func overloadKeys() (keys []string) {
	random := rand.New(rand.NewPCG(1, 0))
	for second := range overloadSeconds {
		batch := slices.Repeat([]string{recoveryHotKey}, recoveryHotRate)
		for i := range recoverySmallRate {
			batch = append(batch, fmt.Sprint("customer-", second*recoverySmallRate+i))
		}
		random.Shuffle(len(batch), func(i, j int) { batch[i], batch[j] = batch[j], batch[i] })
		keys = append(keys, batch...)
	}
	return keys
}

// adviseSalts returns a salted plan for today's topic and group. The lag may be nil.
func adviseSalts(t *testing.T, keys []string, lag *plan.Lag) *plan.Advice {
	// The planner takes the counts as a sample. Those of many repeats leave no doubt about the rate of a key.
	const repeats = 1000
	counts := map[string]int64{}
	for _, key := range keys {
		counts[key] += repeats
	}
	table := new(keytable.Table)
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		_, err := table.Add([]byte(key), counts[key], 0, 0)
		assert.NilError(t, err)
	}
	demand := plan.Demand{
		PeakRate: recoveryRate, ConsumerRate: 1 / recoveryWork.Seconds(), ConstantTimes: true, Lag: lag,
		Choice: plan.Salted, AllowReorder: true, Utilisation: recoveryUtilisation, To: recoveryPartitions, Seed: 1,
	}
	topic := partition.Topic{Partitions: recoveryPartitions}
	advice, err := plan.Advise(t.Context(), &traffic.Traffic{Keys: table}, topic, demand)
	assert.NilError(t, err)
	best := advice.Plans[0]
	assert.Assert(t, best.Feasible, "%v", best.Obstacle)
	assert.Equal(t, best.Choice, plan.Salted)
	assert.Equal(t, best.Consumers, recoveryPartitions)
	assert.Equal(t, len(advice.Routing.Table), 1, "only the hot key may move")
	assert.Assert(t, best.Switch.RecoverySeconds != nil, "the plan never recovers")
	return advice
}

// A pacedRun sends evenly spaced records with constant processing times. With the Poisson arrivals and exponential
// times of [system.send], chance alone would change so small a backlog by half of the tolerance.
type pacedRun struct {
	*rehearsal
	keys    []string      // the traffic repeats these
	paced   int           // records so far, without those of the warm-up
	due     time.Time     // of the next record
	records []*kgo.Record // by ID; each has its partition once the broker has acknowledged the record
}

// newPacedRun returns when each consumer has one partition. Go clients need no build, so the lab has only the broker.
func newPacedRun(t *testing.T, keys []string) *pacedRun {
	l := &lab{Cluster: servertest.SharedKafka(t)}
	r := &pacedRun{rehearsal: newRehearsal(t, l, recoveryTopic, recoveryPartitions), keys: keys}
	l.CreateTopic(t, r.topic+".dlt", 1, 1)
	r.inGo = true
	r.threads = 1
	r.startConsumers(recoveryPartitions)
	r.await("one partition for each consumer", func() bool {
		groups, err := l.Admin.DescribeGroups(t.Context(), r.topic)
		group := groups[r.topic]
		owners := 0
		for _, member := range group.Members {
			if assigned, ok := member.Assigned.AsConsumer(); ok && len(assigned.Topics) > 0 {
				owners += min(1, len(assigned.Topics[0].Partitions))
			}
		}
		return err == nil && group.State == "Stable" && owners == recoveryPartitions
	})
	return r
}

// warmProducer returns a producer whose records have reached every consumer. Otherwise the time to connect would add to
// the backlog, or be a pause at the switch.
func (r *pacedRun) warmProducer(options ...kgo.Opt) *kgo.Client {
	producer := r.client(options...)
	for _, key := range r.keys[:recoveryRate] { // The small keys of one second cover all partitions.
		if key != recoveryHotKey {
			r.produce(producer, key)
		}
	}
	r.drain(producer)
	return producer
}

func (r *pacedRun) produce(producer *kgo.Client, key string) {
	r.mu.Lock()
	id := len(r.deliveries)
	r.deliveries = append(r.deliveries, delivery{key: key, sent: time.Now()})
	r.mu.Unlock()
	value := fmt.Appendf(nil, "%d %d", id, recoveryWork)
	record := &kgo.Record{Topic: r.topic, Key: []byte(key), Value: value}
	r.records = append(r.records, record)
	producer.Produce(r.t.Context(), record, nil) // If the record fails, drain reports that it was not processed.
}

// sendFor sends the records of so many seconds on a fixed schedule, so that a busy machine does not lower the rate.
func (r *pacedRun) sendFor(producer *kgo.Client, seconds float64) {
	for range int(seconds * recoveryRate) {
		time.Sleep(time.Until(r.due))
		r.produce(producer, r.keys[r.paced%len(r.keys)])
		r.paced++
		r.due = r.due.Add(time.Second / recoveryRate)
	}
}

// drain waits until every record is processed and acknowledged.
func (r *pacedRun) drain(producers ...*kgo.Client) {
	r.await("idle consumers", func() bool {
		_, backlog := r.counts()
		return backlog == 0
	})
	for _, producer := range producers {
		assert.NilError(r.t, producer.Flush(r.t.Context()))
	}
}

// lagAt returns, by partition, the records that were sent but not yet processed at a moment. Committed offsets would
// add up to one commit interval of records that are not waiting.
func (r *pacedRun) lagAt(moment time.Time) map[int]int64 {
	lag := map[int]int64{}
	for id, d := range r.since(0) {
		if d.sent.Before(moment) && d.end.After(moment) {
			lag[int(r.records[id].Partition)]++
		}
	}
	return lag
}

// recovered returns the first moment after the switch at which the hot key's old partition has a normal lag.
func (r *pacedRun) recovered(switched time.Time) time.Time {
	deliveries := r.since(0)
	firstHot := slices.IndexFunc(deliveries, func(d delivery) bool { return d.key == recoveryHotKey })
	overloaded := r.records[firstHot].Partition
	var ends []time.Time // The lag falls only at these moments.
	for id, d := range deliveries {
		if r.records[id].Partition == overloaded && d.end.After(switched) {
			ends = append(ends, d.end)
		}
	}
	slices.SortFunc(ends, time.Time.Compare)
	first := slices.IndexFunc(ends, func(end time.Time) bool { return r.lagAt(end)[int(overloaded)] <= normalLag })
	assert.Assert(r.t, first >= 0, "the overloaded consumer has processed nothing after the switch")
	return ends[first]
}

// countOvertaken counts the records from before the switch that were processed after a newer record of their key. The
// deliveries are in the order in which they were sent.
func countOvertaken(deliveries []delivery, switched time.Time) (overtaken int) {
	earliest := map[string]time.Time{} // by key, the first end among the newer records
	for _, d := range slices.Backward(deliveries) {
		newer, ok := earliest[d.key]
		switch {
		case !ok || d.end.Before(newer):
			earliest[d.key] = d.end
		case d.sent.Before(switched):
			overtaken++
		}
	}
	return overtaken
}
