package salting_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// poisson returns random arrivals from random producers. Key 0 has the rate hot, and the other keys have the rate
// small each.
func poisson(keys int, hot, small float64, producers, seconds int) *routers.Batch {
	random := rand.New(rand.NewPCG(1, 2))
	total := hot + small*float64(keys-1)
	room := int(1.1*total) * seconds
	b := &routers.Batch{Time: make([]int64, 0, room), Key: make([]int32, 0, room), Source: make([]int32, 0, room)}
	for now := 0.0; now < float64(seconds); now += random.ExpFloat64() / total {
		key := int32(0)
		if random.Float64()*total >= hot {
			key = 1 + random.Int32N(int32(keys-1))
		}
		b.Time = append(b.Time, int64(now*1e9))
		b.Key = append(b.Key, key)
		b.Source = append(b.Source, random.Int32N(int32(producers)))
	}
	return b
}

// A watcher drives one producer with a hot key, whose usual partition is 0 of 4. The budget is 100/s.
type watcher struct {
	*salting.OverflowProducer
	now    time.Duration
	offset int64
}

func newWatcher(t *testing.T, byBytes bool) *watcher {
	p, err := salting.Overflow{KeyRate: 5, PartitionRate: 100, Decay: time.Second, ByBytes: byBytes}.NewProducer(4)
	if err != nil {
		t.Fatal(err)
	}
	return &watcher{OverflowProducer: p, offset: 1e12}
}

// run sends 5 records of 10 bytes per second. Each one that stays is acknowledged, with the offset that the partition
// has if it receives the given rate. run returns the number of records that moved.
func (w *watcher) run(seconds int, rate int64) (moved int) {
	for range 5 * seconds {
		w.now += time.Second / 5
		w.offset += rate / 5
		if w.Place([]byte("hot"), 0, 10, int64(w.now)) != 0 {
			moved++
		} else {
			w.Acknowledge(0, w.offset, int64(w.now))
		}
	}
	return moved
}

func TestOverflowReadsOffsets(t *testing.T) {
	for name, c := range map[string]struct {
		byBytes bool
		rate    int64
		moves   bool
	}{
		"below the budget, from a large first offset": {rate: 95},
		"above the budget":          {rate: 110, moves: true},
		"below the budget in bytes": {byBytes: true, rate: 5},
		"above the budget in bytes": {byBytes: true, rate: 20, moves: true},
	} {
		// One record in six goes home, to get a fresh offset.
		if moved := newWatcher(t, c.byBytes).run(60, c.rate); c.moves && (moved < 230 || moved > 250) || !c.moves && moved > 0 {
			t.Errorf("%s: %d of 300 records moved", name, moved)
		}
	}
}

func TestOverflowWithoutAcknowledgements(t *testing.T) {
	w := newWatcher(t, false)
	w.run(10, 500)
	w.Acknowledge(0, w.offset+1, int64(w.now))
	for i := range 1000 { // This producer alone now sends twice the budget.
		age := time.Duration(5*i) * time.Millisecond
		if moved := w.Place([]byte("hot"), 0, 0, int64(w.now+age)) != 0; moved != (age <= time.Second) {
			t.Fatalf("%v after the last acknowledgement: moved is %v", age, moved)
		}
	}
}

func TestOverflowSurvivesOddOffsets(t *testing.T) {
	w := newWatcher(t, false)
	for range 10 {
		if w.run(1, 90) > 0 {
			t.Fatal("a late or invalid acknowledgement counted as growth")
		}
		w.Acknowledge(0, w.offset-1000, int64(w.now))
		w.Acknowledge(0, w.offset, int64(w.now-time.Second))
		w.Acknowledge(0, -1, int64(w.now))
		w.Acknowledge(-1, 5, int64(w.now))
		w.Acknowledge(4, 5, int64(w.now))
	}
	w.offset = 0 // The topic is created again.
	if moved := w.run(10, 500); moved < 30 {
		t.Errorf("%d of 50 records moved after the offsets started again", moved)
	}
	w.offset = math.MaxInt64 / 2
	w.run(8, 50)
	if moved := w.run(10, 50); moved > 0 {
		t.Errorf("%d records moved long after a jump", moved)
	}
}

