package engine_test

import (
	"reflect"
	"runtime"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/tenancy"
)

// The comparison with real clients is in package cmd/keyspread/internal/kafka/fidelity.

const milli = int64(1e6)

// instant has Java's defaults, except that records reach the consumers within nanoseconds.
func instant() *sim.Kafka {
	return &sim.Kafka{
		Delay: 1, BatchBytes: 16384, ProducerMetadataAge: 300_000 * milli, ConsumerMetadataAge: 300_000 * milli,
		MaxPollRecords: 500, MaxPollInterval: 300_000 * milli, PartitionFetchBytes: 1 << 20, FetchBytes: 50 << 20,
		FetchMinBytes: 1, FetchWait: 500 * milli, CommitInterval: 5000 * milli, Heartbeat: 3000 * milli,
		ResetLatest: true, RecordLocks: 2000, LockDuration: 30_000 * milli,
	}
}

// kafkaConfig returns a group whose members need 10 ms per record.
func kafkaConfig(partitions, members int) engine.Config {
	return engine.Config{
		Layout: routers.Layout{{Partitions: partitions}}, Members: members, Kafka: instant(),
		Service: sim.Service{Rate: 100, Distribution: sim.Constant}, Duration: 100_000 * milli,
	}
}

type sent struct {
	ms        int64
	slot, key int32
}

// every returns a record for each step ms in [from, to).
func every(step, from, to int64, slot int32) (records []sent) {
	for ms := from; ms < to; ms += step {
		records = append(records, sent{ms: ms, slot: slot})
	}
	return records
}

// runKafka returns each record's completion time in ms, or engine.Lost.
func runKafka(t *testing.T, c engine.Config, records []sent) (done []int64, stats engine.KafkaStats) {
	t.Helper()
	got := &recorder{}
	s, err := engine.New(c, got)
	assert.NilError(t, err)
	for _, r := range records {
		s.Push(&routers.Batch{Time: []int64{r.ms * milli}, Key: []int32{r.key}}, []int32{r.slot})
	}
	assert.NilError(t, s.Finish())
	for i, ns := range got.done {
		if done = append(done, (ns+milli/2)/milli); got.begun[i] == engine.Lost {
			done[i] = engine.Lost
		}
	}
	return done, *s.KafkaStats()
}

func TestPolls(t *testing.T) {
	for _, row := range []struct {
		name    string
		change  func(*sim.Kafka)
		records []sent
		want    []int64
	}{
		{
			"the producer lingers from the first record", func(k *sim.Kafka) { k.Linger = 50 * milli },
			[]sent{{0, 0, 0}, {40, 0, 0}, {60, 0, 0}}, []int64{60, 70, 120},
		},
		{
			"a full batch ends the linger", func(k *sim.Kafka) { k.Linger, k.BatchBytes = 500*milli, 300 },
			[]sent{{0, 0, 0}, {30, 0, 0}, {40, 0, 0}, {100, 0, 0}}, []int64{50, 60, 70, 610},
		},
		{
			"a full partition satisfies fetch.min.bytes",
			func(k *sim.Kafka) { k.FetchMinBytes, k.PartitionFetchBytes = 300, 300 },
			[]sent{{0, 0, 0}, {100, 0, 0}}, []int64{110, 610},
		},
		{
			// The record at 2 answers the fetch that the first poll sent. The next fetch has the other three. It
			// returns partition 0 first, because partition 1 had records more recently.
			"a poll returns one partition after the other", func(*sim.Kafka) {},
			[]sent{{0, 0, 0}, {2, 1, 0}, {3, 1, 0}, {4, 0, 0}, {5, 1, 0}}, []int64{10, 20, 40, 30, 50},
		},
		{
			"the fetch size lets partitions take turns", func(k *sim.Kafka) { k.PartitionFetchBytes = 200 },
			[]sent{{0, 0, 0}, {2, 1, 0}, {3, 0, 0}, {4, 0, 0}, {5, 0, 0}, {6, 1, 0}}, []int64{10, 20, 30, 50, 60, 40},
		},
		{
			"the broker waits for fetch.min.bytes", func(k *sim.Kafka) { k.FetchMinBytes = 300 },
			[]sent{{0, 0, 0}, {100, 0, 0}, {200, 0, 0}}, []int64{110, 120, 610},
		},
		{
			"different keys run in parallel", func(k *sim.Kafka) { k.Concurrency, k.Buffer = 2, 100 },
			[]sent{{0, 0, 7}, {1, 0, 7}, {2, 0, 8}, {3, 0, 9}}, []int64{10, 20, 12, 22},
		},
		{
			"a hot key fills the buffer", func(k *sim.Kafka) { k.Concurrency, k.Buffer = 2, 2 },
			[]sent{{0, 0, 7}, {1, 0, 7}, {2, 0, 8}}, []int64{10, 20, 20},
		},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := kafkaConfig(2, 1)
			row.change(c.Kafka)
			done, _ := runKafka(t, c, row.records)
			assert.DeepEqual(t, done, row.want)
		})
	}
}

