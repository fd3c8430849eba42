package engine_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// burstyTrace returns 30 s of 12 keys, of which one has a burst of 10 s. Each key repeats itself every second, so windows that
// slide by whole seconds find the same peak as windows that slide by records.
func burstyTrace(t *testing.T, random *rand.Rand) *traffic.Traffic {
	trace := &traffic.Traffic{Keys: new(keytable.Table)}
	for key := range 12 {
		usual, before := 1+random.Int64N(6), len(trace.Trace)
		for second := range int64(30) {
			records := usual
			if key == 0 && second/10 == 1 {
				records += 20
			}
			for i := range records {
				at := 1000*second + 37*i + int64(key)
				trace.Trace = append(trace.Trace, traffic.Row{Time: at * milli, Key: int32(key), Records: 1})
			}
		}
		_, err := trace.Keys.Add(fmt.Append(nil, random.Uint32()), int64(len(trace.Trace)-before), 0, 0)
		assert.NilError(t, err)
	}
	trace.Trace.Sort()
	return trace
}

// The simulator meters records as they arrive, because its group can change. For a stable group, it must agree with the model.
func TestMeterAgreesWithTheModel(t *testing.T) {
	const partitions, window = 6, 5 * time.Second
	for seed, size := range []struct{ consumers, threads int }{{6, 1}, {4, 1}, {1, 2}, {3, 8}} {
		trace := burstyTrace(t, rand.New(rand.NewPCG(uint64(seed), 1)))
		in, err := keyload.Read(trace, partition.Topic{Partitions: partitions}.WithDefaults(), keyload.Options{Window: window})
		assert.NilError(t, err)
		model := keyload.New(in.Sample, 1/window.Seconds(), 80)
		c := kafkaConfig(partitions, size.consumers)
		c.Window, c.Duration = int64(window), 30_000*milli
		c.Kafka.Concurrency, c.Kafka.Buffer = size.threads, 100
		owners := assignor.Rule{Assignor: assignor.RoundRobin}.Owners(partitions, size.consumers)
		g := keyload.Group{Owners: owners, Threads: size.threads, Rate: 1e9 / c.Service.Mean()}
		routing := model.Hashing(partitions)
		want := model.Utilisation(keyload.Setup{Routing: routing, Group: g})

		var b routers.Batch
		var slots []int32
		for _, r := range trace.Trace {
			b.Time, b.Key = append(b.Time, r.Time), append(b.Key, r.Key)
			slots = append(slots, int32(routing.SlotsOf(int(r.Key))[0]))
		}
		s, err := engine.New(c)
		assert.NilError(t, err)
		s.Push(&b, slots)
		assert.NilError(t, s.Finish())
		simulated := s.KafkaStats().KeyUtilisation
		for _, l := range s.Servers() {
			simulated = max(simulated, l.Utilisation)
		}
		assert.Check(t, scalar.EqualWithinRel(simulated, want, 1e-9), "%+v: got %v, want %v", size, simulated, want)

		meter, err := engine.NewMeter(c, g)
		assert.NilError(t, err)
		meter.Add(&b, slots)
		assert.Equal(t, meter.Finish(), simulated)
	}
}

// A key gets its meter with its tenth record. The earlier records count with or without that meter.
func TestFewRecordsCountForTheirThread(t *testing.T) {
	for _, records := range []int64{3, 12} {
		c := kafkaConfig(1, 1)
		c.Window, c.Duration = 20_000*milli, 60_000*milli
		meter, err := engine.NewMeter(c, keyload.Group{Owners: []int{0}, Threads: 4})
		assert.NilError(t, err)
		for second := range records {
			meter.Add(&routers.Batch{Time: []int64{(30 + second) * 1000 * milli}, Key: []int32{0}}, []int32{0})
		}
		assert.Check(t, scalar.EqualWithinRel(meter.Finish(), float64(records)*0.010/20, 1e-9), records)
	}
}
