package salting_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// compositions returns single and nested strategies. They need at least 4 partitions.
func compositions(c *partition.Client, hot hotkeys.Source) map[string]routers.Builder {
	key := routers.NewMapping(c, routers.DefaultUnkeyed(c))
	two := salting.TwoChoices{Client: c, Unkeyed: routers.DefaultUnkeyed(c), Seed: 3}.Builder()
	random := salting.Salted{Hot: hot, Salts: 3, Seed: 9}
	nextSalt := salting.Salted{Hot: hot, Salts: 4, Choose: salting.ByRoundRobin, Place: salting.Chosen}
	record := salting.Salted{Hot: hot, Salts: 5, Choose: salting.ByRecord}
	isolated := salting.SeparateTopic{Hot: hot, Partitions: 2}
	own := salting.SeparateTopic{Hot: hot, Partitions: 3, Name: "hot"}
	head := func(policy salting.HeadPolicy) routers.Builder {
		return salting.Heads{
			Client: c, Unkeyed: routers.DefaultUnkeyed(c), Policy: policy, Share: .1, Seed: 3,
		}.Builder()
	}
	// One record or two in the window make a key hot.
	detect := hotkeys.Threshold{Rate: 2.5e7, Window: 60, Counters: 8}
	online := func(choose salting.Choice, place salting.Place) salting.Salted {
		return salting.Salted{Detect: detect, Salts: 3, Choose: choose, Place: place, Seed: 9}
	}
	dedicated := salting.SeparateTopic{Detect: detect, Partitions: 2}
	both := dedicated
	both.Within = salting.Salted{Detect: hotkeys.Always(), Salts: 4, Place: salting.Chosen}.Builder(key)
	within := isolated
	within.Within = nextSalt.Builder(key)
	overflow := salting.Overflow{KeyRate: 1e-3, PartitionRate: 1e-2, Decay: time.Second}
	limiter := overflow
	limiter.Topic = routers.Destination{Partitions: 2}
	inPlace := salting.Isolated{Keys: salting.Table{on("user-1", 2), on("quiet", 0)}}
	return map[string]routers.Builder{
		"in place":                inPlace.Builder(key),
		"two choices in place":    inPlace.Builder(two),
		"in place over own topic": inPlace.Builder(own.Builder(key)),
		"salted over in place":    record.Builder(inPlace.Builder(key)),
		"overflow":                overflow.Builder(key),
		"overflow to a topic":     limiter.Builder(own.Builder(key)),
		"salted, random":          random.Builder(key),
		"salted, round robin":     nextSalt.Builder(key),
		"salted, by record":       record.Builder(key),
		"isolated":                isolated.Builder(key),
		"table":                   firstKeyOn(key, 1, 2, 3),
		"table over two choices":  firstKeyOn(two, 2),
		"own topic":               own.Builder(key),
		"two choices":             two,
		"w-choices":               head(salting.WChoices),
		"d-choices":               head(salting.DChoices),
		"w-choices in isolated":   isolated.Builder(head(salting.WChoices)),
		"salted, detected":        online(salting.ByRandom, salting.Hashed).Builder(key),
		"placed, detected":        online(salting.ByRoundRobin, salting.Chosen).Builder(key),
		"detected over two":       online(salting.ByRoundRobin, salting.Hashed).Builder(two),
		"isolated, detected":      dedicated.Builder(key),
		"isolated two, detected":  dedicated.Builder(two),
		"both, detected":          both.Builder(key),
		"detected over isolated":  online(salting.ByRecord, salting.Hashed).Builder(isolated.Builder(key)),
		"salted in isolated":      within.Builder(key),
		"two choices in isolated": isolated.Builder(two),
		"salted over two choices": random.Builder(two),
		"salted over isolated":    record.Builder(isolated.Builder(key)),
		"salted over salted":      random.Builder(nextSalt.Builder(key)),
		"isolated over own topic": isolated.Builder(own.Builder(key)),
		"placed over own topic":   nextSalt.Builder(own.Builder(key)),
	}
}