// The hot key has three times the budget of a partition, and every other key has a third of the key rate.
func TestOverflowHoldsTheBudget(t *testing.T) {
	const n, seconds, budget = 12, 30, 720
	keys := users(t, 200)
	java := plain(t, "java")
	for _, producers := range []int{1, 5, 200} {
		b := poisson(keys.Len(), 3*budget, 10, producers, seconds)
		for i := 0; i < b.Len(); i += 50 {
			b.Key[i] = routers.NullKey
		}
		o := salting.Overflow{KeyRate: 30, PartitionRate: budget, Decay: 2 * time.Second}
		hashed := route(build(t, java, keys, n), b)
		var late [n]float64 // rates in the second half
		small := 0
		for i, slot := range route(build(t, o.Builder(java), keys, n), b) {
			if slot != hashed[i] && b.Key[i] == routers.NullKey {
				t.Fatalf("%d producers: record %d of the null key moved", producers, i)
			}
			if slot != hashed[i] && b.Key[i] != 0 {
				small++
			}
			if b.Time[i] >= seconds/2*1e9 {
				late[slot] += 2.0 / seconds
			}
		}
		// A producer of a large fleet has so few records that a small key can look large by chance.
		if small > 0 && producers <= 5 || small > b.Len()/200 {
			t.Errorf("%d producers: %d records of small keys moved", producers, small)
		}
		if busiest := slices.Max(late[:]); !scalar.EqualWithinAbs(busiest, budget, 0.03*budget) {
			t.Errorf("%d producers: the busiest partition has %.0f/s, want %d/s", producers, busiest, budget)
		}
	}
}

// Four times as many keys as there are places to count them have exceeded the key rate for some time when a large key appears.
func TestOverflowFindsNewKeyAmongManyFrequentOnes(t *testing.T) {
	const n = 4
	keys := users(t, 4000)
	b := poisson(keys.Len(), 300, 10, 1, 6)
	for i, key := range b.Key {
		if key == 0 && b.Time[i] < 5e9 {
			b.Key[i] = routers.NullKey
		}
	}
	o := salting.Overflow{KeyRate: 5, Decay: time.Second, Topic: routers.Destination{Partitions: 1}}
	diverted := 0
	for i, slot := range route(build(t, o.Builder(plain(t, "java")), keys, n), b) {
		if b.Key[i] == 0 && slot == n {
			diverted++
		}
	}
	if diverted < 200 {
		t.Errorf("%d of about 300 records of the new key moved", diverted)
	}
}

func TestOverflowLeavesCalmTraffic(t *testing.T) {
	keys := users(t, 200)
	java := plain(t, "java")
	b := poisson(keys.Len(), 300, 10, 5, 15) // The hot key has ten times the key rate, but its partition has room.
	o := salting.Overflow{KeyRate: 30, PartitionRate: 720, Decay: 2 * time.Second}
	if !slices.Equal(route(build(t, o.Builder(java), keys, 12), b), route(build(t, java, keys, 12), b)) {
		t.Error("a record moved")
	}
}

// With a separate topic and no budget, every key above the key rate moves. There are far more keys than counts.
func TestOverflowAsLimiter(t *testing.T) {
	keys := users(t, 10_000)
	b := poisson(keys.Len(), 100, 0.1, 1, 30)
	topic := routers.Destination{Name: "overflow", Partitions: 2, Consumers: 1}
	r := build(t, salting.Overflow{KeyRate: 20, Decay: time.Second, Topic: topic}.Builder(plain(t, "java")), keys, 4)
	if got := routers.LayoutOf(r, 4); !slices.Equal(got, routers.Layout{{Partitions: 4}, topic}) {
		t.Fatalf("layout %v", got)
	}
	var hot [6]int
	for i, slot := range route(r, b) {
		if b.Key[i] == 0 {
			hot[slot]++
		} else if slot >= 4 {
			t.Fatalf("the small key %d moved", b.Key[i])
		}
	}
	// The key needs a second to be counted above the rate. Other keys keep the offsets of its partition fresh.
	if kept := slices.Max(hot[:4]); kept < 80 || kept > 110 {
		t.Errorf("%d records of the hot key stayed, want about 100", kept)
	}
	if hot[4] < 1000 || hot[5] < 1000 {
		t.Errorf("the separate topic has %v records, want about 1,450 each", hot[4:])
	}
}

