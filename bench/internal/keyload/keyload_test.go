package keyload

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

var rounding = cmpopts.EquateApprox(1e-9, 1e-9)

// allFields lets a comparison see the unexported fields too.
var allFields = cmp.AllowUnexported(Span{}, Placed{}, Waiting{})

// recorded returns traffic for the given client from rows as in sampleOf, of which only the first key is large. Key 3 is null.
func recorded(client string, rows ...[3]float64) *Traffic {
	trace, table := sampleOf(0, rows...).Rows, new(keytable.Table)
	for _, r := range trace {
		for int(r.Key) >= table.Len() {
			_, _ = table.Add([][]byte{{'a'}, {'b'}, {'c'}, nil}[table.Len()], 0, 0, 0)
		}
		_ = table.Count(int(r.Key), r.Records, 0)
	}
	c, _ := partition.Lookup(client)
	in, _ := Read(&traffic.Traffic{Keys: table, Trace: trace}, partition.Topic{Client: c}, Options{Window: time.Second})
	t := New(in.Sample, 1, 0)
	t.Top = nil
	return t.WithLarge([]int{0})
}

// steady returns traffic with the given rates, of which only the first key is large.
func steady(nullRate float64, rates ...float64) *Traffic {
	var rows [][3]float64
	for key, rate := range rates {
		rows = append(rows, [3]float64{0, float64(key), rate})
	}
	if nullRate > 0 {
		rows = append(rows, [3]float64{0, 3, nullRate})
	}
	return recorded("java", rows...)
}

// routed returns the routing in which key i has slots[i], among two slots.
func (t *Traffic) routed(slots ...[]int) *Routing {
	return t.Route(func(key int) []int { return slots[key] }, Keyless(2).Unkeyed)
}

// pair has a consumer for each of two slots.
func pair(threads int) Group { return Group{Owners: []int{0, 1}, Threads: threads, Rate: 100} }

func TestBalance(t *testing.T) {
	load := steady(20, 120, 30, 10)
	hashed := load.routed([]int{0}, []int{0}, []int{1})
	assert.DeepEqual(t, hashed.In(load.Mean).Slots, []float64{160, 20}, rounding)
	assert.DeepEqual(t, load.Balance(hashed, pair(1)), Balance{1.6, 1.6, 160.0 / 90, 0}, rounding)
	assert.DeepEqual(t, load.Balance(hashed, pair(4)).Utilisation, 1.2, rounding) // The large key has one thread.
	shared := pair(4)
	shared.Unordered = true
	assert.DeepEqual(t, load.Balance(hashed, shared).Utilisation, 0.4, rounding)

	// Two of three salts collide, and so share a thread.
	salted := load.routed([]int{1, 0, 1}, []int{0}, []int{1})
	assert.DeepEqual(t, salted.In(load.Mean), Placed{Slots: []float64{80, 100}, largestKey: 80}, rounding, allFields)
}

func TestWorstWindowDecides(t *testing.T) {
	load := recorded("java", [][3]float64{{0, 1, 150}, {1, 0, 90}, {1, 1, 10}, {2, 1, 5}, {3, 1, 5}, {4, 1, 10}}...)
	assert.DeepEqual(t, load.Balance(load.routed([]int{0}, []int{1}), pair(1)), Balance{1.5, 0.36, 4.0 / 3, 0}, rounding)
	want := metrics.Bound{Partitions: 2, Utilisation: 1.5, Imbalance: 1, EvenUtilisation: 0.75, SplitShare: 2.0 / 3}
	assert.DeepEqual(t, load.MeanBound(pair(1), 0.9), want, rounding)
	assert.DeepEqual(t, load.Bound(pair(1), 0.8).Imbalance, 90.0/75, rounding)
}

func TestBoundOfNullKeys(t *testing.T) {
	load := steady(150, 10, 20)
	assert.DeepEqual(t, load.Bound(pair(1), 0.8).Utilisation, 0.9, rounding)
	load = recorded("librdkafka-murmur2", [][3]float64{{0, 0, 10}, {0, 1, 20}, {0, 3, 150}}...)
	assert.DeepEqual(t, load.Bound(pair(1), 0.8).Utilisation, 1.5, rounding)
	assert.DeepEqual(t, load.Bound(pair(3), 0.8).Utilisation, 0.5, rounding) // They have no order, so threads share them.
	assert.Equal(t, load.Bound(pair(1), 0.8).SplitShare, 0.0)
}

func TestDiffers(t *testing.T) {
	assert.Check(t, !Differs([]int{1}, []int{1}, 2) && !Differs([]int{0, 1}, []int{1, 0}, 2))
	assert.Check(t, Differs([]int{1}, []int{0}, 2) && Differs([]int{1}, []int{0, 1}, 2) && Differs([]int{0, 1}, []int{1}, 2))
	assert.Check(t, Differs([]int{3}, []int{3}, 3), "the slot belongs to another topic")
}

// salting returns the change in which the large key leaves slot 0 for both slots. Key 1 is on slot 0, and key 2 on slot 1.
func (t *Traffic) salting(g Group) Change {
	today := [][]int{{0}, {0}, {1}}
	return Change{
		From: Setup{t.routed(today...), g}, To: Setup{t.routed([]int{0, 1}, today[1], today[2]), g},
		Moves: t.Moves(func(key int) []int { return today[key] }, 2, func(key int) bool { return key == 0 }),
	}
}

