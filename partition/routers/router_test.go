package routers

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat/distuv"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

func table(t testing.TB, keys ...string) *keytable.Table {
	t.Helper()
	table := new(keytable.Table)
	for _, key := range keys {
		if _, err := table.Add([]byte(key), 0, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	return table
}

func build(t testing.TB, b Builder, keys *keytable.Table, n int) Router {
	t.Helper()
	r, err := b(keys, n)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// keyless returns null-key records at a fixed interval, rotating over the producers.
func keyless(records, sources int, step time.Duration, bytes int32) *Batch {
	b := new(Batch)
	for i := range records {
		b.Time = append(b.Time, int64(i)*int64(step))
		b.Key = append(b.Key, NullKey)
		b.Source = append(b.Source, int32(i%sources))
		b.Bytes = append(b.Bytes, bytes)
	}
	return b
}

func route(r Router, b *Batch) []int32 {
	slots := make([]int32, b.Len())
	r.Route(b, slots)
	return slots
}

func client(t testing.TB, name string) *partition.Client {
	t.Helper()
	c, err := partition.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestMappingAgreesWithClients uses partitions recorded from the real clients.
func TestMappingAgreesWithClients(t *testing.T) {
	keys := table(t, "user-1042", "user-8831", "user-2207", "user-77519")
	b := &Batch{Time: make([]int64, 6), Key: []int32{3, 0, 1, 2, 0, 3}}
	for name, want := range map[string][]int32{
		"java":           {6, 4, 3, 7, 4, 6},
		"librdkafka":     {0, 9, 10, 10, 9, 0},
		"sarama":         {4, 6, 1, 4, 6, 4},
		"kafkajs-legacy": {1, 4, 8, 1, 4, 1},
	} {
		c := client(t, name)
		r := build(t, NewMapping(c, DefaultUnkeyed(c)), keys, 12)
		if got := route(r, b); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
		for i := range keys.Len() {
			if SplitsKey(r, i) {
				t.Errorf("%s: key %d may be split", name, i)
			}
		}
	}
}

// TestMappingMatchesPlace checks Route, Splits and Fixed against Client.Place for every client.
func TestMappingMatchesPlace(t *testing.T) {
	keys := table(t, "")
	for i := range 500 {
		if _, err := keys.Add(fmt.Appendf(nil, "user-%d", i), 0, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range partition.Clients() {
		keys := keys
		if c.Empty == partition.Refused {
			keys = table(t, "a", "b", "c")
		}
		for _, n := range []int{1, 2, 7, 12, 100, 128, 129, 1 << 15, 1<<15 + 1, 1 << 16} {
			if c.Allows(n) != nil {
				continue
			}
			r := build(t, NewMapping(c, DefaultUnkeyed(c)), keys, n)
			b := &Batch{Time: make([]int64, keys.Len())}
			for i := range keys.Len() {
				b.Key = append(b.Key, int32(i))
			}
			if c.Null != partition.Refused {
				b.Time, b.Key = append(b.Time, 0), append(b.Key, NullKey)
			}
			for i, slot := range route(r, b) {
				var key []byte
				if b.Key[i] != NullKey {
					key = keys.Key(int(b.Key[i]))
				}
				want := c.Place(key, n)
				if p, ok := want.Partition(); ok && int32(p) != slot || slot < 0 || int(slot) >= n {
					t.Fatalf("%s, n=%d: %q goes to %d, want %v", c.Name, n, key, slot, want)
				}
				if key != nil && SplitsKey(r, int(b.Key[i])) != (!want.Decided() && n > 1) {
					t.Fatalf("%s, n=%d: splits %q: %v, but it is placed %v", c.Name, n, key, SplitsKey(r, int(b.Key[i])), want)
				}
				if key == nil {
					continue
				}
				if fixed, ok := FixedSlot(r, int(b.Key[i])); ok != want.Decided() || ok && fixed != slot {
					t.Fatalf("%s, n=%d: %q is fixed on %d, %v, but it is placed %v", c.Name, n, key, fixed, ok, want)
				}
			}
		}
	}
}

func TestMappingReportsRejectedKey(t *testing.T) {
	c := client(t, "spring-hashcode")
	_, err := NewMapping(c, DefaultUnkeyed(c))(table(t, "good", "bad\xff", "worse\xff"), 3)
	if err == nil || !strings.Contains(err.Error(), `key 1, "bad\xff": not valid UTF-8`) {
		t.Errorf("got error %v, want the first invalid key and the reason", err)
	}
	r := build(t, NewMapping(c, DefaultUnkeyed(c)), table(t, "good"), 3)
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "spring-hashcode rejects null keys") {
			t.Errorf("null key: got panic %s", got)
		}
	}()
	route(r, keyless(1, 1, 0, 1))
}

func TestRoutersRefuseParametersOutOfRange(t *testing.T) {
	java := client(t, "java")
	good := DefaultUnkeyed(java)
	for want, change := range map[string]func(u *Unkeyed){
		"Unkeyed.Until 7":     func(u *Unkeyed) { u.Until = 7 },
		"batch size of 0":     func(u *Unkeyed) { u.BatchBytes = 0 },
		"batch size of -1":    func(u *Unkeyed) { u.BatchBytes = -1 },
		"linger of -1ns is":   func(u *Unkeyed) { u.Linger = -1 },
		"linger of -1ns on a": func(u *Unkeyed) { u.RandomLinger = -1 },
		"record size of 0":    func(u *Unkeyed) { u.RecordBytes = 0 },
	} {
		u := good
		change(&u)
		for name, b := range map[string]Builder{"key-hash": NewMapping(java, u), "sticky": NewSticky(u)} {
			if _, err := b(new(keytable.Table), 3); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%s: error %v, want %q", name, err, want)
			}
		}
	}
	flink := client(t, "flink")
	for name, b := range map[string]Builder{"key-hash": NewMapping(java, good), "sticky": NewSticky(good), "round-robin": NewRoundRobin()} {
		if _, err := b(new(keytable.Table), 0); err == nil {
			t.Errorf("%s accepted 0 partitions", name)
		}
	}
	if _, err := NewMapping(flink, good)(new(keytable.Table), flink.MaxCount+1); err == nil {
		t.Error("flink accepted more subtasks than key groups")
	}
}

func TestRoundRobinTakesTurnsForEachProducer(t *testing.T) {
	b := keyless(9, 1, 0, 1)
	b.Source = []int32{0, 0, 1, 0, 0, 4, 1, 0, 1}
	if got, want := route(build(t, NewRoundRobin(), nil, 3), b), []int32{0, 1, 0, 2, 0, 0, 1, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	// Keyed records do not advance the round-robin counter.
	b.Key = []int32{NullKey, 0, NullKey, 0, NullKey, 0, 0, 0, NullKey}
	c := client(t, "kafkajs")
	r := build(t, NewMapping(c, DefaultUnkeyed(c)), table(t, "user-1042"), 6)
	if got, want := route(r, b), []int32{0, 4, 0, 4, 1, 4, 4, 4, 1}; !slices.Equal(got, want) {
		t.Errorf("kafkajs: %v, want %v", got, want)
	}
}

// switchPoints returns the indexes at which the slot changes.
func switchPoints(slots []int32) (ends []int) {
	for i := 1; i < len(slots); i++ {
		if slots[i] != slots[i-1] {
			ends = append(ends, i)
		}
	}
	return ends
}

// With 1000-byte records, the 17th reaches the limit of 16384 bytes. The producer then picks a new
// partition, which is the same one with probability 1/n.
func TestStickyUntilBytes(t *testing.T) {
	const n, turns = 8, 4000
	b := keyless(17*turns, 1, time.Millisecond, 1000)
	slots := route(build(t, NewSticky(javaUnkeyed), nil, n), b)
	ends := switchPoints(slots)
	for _, end := range ends {
		if end%17 != 0 {
			t.Fatalf("switched partition after record %d, want a multiple of 17", end)
		}
	}
	// Each trial switches with probability 7/8. The tolerance is six standard deviations.
	if want := (turns - 1) * (n - 1) / n; !scalar.EqualWithinAbs(float64(len(ends)), float64(want), 125) {
		t.Errorf("%d changes of partition, want about %d", len(ends), want)
	}
}

// A 16384-byte batch holds 16 records of 1000 bytes, so the 17th goes to another partition.
func TestStickyUntilBatch(t *testing.T) {
	u := stickyPerBatch()
	u.Linger = time.Hour
	b := keyless(16*1000, 1, time.Millisecond, 1000)
	slots := route(build(t, NewSticky(u), nil, 8), b)
	for i, end := range switchPoints(slots) {
		if end != 16*(i+1) {
			t.Fatalf("batch %d ends after record %d, want %d", i, end, 16*(i+1))
		}
	}
	if got := len(switchPoints(slots)); got != 999 {
		t.Errorf("%d changes of partition, want 999", got)
	}

	// An oversized record gets its own batch.
	big := keyless(50, 1, time.Millisecond, 20_000)
	if got := len(switchPoints(route(build(t, NewSticky(u), nil, 8), big))); got != 49 {
		t.Errorf("%d changes of partition between 50 records larger than a batch, want 49", got)
	}
	if got := len(switchPoints(route(build(t, NewSticky(u), nil, 1), big))); got != 0 {
		t.Errorf("%d switches on a single-partition topic", got)
	}
}

// Sixteen records of 1024 bytes fill a batch exactly, so both sticky modes keep them together.
func TestStickyBatchesFillExactly(t *testing.T) {
	b := keyless(16*200, 1, time.Microsecond, 1024)
	for _, u := range []Unkeyed{javaUnkeyed, stickyPerBatch()} {
		u.Linger = time.Hour
		ends := switchPoints(route(build(t, NewSticky(u), nil, 50), b))
		for _, end := range ends {
			if end%16 != 0 {
				t.Fatalf("until %v: switched partition after record %d, want a multiple of 16", u.Until, end)
			}
		}
		if len(ends) < 180 { // a few of the 199 draws repeat the partition
			t.Errorf("until %v: %d changes of partition", u.Until, len(ends))
		}
	}
}

// At one record per millisecond, a linger of 5 ms gives batches of five records.
func TestStickyBatchEndsWithLinger(t *testing.T) {
	for linger, records := range map[time.Duration]int{0: 1, 5 * time.Millisecond: 5} {
		u := stickyPerBatch()
		u.Linger = linger
		ends := switchPoints(route(build(t, NewSticky(u), nil, 8), keyless(1000, 1, time.Millisecond, 10)))
		if len(ends) != 1000/records-1 || ends[0] != records {
			t.Errorf("linger %v: %d changes of partition, the first after %d records, want %d and %d",
				linger, len(ends), ends[0], 1000/records-1, records)
		}
	}
}

// librdkafka switches after more than 10 ms, which is every 11 records at one record per
// millisecond.
func TestStickyRandomKeepsForLinger(t *testing.T) {
	c := client(t, "librdkafka")
	const n, turns = 8, 4000
	r := build(t, NewMapping(c, DefaultUnkeyed(c)), table(t, ""), n)
	b := keyless(11*turns, 1, time.Millisecond, 10)
	for i := range b.Key {
		b.Key[i] = int32(i%2) - 1 // null and empty keys share the partition
	}
	ends := switchPoints(route(r, b))
	for _, end := range ends {
		if end%11 != 0 {
			t.Fatalf("switched partition after record %d, want a multiple of 11", end)
		}
	}
	if want := (turns - 1) * (n - 1) / n; !scalar.EqualWithinAbs(float64(len(ends)), float64(want), 125) {
		t.Errorf("%d changes of partition, want about %d", len(ends), want)
	}
	if !SplitsKey(r, 0) {
		t.Error("SplitsKey is false for the empty key")
	}
}

// TestRandomPartitionsAreUniform uses a chi-squared test with α = 1e-6, and checks that it would
// detect a 5% bias.
func TestRandomPartitionsAreUniform(t *testing.T) {
	c := client(t, "sarama")
	const n, records = 12, 600_000
	b := &Batch{Time: make([]int64, records), Key: slices.Repeat([]int32{NullKey}, records)}
	for seed := range uint64(2) {
		u := DefaultUnkeyed(c)
		u.Seed = seed
		counts := make([]float64, n)
		for _, slot := range route(build(t, NewMapping(c, u), noKeys, n), b) {
			counts[slot]++
		}
		chi := func() (sum float64) {
			for _, count := range counts {
				sum += (count - records/n) * (count - records/n) / (records / n)
			}
			return sum
		}
		limit := distuv.ChiSquared{K: n - 1}.Quantile(1 - 1e-6)
		if got := chi(); got > limit {
			t.Errorf("seed %d: chi-square %.1f of %v, want at most %.1f", seed, got, counts, limit)
		}
		counts[0] += 0.05 * records / n
		if got := chi(); got <= limit {
			t.Errorf("seed %d: chi-square %.1f missed a 5%% bias", seed, got)
		}
	}
}

var noKeys = new(keytable.Table)

func TestProducersAreIndependent(t *testing.T) {
	for name, builder := range routers(t) {
		both := keyless(4000, 2, time.Millisecond/2, 700)
		all := route(build(t, builder, noKeys, 7), both)
		for i := range both.Source {
			both.Source[i] = 0
		}
		if slices.Equal(all, route(build(t, builder, noKeys, 7), both)) && name != "mapping/sarama" {
			t.Errorf("%s: two producers share their state", name)
		}
	}
}

// routers returns one Builder for each rule.
func routers(t testing.TB) map[string]Builder {
	builders := map[string]Builder{
		"round-robin":      NewRoundRobin(),
		"sticky per bytes": NewSticky(javaUnkeyed),
		"sticky per batch": NewSticky(stickyPerBatch()),
	}
	for _, name := range []string{"java", "librdkafka", "sarama", "kafkajs"} {
		c := client(t, name)
		builders["mapping/"+name] = NewMapping(c, DefaultUnkeyed(c))
	}
	return builders
}

// TestRoutingDoesNotDependOnBatches checks that random batch boundaries and RouteKey give the same
// slots.
func TestRoutingDoesNotDependOnBatches(t *testing.T) {
	keys := table(t, "", "user-1042", "user-8831", "user-2207")
	for name, builder := range routers(t) {
		t.Run(name, testmode.MakeCheck(func(t *rapid.T) {
			n := rapid.IntRange(1, 9).Draw(t, "partitions")
			b := &Batch{Slice: rapid.Int64Range(0, 5).Draw(t, "slice")}
			for now := int64(0); len(b.Time) < 200; {
				now += rapid.Int64Range(0, 20_000_000).Draw(t, "gap")
				b.Time = append(b.Time, now)
				b.Key = append(b.Key, rapid.Int32Range(NullKey, 3).Draw(t, "key"))
				b.Source = append(b.Source, rapid.Int32Range(0, 3).Draw(t, "source"))
				b.Bytes = append(b.Bytes, rapid.Int32Range(0, 9000).Draw(t, "bytes"))
			}
			newRouter := func() Router {
				r, err := builder(keys, n)
				if err != nil {
					t.Fatal(err)
				}
				return r
			}
			want := route(newRouter(), b)
			cut, single := newRouter(), newRouter().(KeyRouter)
			got := make([]int32, b.Len())
			for from := 0; from < b.Len(); {
				to := min(from+rapid.IntRange(1, 60).Draw(t, "length"), b.Len())
				part := b.Part(from, to)
				cut.Route(&part, got[from:to])
				from = to
			}
			if !slices.Equal(got, want) {
				t.Fatalf("cut into batches: %v, want %v", got, want)
			}
			for i := range b.Len() {
				one := b.Part(i, i+1)
				var key []byte
				if k := one.Key[0]; k != NullKey {
					key = keys.Key(int(k))
				}
				one.Key = nil
				got[i] = single.RouteKey(key, &one)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("RouteKey: got %v, want %v", got, want)
			}
		}))
	}
}

func TestRoutingDoesNotAllocate(t *testing.T) {
	for name, builder := range routers(t) {
		r := build(t, builder, table(t, "user-1042"), 12)
		b := keyless(4096, 5, time.Millisecond, 800)
		slots := make([]int32, b.Len())
		if got := testing.AllocsPerRun(5, func() { r.Route(b, slots) }); got > 0 {
			t.Errorf("%s: %v allocations per batch", name, got)
		}
	}
}

func TestBatchPart(t *testing.T) {
	b := keyless(10, 3, 1, 5)
	b.Slice, b.First = 4, 100
	part := b.Part(3, 7)
	if part.Slice != 4 || part.First != 103 || part.Len() != 4 || part.Time[0] != 3 || part.Source[0] != 0 || part.Tenant != nil || part.Entity != nil {
		t.Errorf("part %+v", part)
	}
}

// stickyPerBatch returns the defaults of Java 2.4 to 3.2 (KIP-480).
func stickyPerBatch() Unkeyed {
	u := javaUnkeyed
	u.Until, u.Linger = UntilBatch, 0
	return u
}

func TestLayoutSlots(t *testing.T) {
	l := Layout{{Partitions: 3}, {Name: "hot", Partitions: 2, Consumers: 2}}
	if l.Slots() != 5 {
		t.Fatalf("%d slots, want 5", l.Slots())
	}
	for slot, want := range [][2]int{{0, 0}, {0, 1}, {0, 2}, {1, 0}, {1, 1}} {
		if topic, partition := l.At(slot); topic != want[0] || partition != want[1] {
			t.Errorf("slot %d is partition %d of topic %d, want %v", slot, partition, topic, want)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("slot 5 of 5 did not panic")
		}
	}()
	l.At(5)
}

func TestSlotsInAGrownLayout(t *testing.T) {
	before, after := Layout{{Partitions: 2}, {Partitions: 2}}, Layout{{Partitions: 5}, {Partitions: 3}}
	assert.DeepEqual(t, before.SlotsIn(after), []int32{0, 1, 5, 6})
}

func TestOptionalColumnsOfABatch(t *testing.T) {
	b := Batch{Time: []int64{1}, Key: []int32{2}}
	assert.Equal(t, fmt.Sprint(b.SendTimes(), b.Entities()), "[1] [2]")
	b.Sent, b.Entity = []int64{3}, []int32{4}
	assert.Equal(t, fmt.Sprint(b.SendTimes(), b.Entities()), "[3] [4]")
}

func TestRouterWithoutOptionalMethods(t *testing.T) {
	var r struct{ Router }
	assert.Equal(t, fmt.Sprint(FixedSlot(r, 0)), "0 false")
	assert.Check(t, SplitsKey(r, 0))
	assert.Check(t, IgnoresKey(r, nil) && !IgnoresKey(r, []byte{}))
	assert.DeepEqual(t, LayoutOf(r, 6), Layout{{Partitions: 6}})
}

func TestRouteKey(t *testing.T) {
	for _, row := range []struct {
		client  string
		key     []byte
		slots   [2]int32 // of two records
		ignored bool
	}{
		{"java", []byte("user-1042"), [2]int32{4, 4}, false},
		{"java", []byte("user-77519"), [2]int32{0, 0}, false},
		{"kafkajs", nil, [2]int32{0, 1}, true},
		{"pulsar-go", []byte{}, [2]int32{0, 1}, true},
		{"kinesis", nil, [2]int32{-1, -1}, false},
	} {
		r := build(t, NewMapping(client(t, row.client), javaUnkeyed), noKeys, 6).(KeyRouter)
		b := keyless(1, 1, 0, 1)
		assert.Equal(t, [2]int32{r.RouteKey(row.key, b), r.RouteKey(row.key, b)}, row.slots, row.client)
		assert.Equal(t, IgnoresKey(r, row.key), row.ignored, row.client)
	}
}

func TestRoundRobinSplitsKeysOverTwoPartitions(t *testing.T) {
	assert.Check(t, !SplitsKey(build(t, NewRoundRobin(), noKeys, 1), 0))
	assert.Check(t, SplitsKey(build(t, NewRoundRobin(), noKeys, 2), 0))
}

// The values are the documented defaults of Kafka 4.0, librdkafka and franz-go.
func TestDefaultUnkeyed(t *testing.T) {
	for name, want := range map[string]Unkeyed{
		"java":                   {Until: UntilBytes, BatchBytes: 16_384, Linger: 5 * time.Millisecond},
		"franz-go":               {Until: UntilBytes, BatchBytes: 65_536, Linger: 10 * time.Millisecond},
		"franz-go-sarama-hasher": {Until: UntilBatch, BatchBytes: 1_000_012, Linger: 10 * time.Millisecond},
	} {
		want.RandomLinger, want.RecordBytes = 10*time.Millisecond, 1000
		assert.Equal(t, DefaultUnkeyed(client(t, name)), want, name)
	}
	assert.NilError(t, Unkeyed{BatchBytes: 1, RecordBytes: 1}.check())
}

// Published results name only their seed, so each rule must keep its random stream. Among 256 partitions, a draw
// selects the one in its top byte.
func TestSeedDeterminesUnkeyedPartitions(t *testing.T) {
	u := Unkeyed{Seed: 7, BatchBytes: 1, RecordBytes: 1} // Every record gets a new partition.
	b := keyless(5, 1, 0, 1)
	b.Slice, b.First = 3, 20
	for name, stream := range map[string]uint64{"sarama": 100, "java": 101, "librdkafka": 102} {
		for i, slot := range route(build(t, NewMapping(client(t, name), u), noKeys, 256), b) {
			assert.Equal(t, slot, int32(Draw(7, stream, 3, 20+i)>>56), name)
		}
	}
}

func TestRejectedKeyIsShortened(t *testing.T) {
	_, err := NewMapping(client(t, "kinesis"), javaUnkeyed)(table(t, strings.Repeat("a", 300)), 3)
	assert.ErrorContains(t, err, fmt.Sprintf("key 0, %q: longer than", strings.Repeat("a", 80)))
}