// Each key comes from one of 20 producers. A producer then sends most of its records to a few partitions.
func TestOverflowWithOneProducerPerKey(t *testing.T) {
	const n, seconds, budget = 12, 20, 720
	keys := users(t, 200)
	java := plain(t, "java")
	for hot, want := range map[float64]float64{300: 0, 3 * budget: 1} {
		b := poisson(keys.Len(), hot, 10, 1, seconds)
		for i, key := range b.Key {
			b.Source[i] = key % 20
		}
		hashed := route(build(t, java, keys, n), b)
		o := salting.Overflow{KeyRate: 30, PartitionRate: budget, Decay: 2 * time.Second}
		var rates [n]float64
		moved := 0.0
		for i, slot := range route(build(t, o.Builder(java), keys, n), b) {
			rates[slot] += 1.0 / seconds
			if slot != hashed[i] {
				moved = 1
			}
		}
		if busiest := slices.Max(rates[:]); moved != want || busiest > 1.03*budget {
			t.Errorf("a key of %v/s: moved is %v, and the busiest partition has %.0f/s", hot, moved, busiest)
		}
	}
}

func TestOverflowErrors(t *testing.T) {
	for want, o := range map[string]salting.Overflow{
		"key rate 0":        {Decay: time.Second},
		"key rate NaN":      {KeyRate: math.NaN(), Decay: time.Second},
		"partition rate -1": {KeyRate: 1, PartitionRate: -1, Decay: time.Second},
		"decay 0s":          {KeyRate: 1},
		"decay 8761h":       {KeyRate: 1, Decay: 8761 * time.Hour},
		"key rate 1.5e+15":  {KeyRate: 1.5e15, Decay: time.Second},
		"not be negative":   {KeyRate: 1, Decay: time.Second, Topic: routers.Destination{Partitions: 1, Consumers: -1}},
		"fleet of -1":       {KeyRate: 1, Decay: time.Second, Fleet: -1},
		"one partition":     {KeyRate: 1, Decay: time.Second, Topic: routers.Destination{Name: "overflow"}},
	} {
		if _, err := o.Builder(plain(t, "java"))(users(t, 1), 4); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// movedKeys returns the keys that have a record on another partition than hashing gives them.
func movedKeys(t *testing.T, o salting.Overflow, keys *keytable.Table, n int, b *routers.Batch) map[int32]bool {
	java := plain(t, "java")
	hashed := route(build(t, java, keys, n), b)
	moved := map[int32]bool{}
	for i, slot := range route(build(t, o.Builder(java), keys, n), b) {
		if slot != hashed[i] {
			moved[b.Key[i]] = true
		}
	}
	return moved
}

// usualOverflow is the default for consumers that process 1,000 records per second.
var usualOverflow = salting.Overflow{KeyRate: 32, PartitionRate: 720, Decay: 2 * time.Second}

// Two keys share their partition with a bot, which sends most of the topic's 6,000/s. A key needs 50/s there, and not a
// tenth of the bot.
func TestOverflowMovesKeysAboveTheMovableRate(t *testing.T) {
	const n, topicRate, bot = 12, 6000, 0
	movable := usualOverflow.MovableRate(topicRate, n)
	assert.Assert(t, scalar.EqualWithinRel(movable, 50, 1e-9), movable)

	keys := users(t, 200)
	java := partition.Topic{}.WithDefaults().Client
	var neighbours []int32
	for key := range keys.Len() {
		if key != bot && java.Place(keys.Key(key), n) == java.Place(keys.Key(bot), n) {
			neighbours = append(neighbours, int32(key))
		}
	}
	above, below := neighbours[0], neighbours[1]

	b := new(routers.Batch)
	for i := range int64(20 * topicRate) {
		key := int32(bot)
		switch {
		case i%110 == 1: // 55/s
			key = above
		case i%140 == 2: // 43/s, which is above the key rate
			key = below
		}
		b.Time = append(b.Time, i*second/topicRate)
		b.Key = append(b.Key, key)
	}
	assert.DeepEqual(t, movedKeys(t, usualOverflow, keys, n, b), map[int32]bool{bot: true, above: true})
}

func TestMovableRateIsAtLeastTheKeyRate(t *testing.T) {
	assert.Equal(t, usualOverflow.MovableRate(6000, 48), 32.0)
	assert.Equal(t, salting.Overflow{KeyRate: 32}.MovableRate(6000, 1), 32.0, "without a budget, no share is needed")
}

// On every count, 400 equal keys keep the consumers a third busy. Each key then has 3%, 6% or 12% of the mean partition.
// These are the figures of "Ordinary keys under overflow" in bench/results/planner.md.
func TestOverflowMovesOrdinaryKeys(t *testing.T) {
	const ordinary, owners, hot = 400, 8, 0
	keys := users(t, 1+ordinary)
	withHotKey := func(keyRate float64) *routers.Batch { return poisson(keys.Len(), 2500, keyRate, owners, 30) }
	// After a stall of 20 s, ten times the rate takes every key above the key rate, and every partition above its budget.
	catchingUp := func(keyRate float64) *routers.Batch {
		const stalled, resumed = 5 * second, 25 * second
		b := poisson(keys.Len(), 0, keyRate, 1, 30)
		for i, due := range b.Time {
			if due > stalled {
				b.Time[i] = max(due, resumed+(due-stalled)/10)
			}
		}
		return b
	}
	const none = 1 + ordinary
	for name, c := range map[string]struct {
		records    func(keyRate float64) *routers.Batch
		firstOwned int32  // This key and all later ones each come from one of 8 producers.
		want       [3]int // on 12, 24 and 48 partitions
	}{
		"a hot key, and no owners":    {withHotKey, none, [3]int{0, 0, 3}},
		"a hot key from all owners":   {withHotKey, hot + 1, [3]int{27, 13, 3}},
		"a hot key from one owner":    {withHotKey, hot, [3]int{26, 10, 3}},
		"a lone producer catches up":  {catchingUp, none, [3]int{0, 0, 392}},
		"the owners catch up at once": {catchingUp, hot, [3]int{400, 400, 400}},
	} {
		var got [3]int
		for i, n := range []int{12, 24, 48} {
			b := c.records(float64(n) * 1000 / 3 / ordinary)
			for record, key := range b.Key {
				if key >= c.firstOwned {
					b.Source[record] = key % owners
				}
			}
			moved := movedKeys(t, usualOverflow, keys, n, b)
			delete(moved, hot)
			got[i] = len(moved)
		}
		assert.Check(t, got == c.want, "%s: %v ordinary keys moved, want %v", name, got, c.want)
	}
}

// A producer of a large fleet counts so few records that small keys can look large. The size of the batches has no effect.
func TestOverflowSimulatesAFleetWithoutSources(t *testing.T) {
	const n = 12
	keys, java := users(t, 200), plain(t, "java")
	b := poisson(keys.Len(), 2000, 10, 1, 10)
	o := usualOverflow
	o.Fleet = 200
	assert.Equal(t, len(movedKeys(t, o, keys, n, b)), 1, "the column has one producer")
	b.Source = nil
	assert.Assert(t, len(movedKeys(t, o, keys, n, b)) > 1)

	first, second := b.Part(0, 1000), b.Part(1000, b.Len())
	r := build(t, o.Builder(java), keys, n)
	inParts := slices.Concat(route(r, &first), route(r, &second))
	assert.Assert(t, slices.Equal(inParts, route(build(t, o.Builder(java), keys, n), b)))
}

// The router must decide as separate producers do that write to shared logs.
func TestOverflowRouterIsAFleetOfProducers(t *testing.T) {
	const n, delay = 4, int64(10 * time.Millisecond)
	keys, java := users(t, 5), plain(t, "java")
	b := poisson(keys.Len(), 400, 50, 3, 2)
	for i := range b.Key {
		b.Bytes = append(b.Bytes, int32(1+i%3))
		if i%3 == 0 {
			b.Key[i] = routers.NullKey
		}
	}
	usual := route(build(t, java, keys, n), b)
	for _, separate := range []int{0, 3} {
		o := salting.Overflow{KeyRate: 20, PartitionRate: 200, Decay: time.Second, ByBytes: true, Seed: 5}
		o.Topic.Partitions = separate
		slots := route(build(t, o.Builder(java), keys, n), b)
		assert.Assert(t, !slices.Equal(slots, usual))

		var producers []*salting.OverflowProducer
		for range 3 {
			p, err := o.NewProducer(n)
			assert.NilError(t, err)
			producers = append(producers, p)
			o.Seed++
		}
		offsets, acked := make([]int64, n+separate), 0
		for i, now := range b.Time {
			for ; b.Time[acked]+delay <= now; acked++ {
				slot := slots[acked]
				producers[b.Source[acked]].Acknowledge(slot, offsets[slot], b.Time[acked]+delay)
				offsets[slot]++
			}
			assert.Equal(t, slots[i], producers[b.Source[i]].Place(keyOf(keys, b.Key[i]), usual[i], b.Bytes[i], now), "record %d", i)
		}
	}
}
