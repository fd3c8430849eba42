package consumer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// A fakeSource records what the scheduler tells the client about one partition.
type fakeSource struct{ paused bool }

func (f *fakeSource) PauseFetchPartitions(map[string][]int32) map[string][]int32 {
	f.paused = true
	return nil
}

func (f *fakeSource) ResumeFetchPartitions(map[string][]int32) { f.paused = false }

// startScheduler returns a scheduler whose jobs call handle for each record.
func startScheduler(ctx context.Context, threads int, source source, handle func(*kgo.Record)) *scheduler {
	var s *scheduler
	s = newScheduler(ctx, Config{Concurrency: threads}, source, func(j *job) {
		handle(&j.tasks[0].record)
		s.finish(j, j.tasks, true)
	})
	return s
}

// position returns the offset that the scheduler would commit for its only partition.
func (s *scheduler) position() int64 { return s.checkpoints(nil)[topicPartition{}].position.Offset }

// completions collects when the simulator completes each record. Its Kafka model defers none.
type completions []int64

func (c *completions) Arrive(_ *routers.Batch, _ []int32, _, done []int64) {
	*c = append(*c, done...)
}

func (c *completions) Resolve(*routers.Batch, []int32, []int64, []int64) {}

func (c *completions) Finish() {}

// The scheduler runs on a virtual clock, so each record must be done when the simulator says, but for the
// simulated network.
func TestThreadsMatchTheSimulator(t *testing.T) {
	const records, partitions, threads, perThread = 5000, 3, 8, 100
	for name, row := range map[string]struct {
		rate, hotShare, nullShare float64
	}{
		"nearly full":          {rate: 760},
		"overloaded":           {rate: 1200},
		"a hot key":            {rate: 600, hotShare: 0.15},
		"an overloaded key":    {rate: 600, hotShare: 0.3},
		"records without keys": {rate: 760, nullShare: 0.5},
	} {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			var batch routers.Batch
			var slots []int32
			var now time.Duration
			for range records {
				now += time.Microsecond + time.Duration(random.ExpFloat64()/row.rate*float64(time.Second))
				key := 1 + random.Int32N(200)
				slots = append(slots, key%partitions)
				switch draw := random.Float64(); {
				case draw < row.hotShare:
					key, slots[len(slots)-1] = 0, 0
				case draw < row.nullShare:
					key = routers.NullKey
				}
				batch.Time, batch.Key = append(batch.Time, int64(now)), append(batch.Key, key)
			}

			const hour = int64(time.Hour)
			config := engine.Config{
				Layout: routers.Layout{{Partitions: partitions}}, Members: 1, Seed: 1, Duration: int64(now) + 1,
				Service: sim.Service{Rate: perThread, Distribution: sim.Exponential},
				Kafka: &sim.Kafka{
					Concurrency: threads, Buffer: maxUnfinished, Delay: 1, BatchBytes: 16384,
					MaxPollRecords: 500, MaxPollInterval: hour, FetchMinBytes: 1, FetchWait: hour, Heartbeat: hour,
					PartitionFetchBytes: 1 << 20, FetchBytes: 50 << 20, CommitInterval: hour,
					RecordLocks: 1, LockDuration: hour,
				},
			}
			var predicted completions
			simulator, err := engine.New(config, &predicted)
			assert.NilError(t, err)
			simulator.Push(&batch, slots)
			assert.NilError(t, simulator.Finish())
			work := slices.Clone(engine.ServiceTimes(config.Service, config.Seed)(&batch))

			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				done := make([]time.Duration, records)
				s := startScheduler(t.Context(), threads, &fakeSource{}, func(r *kgo.Record) {
					time.Sleep(time.Duration(work[r.Offset]))
					done[r.Offset] = time.Since(began)
				})
				for i, key := range batch.Key {
					r := &kgo.Record{Partition: slots[i], Offset: int64(i)}
					if key != routers.NullKey {
						r.Key = fmt.Append(nil, key)
					}
					time.Sleep(time.Duration(batch.Time[i]) - time.Since(began))
					s.add([]*kgo.Record{r})
				}
				s.running.Wait()
				for i := range done {
					want := time.Duration(predicted[i])
					assert.Assert(t, (done[i]-want).Abs() < time.Microsecond, "record %d: %s, want %s", i, done[i], want)
				}
			})
		})
	}
}

// A large fetch fills the buffer for a moment, when the partition is already far ahead of a stuck record.
func TestPartitionResumesAheadOfAStuckRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, release := &fakeSource{}, make(chan struct{})
		defer close(release)
		s := startScheduler(t.Context(), 2, source, func(r *kgo.Record) {
			if r.Offset == 0 {
				<-release
			}
		})
		records := make([]*kgo.Record, 60_000)
		for i := range records {
			records[i] = &kgo.Record{Offset: int64(i)}
		}
		s.add(records)
		synctest.Wait()
		assert.Assert(t, !source.paused)
	})
}

func TestStalledKeyPausesItsPartition(t *testing.T) {
	large := make([]byte, 1<<20)
	for name, row := range map[string]struct {
		stalled func(offset int64) bool
		value   []byte
		limit   int64
	}{
		"unfinished records":  {func(int64) bool { return true }, nil, 10_000},
		"unfinished bytes":    {func(int64) bool { return true }, large, 64},
		"uncommitted records": {func(offset int64) bool { return offset == 0 }, nil, 100_000},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				source, release := &fakeSource{}, make(chan struct{})
				s := startScheduler(t.Context(), 4, source, func(r *kgo.Record) {
					if row.stalled(r.Offset) {
						<-release
					}
				})
				var offset int64
				for ; !source.paused && offset < 2*row.limit; offset++ {
					key := fmt.Append(nil, row.stalled(offset))
					s.add([]*kgo.Record{{Key: key, Value: row.value, Offset: offset}})
					synctest.Wait()
				}
				assert.Equal(t, offset, row.limit)
				assert.Equal(t, s.position(), int64(0))
				close(release)
				s.running.Wait()
				assert.Assert(t, !source.paused)
				assert.Equal(t, s.position(), offset)
			})
		})
	}
}