func TestShareGroup(t *testing.T) {
	records := []sent{{0, 0, 0}, {1, 0, 0}, {2, 0, 0}, {3, 0, 0}, {12, 0, 0}}
	c := kafkaConfig(1, 2)
	c.Kafka.Share = true
	done, _ := runKafka(t, c, records)
	assert.DeepEqual(t, done, []int64{10, 11, 20, 30, 22})

	c.Kafka.RecordLocks, c.Kafka.LockDuration = 1, 5*milli
	done, stats := runKafka(t, c, records)
	assert.DeepEqual(t, done, []int64{10, 20, 30, 40, 50})
	assert.Equal(t, stats.ExpiredLocks, int64(5))
}

// With Timing 0, members commit at 2.5 s, 7.5 s, … and send heartbeats at 1.5 s, 4.5 s, ….
func TestCrash(t *testing.T) {
	c := kafkaConfig(2, 2)
	records := every(100, 50, 20_000, 1)
	_, stats := runKafka(t, c, records)
	assert.Equal(t, stats, engine.KafkaStats{CommittedLagMax: 50})

	// The session expires at 7.5 s + 45 s. The other member has a heartbeat at the same time.
	c.Stops = []sim.Stop{{Member: 1, From: 10_000 * milli, Rebalance: true, SessionTimeout: 45_000 * milli}}
	done, stats := runKafka(t, c, records)
	assert.Equal(t, stats, engine.KafkaStats{CommittedLagMax: 200 - 75, Duplicates: 25})
	assert.Equal(t, done[100], int64(52_500+20+26*10))

	// After a quick restart, the healthy member also waits for the old session.
	restart := c
	restart.Stops = []sim.Stop{c.Stops[0]}
	restart.Stops[0].To, restart.Stops[0].Restart = 12_000*milli, true
	done, _ = runKafka(t, restart, []sent{{ms: 11_000}, {ms: 15_000}})
	assert.Assert(t, done[0] == 11_010 && done[1] > 52_500 && done[1] < 52_600, "%v", done)

	c.Stops[0].SessionTimeout = 0 // a clean shutdown
	done, stats = runKafka(t, c, records)
	assert.Equal(t, stats.Duplicates, int64(0))
	assert.Equal(t, done[100], int64(10_500+20+10))
}

func TestLossOnNewPartitions(t *testing.T) {
	c := kafkaConfig(1, 1)
	c.Resizes = []sim.Resize{{At: 1000 * milli, Layout: routers.Layout{{Partitions: 2}}}}
	c.Kafka.ConsumerMetadataAge, c.Kafka.Timing = 10_000*milli, 1
	records := every(100, 1050, 20_000, 1)
	done, stats := runKafka(t, c, records)
	assert.Equal(t, stats.Lost, int64(100))
	assert.DeepEqual(t, done[99:101], []int64{engine.Lost, 11_060})

	c.Kafka.Protocol = sim.ServerSide // The worst case is one heartbeat of 3 s.
	_, stats = runKafka(t, c, records)
	assert.Equal(t, stats.Lost, int64(30))

	c.Kafka.Protocol, c.Kafka.ResetLatest = sim.Eager, false
	done, stats = runKafka(t, c, records)
	assert.Equal(t, stats.Lost, int64(0))
	assert.Equal(t, done[0], int64(11_030))
}

// Member 0 has a backlog, so each of its polls takes 5 s. At 1 s, member 1 joins and gets partition 1.
func TestRebalanceWaitsForPolls(t *testing.T) {
	for protocol, want := range map[sim.Protocol]int64{
		sim.Eager: 5000,
		// The first round takes polls for the commit, JoinGroup, SyncGroup and the assignment. The last of
		// these also commits for the second round, whose JoinGroup follows one poll later.
		sim.Cooperative: 25_000,
		sim.ServerSide:  5000, // plus up to one heartbeat of the joining member
	} {
		c := kafkaConfig(2, 2)
		c.Kafka.Protocol, c.Kafka.Linger, c.Kafka.BatchBytes = protocol, milli, 1e6
		if protocol == sim.ServerSide {
			c.Kafka.Heartbeat = 20 * milli
		}
		c.Stops = []sim.Stop{{Member: 1, To: 1000 * milli, Rebalance: true}}
		// Member 1 must be the leader, or the assignment waits for one more poll.
		for c.Kafka.Timing = 0; ; c.Kafka.Timing++ {
			done, _ := runKafka(t, c, append(slices.Repeat([]sent{{}}, 5000), sent{ms: 500, slot: 1}))
			if got := done[5000]; got >= want && got <= want+50 {
				break
			} else if got < want || c.Kafka.Timing == 10 {
				t.Fatalf("protocol %d: the partition moved at %d ms, want %d", protocol, got, want)
			}
		}
	}
}