// Routing must be deterministic, independent of batch boundaries, and consistent with Splits and
// Fixed.
func TestBatchesAndSplits(t *testing.T) {
	keys := users(t, 40)
	c := client(t, "librdkafka")
	testmode.Check(t, func(t *rapid.T) {
		source, err := hotkeys.Top(rates(t), 3)
		if err != nil {
			t.Fatal(err)
		}
		n := rapid.IntRange(4, 9).Draw(t, "partitions")
		b := stream(t)
		length := rapid.IntRange(1, 60).Draw(t, "batch length")
		builders := compositions(c, source)
		for _, name := range slices.Sorted(maps.Keys(builders)) {
			t.Log(name)
			newRouter := func() routers.Router {
				r, err := builders[name](keys, n)
				if err != nil {
					t.Fatal(err)
				}
				return r
			}
			r := newRouter()
			want := route(r, b)
			cut, got := newRouter(), make([]int32, b.Len())
			for from := 0; from < b.Len(); {
				to := min(from+length, b.Len())
				part := b.Part(from, to)
				cut.Route(&part, got[from:to])
				from = to
			}
			if !slices.Equal(got, want) {
				t.Fatalf("cut into batches: %v, want %v", got, want)
			}
			// Skipping the records whose key has a fixed slot must not change where other
			// records go.
			alone := newRouter()
			for i, k := range b.Key {
				if k != routers.NullKey {
					if slot, ok := routers.FixedSlot(alone, int(k)); ok {
						if slot != want[i] {
							t.Fatalf("user-%d is fixed on %d, but record %d is on %d", k, slot, i, want[i])
						}
						continue
					}
				}
				part := b.Part(i, i+1)
				if got := route(alone, &part)[0]; got != want[i] {
					t.Fatalf("without the records of fixed keys record %d is on %d, want %d", i, got, want[i])
				}
			}
			slots := routers.LayoutOf(r, n).Slots()
			first := map[int32]int32{}
			for i, slot := range want {
				if slot < 0 || int(slot) >= slots {
					t.Fatalf("record %d is on slot %d of %d", i, slot, slots)
				}
				key := b.Key[i]
				if key == routers.NullKey || routers.SplitsKey(r, int(key)) {
					continue
				}
				if was, ok := first[key]; ok && was != slot {
					t.Fatalf("user-%d is on %d and %d, but Splits is false", key, was, slot)
				}
				first[key] = slot
			}
		}
	})
}

// keyOf returns the bytes of a key in a batch.
func keyOf(keys *keytable.Table, key int32) []byte {
	if key == routers.NullKey {
		return nil
	}
	return keys.Key(int(key))
}

// RouteKey must place a key outside the table as Route would if the table contained it. One of the keys is hot.
func TestRouteKeyMatchesRoute(t *testing.T) {
	known, all := users(t, 10), users(t, 16)
	add(t, all, "") // librdkafka does not hash this key.
	pattern := []int32{10, 11, 10, 12, routers.NullKey, 13, 10, 14, 15, 16, 10}
	for name, builder := range compositions(client(t, "librdkafka"), hotkeys.List(2, 5)) {
		r, want := build(t, builder, known, 9).(routers.KeyRouter), build(t, builder, all, 9)
		for i, key := range slices.Repeat(pattern, 20) {
			b := batch(key)
			b.First, b.Source = i, []int32{int32(i % 2)}
			b.Time[0] = int64(i/30) * int64(20*time.Millisecond)
			assert.Equal(t, r.RouteKey(keyOf(all, key), b), route(want, b)[0], "%s, record %d", name, i)
		}
	}
}

