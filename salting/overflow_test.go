package salting_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// poisson returns random arrivals from random producers. Key 0 has the rate hot, and the other keys have the rate
// small each.
func poisson(keys int, hot, small float64, producers, seconds int) *partition.Batch {
	random := rand.New(rand.NewPCG(1, 2))
	total := hot + small*float64(keys-1)
	b := new(partition.Batch)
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

func TestOverflowKnownAnswers(t *testing.T) {
	keys := users(t, 1)
	java := plain(t, "java")
	home := route(build(t, java, keys, 4), batch(0))[0]
	for name, row := range map[string]struct {
		overflow salting.Overflow
		size     int32
		stay     int // records of a sudden burst before the first one moves
	}{
		// The bucket holds 10 records and the largest margin.
		"no budget": {overflow: salting.Overflow{KeyRate: 1}, stay: 26},
		// The partition accepts 10 records, and the bucket holds 10 + 2*10/4.
		"the bucket decides": {overflow: salting.Overflow{KeyRate: 1, PartitionRate: 2}, stay: 15},
		// The partition accepts 100/s for half of the decay time.
		"the budget decides": {overflow: salting.Overflow{KeyRate: 1, PartitionRate: 100}, stay: 500},
		"five producers":     {overflow: salting.Overflow{KeyRate: 1, PartitionRate: 100, Producers: 5}, stay: 100},
		"the smallest margin": {
			overflow: salting.Overflow{KeyRate: 1, PartitionRate: 2, Producers: 100}, stay: 2,
		},
		"bytes": {overflow: salting.Overflow{KeyRate: 1000, PartitionRate: 1e5, ByBytes: true}, size: 2000, stay: 250},
	} {
		row.overflow.Decay = 10 * time.Second
		b := &partition.Batch{Time: make([]int64, 600), Key: repeat(0, 600), Bytes: repeat(row.size, 600)}
		slots := route(build(t, row.overflow.Builder(java), keys, 4), b)
		if got := slices.IndexFunc(slots, func(slot int32) bool { return slot != home }); got != row.stay {
			t.Errorf("%s: record %d is the first to move, want %d", name, got, row.stay)
		}
	}
}

// The hot key has three times the budget of a partition, and every other key has half the key rate.
func TestOverflowHoldsTheBudget(t *testing.T) {
	const n, seconds, budget = 12, 120, 720
	keys := users(t, 200)
	java := plain(t, "java")
	for _, producers := range []int{1, 5, 100} {
		b := poisson(keys.Len(), 3*budget, 15, producers, seconds)
		for i := 0; i < b.Len(); i += 50 {
			b.Key[i] = partition.NullKey
		}
		o := salting.Overflow{KeyRate: 30, PartitionRate: budget, Decay: 20 * time.Second, Producers: producers}
		hashed := route(build(t, java, keys, n), b)
		var late [n]float64 // rates in the second half
		for i, slot := range route(build(t, o.Builder(java), keys, n), b) {
			if slot != hashed[i] && b.Key[i] != 0 {
				t.Fatalf("%d producers: record %d of the small or null key %d moved", producers, i, b.Key[i])
			}
			if b.Time[i] >= seconds/2*1e9 {
				late[slot] += 2.0 / seconds
			}
		}
		if busiest := slices.Max(late[:]); math.Abs(busiest/budget-1) > 0.03 {
			t.Errorf("%d producers: the busiest partition has %.0f/s, want %d/s", producers, busiest, budget)
		}
	}
}

// Four times as many keys as there are buckets have exceeded the key rate for some time when a large key appears.
func TestOverflowFindsNewKeyAmongManyFrequentOnes(t *testing.T) {
	const n = 4
	keys := users(t, 4000)
	b := poisson(keys.Len(), 300, 10, 1, 30)
	for i, key := range b.Key {
		if key == 0 && b.Time[i] < 25e9 {
			b.Key[i] = partition.NullKey
		}
	}
	o := salting.Overflow{KeyRate: 5, Decay: 20 * time.Second, Topic: partition.Destination{Partitions: 1}}
	diverted := 0
	for i, slot := range route(build(t, o.Builder(plain(t, "java")), keys, n), b) {
		if b.Key[i] == 0 && slot == n {
			diverted++
		}
	}
	if diverted < 1000 {
		t.Errorf("%d of about 1,500 records of the new key moved", diverted)
	}
}

func TestOverflowLeavesCalmTraffic(t *testing.T) {
	keys := users(t, 200)
	java := plain(t, "java")
	b := poisson(keys.Len(), 300, 10, 5, 60) // The hot key has ten times the key rate, but its partition has room.
	o := salting.Overflow{KeyRate: 30, PartitionRate: 720, Decay: 20 * time.Second, Producers: 5}
	if !slices.Equal(route(build(t, o.Builder(java), keys, 12), b), route(build(t, java, keys, 12), b)) {
		t.Error("a record moved")
	}
}

// With a separate topic and no budget, the router is a rate limiter per key. There are far more keys than buckets.
func TestOverflowAsLimiter(t *testing.T) {
	keys := users(t, 100_000)
	b := poisson(keys.Len(), 100, 0.1, 1, 30)
	topic := partition.Destination{Name: "overflow", Partitions: 2, Consumers: 1}
	r := build(t, salting.Overflow{KeyRate: 20, Decay: time.Second, Topic: topic}.Builder(plain(t, "java")), keys, 4)
	if got := partition.LayoutOf(r, 4); !slices.Equal(got, partition.Layout{{Partitions: 4}, topic}) {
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
	const allowed = 20*30 + 20 + 16
	if kept := slices.Max(hot[:4]); kept < allowed-3 || kept > allowed {
		t.Errorf("%d records of the hot key stayed, want %d", kept, allowed)
	}
	if hot[4] < 1000 || hot[5] < 1000 {
		t.Errorf("the separate topic has %v records, want about 1,200 each", hot[4:])
	}
}

func TestOverflowProducersBreakTiesDifferently(t *testing.T) {
	const n, each = 16, 18 // Only the last record of each producer moves.
	o := salting.Overflow{KeyRate: 1, Decay: time.Second}
	keys := users(t, 1)
	var targets []int32
	for producer := range int32(8) {
		b := &partition.Batch{Time: make([]int64, each), Key: repeat(0, each), Source: repeat(producer, each)}
		o.Seed = 0
		slots := route(build(t, o.Builder(plain(t, "java")), keys, n), b)
		targets = append(targets, slots[each-1])

		b.Source = nil
		o.Seed = uint64(producer)
		if alone := route(build(t, o.Builder(plain(t, "java")), keys, n), b); !slices.Equal(alone, slots) {
			t.Errorf("producer %d chose %v, but %v with that seed", producer, slots, alone)
		}
	}
	if distinct, _ := spread(targets); distinct < 7 {
		t.Errorf("eight producers chose %v", targets)
	}
}

// The reference counts tokens in a map and recomputes every load from the whole history. Its rates and times are
// chosen so that floating-point numbers are exact.
func TestOverflowMatchesReference(t *testing.T) {
	const n, tick = 5, 125 * time.Millisecond
	keys := users(t, 4)
	java := plain(t, "java")
	diverted := 0
	rapid.Check(t, func(r *rapid.T) {
		o := salting.Overflow{
			KeyRate:       rapid.SampledFrom([]float64{0.5, 2, 8}).Draw(r, "key rate"),
			PartitionRate: rapid.SampledFrom([]float64{0, 1.3, 7.7, 21.1}).Draw(r, "budget"),
			Decay:         2 * time.Second,
			Producers:     rapid.IntRange(1, 2).Draw(r, "producers"),
		}
		b := new(partition.Batch)
		now := int64(0)
		for range rapid.IntRange(0, 200).Draw(r, "records") {
			if rapid.IntRange(0, 9).Draw(r, "pause") == 5 && now < 7e9 { // Counts keep eight halvings exactly.
				now += int64(tick) * rapid.Int64Range(1, 12).Draw(r, "ticks")
			}
			b.Time = append(b.Time, now)
			b.Key = append(b.Key, rapid.Int32Range(0, 3).Draw(r, "key"))
			b.Source = append(b.Source, rapid.Int32Range(0, 1).Draw(r, "producer"))
		}
		hashed := route(build(t, java, keys, n), b)
		slots := route(build(t, o.Builder(java), keys, n), b)

		rate, budget := o.KeyRate/float64(o.Producers), o.PartitionRate/float64(o.Producers)
		depth := 2*rate + 16
		if budget > 0 {
			depth = 2*rate + min(max(2*budget/4, 2), 16)
		}
		type bucket struct{ used, at float64 }
		buckets := map[[2]int32]bucket{}
		for i, slot := range slots {
			seconds, id := float64(b.Time[i])/1e9, [2]int32{b.Source[i], b.Key[i]}
			used := max(0, buckets[id].used-rate*(seconds-buckets[id].at))
			empty := used+1 > depth
			if !empty {
				buckets[id] = bucket{used: used + 1, at: seconds}
			}
			var loads [n]float64
			for j := range i {
				if b.Source[j] == b.Source[i] {
					loads[slots[j]] += math.Ldexp(1, int(b.Time[j]/1e9-b.Time[i]/1e9))
				}
			}
			if !empty || loads[hashed[i]] < budget*(1+math.Mod(seconds, 1)) {
				if slot != hashed[i] {
					r.Fatalf("record %d moved", i)
				}
				continue
			}
			diverted++
			if loads[slot] > slices.Min(loads[:]) {
				r.Fatalf("record %d went to partition %d, and the loads are %v", i, slot, loads)
			}
		}
	})
	if diverted < 100 {
		t.Errorf("only %d records were diverted", diverted)
	}
}

func TestOverflowErrors(t *testing.T) {
	for want, o := range map[string]salting.Overflow{
		"key rate 0":        {Decay: time.Second},
		"key rate NaN":      {KeyRate: math.NaN(), Decay: time.Second},
		"partition rate -1": {KeyRate: 1, PartitionRate: -1, Decay: time.Second},
		"decay 0s":          {KeyRate: 1},
		"-1 producers":      {KeyRate: 1, Decay: time.Second, Producers: -1},
		"one partition":     {KeyRate: 1, Decay: time.Second, Topic: partition.Destination{Name: "overflow"}},
	} {
		if _, err := o.Builder(plain(t, "java"))(users(t, 1), 4); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