func TestEviction(t *testing.T) {
	c := kafkaConfig(1, 1)
	c.Kafka.MaxPollInterval, c.Kafka.Linger, c.Kafka.BatchBytes = 4000*milli, milli, 1e6
	records := slices.Repeat([]sent{{}}, 1000)
	_, stats := runKafka(t, c, records)
	assert.Assert(t, stats.Livelock && stats.Duplicates == 500*(stats.Evictions-1), "%+v", stats)
	assert.Equal(t, stats.CommittedLagMax, int64(1000))

	c.Kafka.MaxPollRecords = 300
	done, stats := runKafka(t, c, records)
	assert.Equal(t, stats, engine.KafkaStats{CommittedLagMax: 1000})
	assert.Equal(t, done[999], int64(10_001))
}

// drawKafkaScenario stretches a random scenario to 40 s and adds random client settings.
func drawKafkaScenario(t *rapid.T) *scenario {
	const factor = 10 * milli
	s := drawScenario(t)
	c, k := &s.config, instant()
	c.Kafka, c.Duration = k, c.Duration*factor
	c.Service = sim.Service{Rate: rapid.SampledFrom([]float64{1, 5, 50}).Draw(t, "rate"), Distribution: sim.Exponential}
	choose := func(name string, values ...int64) int64 { return rapid.SampledFrom(values).Draw(t, name) }
	k.Delay, k.Linger = choose("delay", 1, 2*milli, 50*milli), choose("linger", 0, 5*milli, 900*milli)
	k.ProducerMetadataAge, k.ConsumerMetadataAge = 0, choose("metadata", 0, 5000*milli)
	k.MaxPollRecords, k.MaxPollInterval = choose("records", 1, 4, 500), choose("interval", 3000*milli, 300_000*milli)
	k.PartitionFetchBytes, k.FetchBytes = choose("partition bytes", 0, 300, 1e6), choose("bytes", 0, 300, 1e6)
	k.FetchMinBytes, k.FetchWait = choose("min bytes", 1, 400), choose("wait", 0, 500*milli)
	k.CommitInterval, k.ResetLatest = choose("commit", 0, 5000*milli), rapid.Bool().Draw(t, "latest")
	k.Protocol, k.Timing = sim.Protocol(choose("protocol", 0, 1, 2)), sim.Timing(rapid.IntRange(0, 9).Draw(t, "timing"))
	k.RecordLocks, k.BatchBytes = choose("locks", 3, 2000), choose("batch", 1, 250, 16384)
	switch mode := rapid.IntRange(0, 5).Draw(t, "mode"); mode {
	case 3:
		c.ParallelPartitions, k.Concurrency, k.Buffer = false, 3, int(choose("buffer", 1, 1000))
	case 4, 5:
		c.Stops, c.Resizes, s.last = nil, nil, c.Layout
		for i, slot := range s.slots {
			s.slots[i] = slot % int32(c.Layout.Slots())
		}
		if k.Share = mode == 4; k.Share {
			c.ParallelPartitions, c.Members = false, c.Members*2
		} else {
			c.Fair, s.batch.Tenant = &engine.FairQueue{Quantum: 100 * milli, Buffer: int(choose("buffer", 1, 3, 1000))}, s.batch.Key
			if rapid.Bool().Draw(t, "quota") {
				c.Quota = quotas(tenancy.Quota{Rate: 1, Burst: 1})
			}
		}
	}
	for i := range c.Stops {
		stop := &c.Stops[i]
		stop.From, stop.To, stop.SessionTimeout = stop.From*factor, stop.To*factor, stop.SessionTimeout*factor
		stop.Restart = rapid.Bool().Draw(t, "restart")
	}
	for i := range c.Speeds {
		c.Speeds[i].At *= factor
	}
	for i := range c.Resizes {
		c.Resizes[i].At, c.Resizes[i].Migration = c.Resizes[i].At*factor, c.Resizes[0].Migration
	}
	for i := range s.batch.Time {
		s.batch.Time[i] *= factor
	}
	c.Duration = max(c.Duration, s.batch.Time[s.batch.Len()-1]+1)
	return s
}

