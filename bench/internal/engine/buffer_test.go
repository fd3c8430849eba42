package engine_test

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/tenancy"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// runBatch returns the completion times of a batch, and the load of the first server.
func runBatch(t assert.TestingT, c engine.Config, b *routers.Batch, slots []int32) ([]int64, engine.ServerLoad) {
	got := &recorder{}
	s, err := engine.New(c, got)
	assert.NilError(t, err)
	b.Key = b.Tenant
	s.Push(b, slots)
	assert.NilError(t, s.Finish())
	return got.done, s.Servers()[0]
}

// stepFairQueue follows one consumer through every nanosecond. It shares only the order of turns with the simulator.
func stepFairQueue(b *routers.Batch, work int64, buffer int, quota tenancy.Admission) (done []int64, fullAt int64) {
	turns := fairqueue.New[int](fairqueue.Options{Quantum: work})
	admitted := map[int64][]int{}
	done = make([]int64, b.Len())
	read, finished, busyUntil := 0, 0, int64(-1)
	for now := int64(0); finished < b.Len(); now++ {
		if now == busyUntil {
			finished++
		}
		for ; read < b.Len() && b.Time[read] <= now && read-finished < buffer; read++ {
			at := now
			if quota != nil {
				at, _ = quota.Admit(b.Tenant[read], now, 1)
			}
			admitted[at] = append(admitted[at], read)
		}
		if read-finished == buffer && fullAt == 0 {
			fullAt = max(1, now)
		}
		for _, i := range admitted[now] {
			turns.Push(b.Tenant[i], work, i)
		}
		if now >= busyUntil && turns.Len() > 0 {
			i, _ := turns.Pop()
			busyUntil = now + work
			done[i] = busyUntil
		}
	}
	return done, fullAt
}

func TestFairBufferMatchesReference(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		const work, records = 10, 30
		c := engine.Config{
			Layout: routers.Layout{{Partitions: 1}}, Members: 1, Duration: 300,
			Service: sim.Service{
				Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{{Share: 0, Time: work}, {Share: 1, Time: work}},
			},
			Fair: &engine.FairQueue{Quantum: work, Buffer: rapid.IntRange(1, records).Draw(t, "buffer")},
		}
		b := &routers.Batch{
			Time:   rapid.SliceOfN(rapid.Int64Range(0, c.Duration-1), records, records).Draw(t, "times"),
			Tenant: rapid.SliceOfN(rapid.Int32Range(0, 3), records, records).Draw(t, "tenants"),
		}
		slices.Sort(b.Time)
		var quota tenancy.Admission
		if rapid.Bool().Draw(t, "quota") {
			c.Quota = quotas(tenancy.Quota{Rate: 2e7, Burst: 2})
			quota = c.Quota.New()
		}
		want, fullAt := stepFairQueue(b, work, c.Fair.Buffer, quota)
		done, load := runBatch(t, c, b, make([]int32, records))
		assert.DeepEqual(t, done, want)
		assert.Equal(t, load.BufferFullAt, fullAt)
	})
}

// surge returns 60 s in which tenant 1 sends 25 records/s. Tenant 0 sends 100/s during the first seconds.
func surge(seconds int64) *routers.Batch {
	b := new(routers.Batch)
	for ms := int64(0); ms < 60_000; ms += 10 {
		if ms < seconds*1000 {
			b.Time, b.Tenant = append(b.Time, ms*milli), append(b.Tenant, 0)
		}
		if ms%40 == 0 {
			b.Time, b.Tenant = append(b.Time, (ms+5)*milli), append(b.Tenant, 1)
		}
	}
	return b
}

// surgeConfig returns a consumer that processes 100 records/s, and has a buffer of 500.
func surgeConfig(partitions int, k *sim.Kafka, parallel bool) engine.Config {
	return engine.Config{
		Layout: routers.Layout{{Partitions: partitions}}, Members: 1, Duration: 60_000 * milli,
		Service: sim.Service{Rate: 100, Distribution: sim.Constant}, Kafka: k, ParallelPartitions: parallel,
		Fair: &engine.FairQueue{Quantum: 10 * milli, Buffer: 500},
	}
}

// The expected values treat the records as a fluid. The buffer is full after its size divided by the excess rate. From
// then on, the excess collects in the partition, and a quiet tenant waits until the consumer has read that far.
func TestFairBufferMatchesTheory(t *testing.T) {
	for model, c := range map[string]engine.Config{
		"ideal":               surgeConfig(1, nil, false),
		"Kafka":               surgeConfig(1, sim.DefaultKafka(sim.Eager), false),
		"parallel partitions": surgeConfig(1, sim.DefaultKafka(sim.Eager), true),
	} {
		for name, row := range map[string]struct {
			seconds         int64
			quota           *engine.ConsumerQuota
			fullAt, pending float64
			growth          float64 // of the quiet tenant's wait, in seconds per second
		}{
			"a burst that fits":  {19, nil, 0, 0, 0},
			"a lasting overload": {60, nil, 500 / 25, 60 * 25, 0.25},
			// The consumer has time to spare, but reads at half the rate of the traffic once its buffer is full.
			"a throttled tenant": {60, quotas(tenancy.Quota{Rate: 50, Burst: 1}), 500 / 50, 60*50 + 50*25/2, 1},
		} {
			t.Run(model+"/"+name, func(t *testing.T) {
				b := surge(row.seconds)
				c.Quota = row.quota
				done, load := runBatch(t, c, b, make([]int32, b.Len()))
				// The tolerances allow for a few records that are in transit or waiting for their turn.
				assert.Check(t, scalar.EqualWithinAbs(float64(load.BufferFullAt)/1e9, row.fullAt, 0.2), "%+v", load)
				pending := slices.DeleteFunc(slices.Clone(done), func(at int64) bool { return at <= c.Duration })
				assert.Check(t, scalar.EqualWithinAbs(float64(len(pending)), row.pending, 5), len(pending))
				for i, sent := range b.Time {
					want := row.growth * max(0, float64(sent)/1e9-row.fullAt)
					if wait := float64(done[i]-sent) / 1e9; b.Tenant[i] == 1 && math.Abs(wait-want) > 0.1 {
						t.Fatalf("the quiet tenant waits %g s at %d ns, want %g s", wait, sent, want)
					}
				}
			})
		}
	}
}

// Each tenant has a partition of its own here. A full consumer stops fetching, and every later fetch has a limited part
// of the backlog. So the quiet partition waits for a few fetches of about 1 s, and not for the 10 s of the whole backlog.
func TestFullFairBufferPausesFetching(t *testing.T) {
	c := surgeConfig(2, sim.DefaultKafka(sim.Eager), false)
	c.Kafka.PartitionFetchBytes = 100 * sim.DefaultRecordBytes
	b := surge(60)
	done, _ := runBatch(t, c, b, b.Tenant)
	var longest int64
	for i, sent := range b.Time {
		if b.Tenant[i] == 1 {
			longest = max(longest, done[i]-sent)
		}
	}
	assert.Check(t, longest > 500*milli && longest < 4000*milli, "the quiet tenant waits %d ns", longest)
}

func TestFairQueueNeedsABuffer(t *testing.T) {
	c := surgeConfig(1, nil, false)
	c.Fair.Buffer = 0
	_, err := engine.New(c)
	assert.ErrorContains(t, err, "buffer of 0 records")
}