func TestSwitchFromAnOverload(t *testing.T) {
	// The first consumer leaves 50/s, of which 80% is the large key's. It later gets 90/s, and so has 10/s to spare.
	load := steady(0, 120, 30, 0)
	got := load.Switch(load.salting(pair(1)))
	assert.DeepEqual(t, got, Cost{
		KeysMoved: 1.0 / 3, RecordsMoved: 0.8, Overtaken: 60 * 50 * 0.8, Backlog: metrics.MinuteAtPeak,
		Times: Times{Pause: 30, Inherited: 30, Recovery: 300}, PerHour: Times{Pause: 1800, Inherited: 1800, Recovery: 18_000},
	}, rounding)
	assert.DeepEqual(t, got.Switch(), &metrics.Switch{
		Backlog: metrics.MinuteAtPeak, PerHour: true, BacklogSeconds: 1800, RecoverySeconds: new(18_000.0),
	}, rounding)

	// With threads, only the key falls behind, by 20/s. Its one thread later has 40/s to spare.
	got = load.Switch(load.salting(pair(4)))
	assert.DeepEqual(t, []any{got.Overtaken, got.Times}, []any{1200.0, Times{Pause: 12, Inherited: 12, Recovery: 30}}, rounding)

	load = steady(0, 120, 40, 0)
	got = load.Switch(load.salting(pair(1)))
	assert.Check(t, math.IsInf(got.PerHour.Recovery, 1) && got.Switch().RecoverySeconds == nil, "no capacity is spare")
}

func TestSwitchOfHealthyConsumers(t *testing.T) {
	// In an M/M/1 queue at 50%, a record stays for twice its processing time.
	load := steady(0, 40, 10, 10)
	c := load.salting(pair(1))
	c.Transit = 0.005
	got := load.Switch(c)
	assert.DeepEqual(t, got.Overtaken, 40*(0.02+0.005), rounding)
	assert.Check(t, got.Backlog == metrics.MeanLag && !got.Switch().PerHour)
}

func TestSwitchAtAMeasuredLag(t *testing.T) {
	load := steady(0, 40, 10, 25)
	c := load.salting(pair(1))
	c.To.Owners = []int{0, 0} // One consumer inherits both backlogs, and has 25/s to spare.
	c.LagMax = 1000
	want := Cost{
		KeysMoved: 1.0 / 3, RecordsMoved: 40.0 / 75, Overtaken: 800, Backlog: metrics.MeasuredLag,
		Times: Times{Pause: 10, Inherited: 15, Recovery: 60},
	}
	assert.DeepEqual(t, load.Switch(c), want, rounding)
	c.Lag, c.LagMax = []float64{1000, 500}, 0
	assert.DeepEqual(t, load.Switch(c), want, rounding)
}

func TestHighestBacklogOfAReplay(t *testing.T) {
	burst := func(seconds, key float64, records int) [][3]float64 {
		return slices.Repeat([][3]float64{{seconds, key, 1}}, records)
	}
	// At 1.005 s, 100 of the 150 first records are done.
	replay := recorded("java", slices.Concat(burst(0, 0, 150), burst(1, 2, 7), burst(1.005, 1, 200), burst(9, 0, 100))...)
	waiting := replay.Backlog(Setup{replay.routed([]int{0}, []int{0}, []int{1}), pair(1)})
	assert.DeepEqual(t, waiting, Waiting{ByKey: map[int]float64{0: 50, 1: 200, 2: 7}, bySlot: []float64{250, 7}}, allFields)

	// On average, the consumers are healthy. But the times are for that backlog.
	load := steady(0, 40, 10, 10)
	got := load.Replayed(load.salting(pair(1)), waiting, func(key int) bool { return key != 1 })
	assert.DeepEqual(t, []any{got.Overtaken, got.Backlog, got.Times.Pause, got.Times.Recovery},
		[]any{57.0, metrics.HighestLag, 2.5, 2.5 / 0.7}, rounding)
}

func TestPauseIsThatOfToday(t *testing.T) {
	today := Cost{Backlog: metrics.MinuteAtPeak, Times: Times{Pause: 2}, PerHour: Times{Pause: 120}}
	lucky := Cost{Overtaken: 5, Backlog: metrics.MeanLag, Times: Times{Pause: 0.5, Inherited: 1, Recovery: 2}}
	want := Cost{Overtaken: 5, Backlog: metrics.MinuteAtPeak, Times: Times{2, 4, 8}, PerHour: Times{120, 240, 480}}
	assert.DeepEqual(t, lucky.From(today), want, rounding)
}

func TestWindowOfNullKeysCanBeSimulated(t *testing.T) {
	var records []traffic.Record
	for i := range int64(200) {
		keyed := traffic.Record{Key: []byte{'a' + byte(i%5)}, Time: time.Unix(1e9+200*i, 0)}
		records = append(records, keyed, traffic.Record{Time: time.Unix(1e9+5100+i/10, 0)})
	}
	recorded, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	in, err := Read(recorded, partition.Topic{}.WithDefaults(), Options{})
	assert.NilError(t, err)
	load := New(in.Sample, in.PeakRate/in.Peak(), 0.01)
	run, err := load.During(load.Windows[0])
	assert.NilError(t, err)
	all, _ := run.Keys.Total()
	keyed := all - run.Keys.Records(load.Null)
	assert.Check(t, 0 < keyed && keyed < all/1e6, "%d of %d records have a key", keyed, all)
}