// runReporting pushes one record at a time, and makes the simulator report after each.
func (s *scenario) runReporting(t *rapid.T, observers ...engine.Observer) *engine.Sim {
	run, err := engine.New(s.config, observers...)
	assert.NilError(t, err)
	for i, time := range s.batch.Time {
		one := s.batch.Part(i, i+1)
		one.Slice, one.First = s.position(i)
		run.Advance(time)
		run.Push(&one, s.slots[i:i+1])
	}
	assert.NilError(t, run.Finish())
	return run
}

// Neither the model nor the collectors may depend on when records are reported.
func TestKafkaModelIsDeterministic(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawKafkaScenario(t)
		observe := func(run func(...engine.Observer) *engine.Sim) []any {
			got, latency := &recorder{}, collect.NewLatency(0)
			lag := collect.NewLag(s.last.Slots(), 1000*milli, s.config.Duration)
			if k := s.config.Kafka; k.Share || k.Concurrency > 0 || s.config.Fair != nil {
				lag.Unordered()
			}
			order := collect.NewOrder(3, s.last.Slots(), nil)
			finished := run(got, latency, lag, order)
			return []any{
				got.begun, got.done, *finished.KafkaStats(), finished.Servers(), latency.Total, lag.Samples(), lag.Max(),
				order.Reordered(), order.Held(), order.DelayMean(),
			}
		}
		once := observe(func(o ...engine.Observer) *engine.Sim { return s.run(t, 7, o...) })
		often := observe(func(o ...engine.Observer) *engine.Sim { return s.runReporting(t, o...) })
		for i := range once {
			if !reflect.DeepEqual(once[i], often[i]) {
				t.Fatalf("result %d differs:\n%+v\n%+v\n%+v\n%+v", i, once[i], often[i], s.config, *s.config.Kafka)
			}
		}
	})
}

// A member leaves after 2 s, when the first second has already been metered. Its partition
// spends the rest of the first window with a member that is ten times as fast.
func TestFirstWindowKnowsLaterOwners(t *testing.T) {
	c := kafkaConfig(2, 2)
	c.ParallelPartitions = true
	c.Window = 60_000 * milli
	c.Speeds = []sim.SpeedChange{{Member: 1, Factor: 10}}
	c.Stops = []sim.Stop{{Member: 0, From: 2000 * milli, Rebalance: true}}
	s, err := engine.New(c)
	assert.NilError(t, err)
	for _, ms := range []int64{0, 1000, 1500} {
		s.Push(&routers.Batch{Time: []int64{ms * milli}, Key: []int32{0}}, []int32{0})
		s.Advance(ms * milli)
	}
	assert.NilError(t, s.Finish())
	const work, capacity = 3 * 0.010, 2 + 58*10 // in seconds
	got := s.Servers()[0].Utilisation
	// The rebalance can take a heartbeat, which is 5% of the window.
	assert.Check(t, scalar.EqualWithinRel(got, work/capacity, 0.05), "got %g, want %g", got, work/capacity)
}

func TestKafkaModelGuarantees(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawKafkaScenario(t)
		c, k, got := s.config, s.config.Kafka, &recorder{}
		order := collect.NewOrder(3, s.last.Slots(), nil)
		stats := s.runReporting(t, got, order).KafkaStats()
		assert.Assert(t, len(got.done) == s.batch.Len() && len(got.open) == 0)

		lost, last := int64(0), map[[2]int32]int64{}
		for i, done := range got.done {
			if got.begun[i] == engine.Lost {
				lost++
				continue
			}
			assert.Assert(t, done > s.batch.Time[i], "record %d", i)
			sequence := [2]int32{got.slots[i]}
			if k.Concurrency > 0 || c.Fair != nil {
				sequence[1] = s.batch.Key[i]
			}
			if !k.Share && !stats.Livelock && (k.Concurrency == 0 || s.batch.Key[i] >= 0) {
				assert.Assert(t, done >= last[sequence], "record %d overtakes its predecessor", i)
			}
			last[sequence] = done
		}
		assert.Equal(t, stats.Lost, lost)
		if !k.ResetLatest || !slices.ContainsFunc(c.Resizes, func(r sim.Resize) bool { return r.Migration == sim.AtOnce }) {
			assert.Equal(t, lost, int64(0))
		}
		crashes := slices.ContainsFunc(c.Stops, func(s sim.Stop) bool { return s.SessionTimeout > 0 })
		cooperative := k.Protocol == sim.Cooperative
		if !crashes && !cooperative && stats.Evictions == 0 && k.Concurrency == 0 {
			assert.Equal(t, stats.Duplicates, int64(0))
		}
		for _, r := range c.Resizes {
			for i, time := range s.batch.Time {
				for j := i + 1; j < len(got.done) && time < r.At && r.Migration != sim.AtOnce && !stats.Livelock; j++ {
					entity := s.batch.Entities()[i]
					waits := r.Migration == sim.DrainFirst || entity >= 0 && entity == s.batch.Entities()[j]
					if waits && s.batch.Time[j] >= r.At && got.begun[j] != engine.Lost {
						assert.Assert(t, got.done[j] > got.done[i], "record %d does not wait for %d", j, i)
					}
				}
			}
		}
	})
}

