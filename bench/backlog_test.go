package bench

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// withOutage stops so many consumers for the first seconds of the run.
func withOutage(e *Experiment, consumers int, outage time.Duration) *Experiment {
	e.Group.Consumers = consumers
	for member := range consumers {
		e.Group.Stops = append(e.Group.Stops, sim.Stop{Member: member, To: int64(outage)})
	}
	return e
}

func TestThroughputIsWhatTheGroupProcesses(t *testing.T) {
	// The one consumer takes 0.1 s for a record, so it finishes at most 100 in the 10 s of the run.
	for records, want := range map[int]float64{30: 3, 300: 10} {
		r := result(t, scripted(t, 1, burst{key: "a0", records: records}))
		assert.DeepEqual(t, r.Throughput, want, rounding)
	}
}

// sharedByTen returns a share group whose ten members can process 2,000 records/s, and receive 1,500.
func sharedByTen(poll int64) *Experiment {
	e := &Experiment{
		Traffic:    &traffic.Traffic{Users: traffic.Population{Count: 1000}, Rate: 1500, Duration: time.Minute},
		Topic:      partition.Topic{Partitions: 1},
		Group:      Group{Service: sim.Service{Rate: 200}},
		Strategies: []strategy.Strategy{&strategy.ShareGroup{Consumers: 10}},
		Kafka:      sim.DefaultKafka(sim.Eager),
	}
	e.Kafka.MaxPollRecords = poll
	return e
}

// With a backlog, 2,000 locks are enough for four polls of 500 records, and four members process 800 records/s.
func TestShareGroupNeedsLocksForItsBacklog(t *testing.T) {
	calm := result(t, sharedByTen(500))
	f, _ := finding.Find(calm.Findings, finding.FewLocks)
	assert.Check(t, calm.Utilisation < 0.8 && calm.KeepsUp() && !calm.ClearsBacklog(), calm)
	assert.Check(t, scalar.EqualWithinRel(f.Limit, 800, 0.01) && scalar.EqualWithinRel(f.Value, 1500, 0.02), f)

	behind := result(t, withOutage(sharedByTen(500), 10, 3*time.Second))
	assert.Check(t, behind.Utilisation < 0.85 && behind.BacklogGrows && !behind.KeepsUp(), behind)
	assert.Check(t, scalar.EqualWithinRel(behind.Throughput, 800, 0.1), behind.Throughput)

	burst := sharedByTen(500)
	burst.Traffic.Hot = []traffic.HotKey{{Key: "import", Rate: 4000, From: time.Second, To: 2 * time.Second}}
	behind = result(t, burst)
	assert.Check(t, behind.MeanUtilisation < 0.85 && behind.BacklogGrows && finding.Has(behind.Findings, finding.FewLocks), behind)

	recovered := result(t, withOutage(sharedByTen(100), 10, 3*time.Second))
	assert.Check(t, recovered.ClearsBacklog() && scalar.EqualWithinRel(recovered.Throughput, 1500, 0.02), recovered.Throughput)
}

// The broker holds each fetch for half a second, because one partition can never give it fetch.min.bytes.
func TestGrowingBacklogIsReportedWhateverItsCause(t *testing.T) {
	e := &Experiment{
		Traffic: &traffic.Traffic{Users: traffic.Population{Count: 1000}, Rate: 1000, Duration: 30 * time.Second},
		Topic:   partition.Topic{Partitions: 1},
		Group:   Group{Service: sim.Service{Rate: 2000}},
		Kafka:   sim.DefaultKafka(sim.Eager),
	}
	assert.Check(t, result(t, e).ClearsBacklog())

	e.Kafka.PartitionFetchBytes, e.Kafka.FetchMinBytes = 20_000, 50_000
	r := result(t, e)
	f, _ := finding.Find(r.Findings, finding.FallsBehind)
	assert.Check(t, r.Utilisation < 0.8 && r.Throughput < 500 && !r.KeepsUp() && f.Variant == finding.BelowCapacity, r.Findings)
}