func TestRejectedKeys(t *testing.T) {
	for name, builder := range compositions(client(t, "kinesis"), hotkeys.List(0)) {
		_, err := builder(table(t, "a", "\xff"), 9)
		assert.ErrorContains(t, err, "not valid UTF-8", name)

		r := build(t, builder, users(t, 2), 9).(routers.KeyRouter)
		for range 3 { // The key becomes hot.
			assert.Equal(t, r.RouteKey([]byte{0xff}, batch(0)), int32(-1), name)
			assert.Equal(t, r.RouteKey(nil, batch(routers.NullKey)), int32(-1), name)
		}
	}
}

// TestBatchesAndSplits would also pass if no key were fixed and all were split. That would make a simulation slow, and
// report keys as unordered. Key 0 is always hot, key 1 for a while, and key 2 never.
func TestWhichKeysAreFixed(t *testing.T) {
	hot, err := hotkeys.AboveRate(hotkeys.Rates{
		Base: []float64{9, 0, 0}, Windows: []hotkeys.Window{{Key: 1, From: 5, To: 9, Rate: 9}},
	}, 1)
	assert.NilError(t, err)
	builders := compositions(client(t, "java"), hot)
	for name, want := range map[string][3]bool{
		"in place":           {true, true, true},
		"salted, random":     {false, false, true},
		"table":              {false, true, true},
		"own topic":          {true, false, true},
		"salted in isolated": {false, false, true},
		"isolated, detected": {},
		"salted, detected":   {},
		"w-choices":          {},
	} {
		for n := 4; n < 10; n++ {
			r := build(t, builders[name], users(t, 3), n)
			for key := range want {
				_, fixed := routers.FixedSlot(r, key)
				assert.Equal(t, fixed, want[key], "%s, key %d", name, key)
				assert.Equal(t, routers.SplitsKey(r, key), !want[key], "%s, key %d", name, key)
			}
		}
	}
}

// A router that takes over in the middle of a stream must go on as the first one would have.
func TestStatePassesThroughWrappers(t *testing.T) {
	detect := hotkeys.Threshold{Rate: 2, Window: 10 * second, Counters: 8}
	salted := salting.Salted{Detect: detect, Salts: 7, Choose: salting.ByRoundRobin}.Builder(plain(t, "java"))
	for name, builder := range map[string]routers.Builder{
		"salted":         salted,
		"in place":       salting.Isolated{Keys: salting.Table{on("quiet", 0)}}.Builder(salted),
		"main topic":     salting.SeparateTopic{Hot: hotkeys.List(), Partitions: 9}.Builder(salted),
		"separate topic": salting.SeparateTopic{Detect: detect, Partitions: 9}.Builder(salted),
	} {
		b, keys := batch(repeat(0, 50)...), users(t, 1)
		whole, before, after := build(t, builder, keys, 12), build(t, builder, keys, 12), build(t, builder, keys, 12)
		route(whole, b)
		route(before, b)
		routers.TransferState(before, after)
		b.Time = slices.Repeat([]int64{second}, b.Len())
		assert.Check(t, slices.Equal(route(after, b), route(whole, b)), name)
	}
}

func TestRoutingDoesNotAllocate(t *testing.T) {
	keys := users(t, 100)
	hot, err := hotkeys.Top(hotkeys.Rates{
		Base: make([]float64, 100), Windows: []hotkeys.Window{
			{Key: 3, From: 0, To: 500, Rate: 5}, {Key: 7, From: 600, To: 900, Rate: 7},
		},
	}, 3)
	if err != nil {
		t.Fatal(err)
	}
	b := new(routers.Batch)
	for i := range 1024 {
		b.Time = append(b.Time, int64(i))
		b.Key = append(b.Key, int32(routers.Draw(1, 2, 3, i)%11)-1)
		b.Source = append(b.Source, int32(i%5))
	}
	slots := make([]int32, b.Len())
	for name, builder := range compositions(client(t, "librdkafka"), hot) {
		r := build(t, builder, keys, 9)
		for range 3 {
			r.Route(b, slots)
		}
		if got := testing.AllocsPerRun(5, func() { r.Route(b, slots) }); got > 0 {
			t.Errorf("%s: %v allocations per batch", name, got)
		}
	}
}