// Memory must follow the backlog: in a run that is ten times longer, a ring buffer may double at most once.
func TestKafkaModelMemory(t *testing.T) {
	c := kafkaConfig(8, 4)
	c.Service.Rate, c.Duration = 5000, 1_000_000*milli
	s, err := engine.New(c, collect.NewLatency(0), collect.NewOrder(1000, 8, nil))
	assert.NilError(t, err)
	b, slots := routers.Batch{Time: make([]int64, 1000), Key: make([]int32, 1000)}, make([]int32, 1000)
	var heap []uint64
	for n := 0; n < 2_000_000; n += len(slots) {
		for i := range slots {
			b.Time[i], b.Key[i], slots[i] = int64(n+i)*milli/10, int32(i), int32(i%8)
		}
		if s.Push(&b, slots); n == 199_000 || n == 1_999_000 {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			heap = append(heap, m.HeapAlloc)
		}
	}
	assert.NilError(t, s.Finish())
	assert.Assert(t, heap[1] < 2*heap[0], "the heap grew from %d to %d bytes", heap[0], heap[1])
}

// The same records must take about the same work, whether they are spread over hours or over months.
func TestWorkFollowsRecords(t *testing.T) {
	const members, records = 20, 400
	for name, change := range map[string]func(*engine.Config){
		"one thread":          func(c *engine.Config) { c.Service.Rate *= 100 }, // No poll is long enough for an eviction.
		"threads":             func(c *engine.Config) { c.Kafka.Concurrency, c.Kafka.Buffer = 4, 100 },
		"parallel partitions": func(c *engine.Config) { c.ParallelPartitions = true },
		"fair queuing":        func(c *engine.Config) { c.Fair = &engine.FairQueue{Quantum: 1e13, Buffer: 100} },
		"a share group":       func(c *engine.Config) { c.Kafka.Share = true },
		"a backlog after the traffic": func(c *engine.Config) {
			c.Kafka.Concurrency, c.Kafka.Buffer = 4, 2
			c.Duration /= 1000
		},
		"KIP-848 waits for a slow poll": func(c *engine.Config) {
			c.Kafka.Protocol, c.Kafka.MaxPollInterval = sim.ServerSide, c.Duration/records
			c.Stops = []sim.Stop{{Member: 0, From: 1000 * milli, Rebalance: true}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			steps := func(stretch int64) int64 {
				c := kafkaConfig(members, members)
				c.Duration = records * 60_000 * milli * stretch
				c.Service.Rate = 0.2 / float64(stretch)
				change(&c)
				s, err := engine.New(c)
				assert.NilError(t, err)
				for i := range int32(records) {
					record := routers.Batch{Time: []int64{c.Duration / records * int64(i)}, Key: []int32{0}}
					s.Push(&record, []int32{i % members})
				}
				assert.NilError(t, s.Finish())
				return s.Steps()
			}
			short, long := steps(1), steps(1000)
			assert.Check(t, long <= 2*short, "%d steps became %d", short, long)
			// A record needs a few visits and commits of its own member, but no visit to every member.
			assert.Check(t, long >= records && long < records*members/2, "%d steps for %d records", long, records)
		})
	}
}

// Only the member with the stuck partition is evicted, so a larger group must not take more rebalances to prove a livelock.
func TestLivelockInALargeGroup(t *testing.T) {
	evictions := func(members int) int64 {
		c := kafkaConfig(members, members)
		c.Kafka.MaxPollInterval, c.Kafka.Linger, c.Kafka.BatchBytes = 4000*milli, milli, 1e6
		_, stats := runKafka(t, c, slices.Repeat([]sent{{}}, 1000))
		assert.Assert(t, stats.Livelock)
		return stats.Evictions
	}
	assert.Equal(t, evictions(100), evictions(32))
}
