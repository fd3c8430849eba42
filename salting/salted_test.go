package salting_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

func client(t testing.TB, name string) *partition.Client {
	t.Helper()
	c, err := partition.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var javaUnkeyed = routers.DefaultUnkeyed(partition.Topic{}.WithDefaults().Client)

// plain returns the Builder for a client's default partitioner.
func plain(t testing.TB, name string) routers.Builder {
	t.Helper()
	c := client(t, name)
	return routers.NewMapping(c, routers.DefaultUnkeyed(c))
}

func table(t testing.TB, keys ...string) *keytable.Table {
	t.Helper()
	table := new(keytable.Table)
	for _, key := range keys {
		add(t, table, key)
	}
	return table
}

func users(t testing.TB, n int) *keytable.Table {
	t.Helper()
	table := new(keytable.Table)
	for i := range n {
		add(t, table, fmt.Sprintf("user-%d", i))
	}
	return table
}

func build(t testing.TB, b routers.Builder, keys *keytable.Table, n int) routers.Router {
	t.Helper()
	r, err := b(keys, n)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// batch returns one record per key, 1 ns apart, from a single producer.
func batch(keys ...int32) *routers.Batch {
	b := &routers.Batch{Key: keys}
	for i := range keys {
		b.Time = append(b.Time, int64(i))
	}
	return b
}

func route(r routers.Router, b *routers.Batch) []int32 {
	slots := make([]int32, b.Len())
	r.Route(b, slots)
	return slots
}

func repeat(key int32, n int) []int32 { return slices.Repeat([]int32{key}, n) }

// spread returns the number of distinct slots and the largest record count on a slot.
func spread(slots []int32) (distinct, largest int) {
	counts := make([]int, slices.Max(slots)+1)
	for _, slot := range slots {
		if counts[slot]++; counts[slot] == 1 {
			distinct++
		}
	}
	return distinct, slices.Max(counts)
}

// The expected partitions of user-8831#0 to #11 were computed with the Java client's murmur2 and
// with CRC-32.
func TestSaltedKnownPartitions(t *testing.T) {
	for _, row := range []struct {
		client            string
		n                 int
		slots             []int32
		distinct, largest int
	}{
		{"java", 6, []int32{3, 4, 1, 5, 1, 5, 3, 2, 5, 1, 2, 1}, 5, 4},
		{"java", 12, []int32{9, 10, 7, 5, 7, 11, 3, 8, 5, 7, 8, 7}, 7, 4},
		{"java", 24, []int32{9, 22, 19, 5, 7, 11, 15, 8, 17, 7, 20, 7}, 10, 3},
		{"java", 50, []int32{9, 34, 1, 41, 9, 17, 31, 26, 31, 45, 8, 9}, 9, 3},
		{"librdkafka", 6, []int32{4, 4, 0, 4, 5, 5, 5, 1, 4, 4, 5, 5}, 4, 5},
	} {
		salted := salting.Salted{Hot: hotkeys.List(1), Salts: 12, Choose: salting.ByRoundRobin}
		r := build(t, salted.Builder(plain(t, row.client)), table(t, "user-1042", "user-8831"), row.n)
		slots := route(r, batch(repeat(1, 12)...))
		distinct, largest := spread(slots)
		if !slices.Equal(slots, row.slots) || distinct != row.distinct || largest != row.largest {
			t.Errorf("%s, N=%d: %v, %d distinct, largest %d/12, want %v, %d, %d/12",
				row.client, row.n, slots, distinct, largest, row.slots, row.distinct, row.largest)
		}
	}
}

// The busiest partition's share of a salted key is independent of volume, and more salts do not always reduce it.
func TestLargestShareBySaltCount(t *testing.T) {
	for name, shares := range map[string]map[int]string{
		"java": {
			2: "1/2", 3: "1/3", 4: "1/4", 6: "2/6", 8: "2/8", 12: "4/12", 16: "5/16", 24: "8/24", 48: "13/48", 96: "21/96",
		},
		"librdkafka": {2: "2/2", 6: "3/6", 12: "5/12", 24: "7/24", 48: "15/48", 96: "22/96"},
	} {
		for salts, want := range shares {
			for _, volume := range []int{1, 10, 100} {
				salted := salting.Salted{Hot: hotkeys.List(0), Salts: salts, Choose: salting.ByRoundRobin}
				r := build(t, salted.Builder(plain(t, name)), table(t, "user-8831"), 6)
				_, largest := spread(route(r, batch(repeat(0, salts*volume)...)))
				if got := fmt.Sprintf("%d/%d", largest/volume, salts); got != want || largest%volume != 0 {
					t.Errorf("%s, %d salts, %d records each: largest share %s, want %s", name, salts, volume, got, want)
				}
			}
		}
	}
}

// The keys player-000001#shard=N on 6 partitions come from
// https://github.com/tiagomelo/kafka-partition-skew-example.
func TestShards(t *testing.T) {
	for _, row := range []struct {
		client string
		shards int
		counts []int
	}{
		{"java", 2, []int{1, 1}}, {"java", 4, []int{2, 2}}, {"java", 8, []int{3}}, {"java", 32, []int{7}},
		{"java", 64, []int{13}},
		{"java", 16, []int{2, 3, 3, 3, 4, 1}}, {"sarama", 16, []int{2, 2, 2, 2, 4, 4}},
	} {
		salted := salting.Salted{
			Hot: hotkeys.List(0), Salts: row.shards, Choose: salting.ByRoundRobin, Codec: salting.Codec{Separator: '='},
		}
		r := build(t, salted.Builder(plain(t, row.client)), table(t, "player-000001#shard"), 6)
		counts := make([]int, 6)
		for _, slot := range route(r, batch(repeat(0, row.shards)...)) {
			counts[slot]++
		}
		if len(row.counts) == 6 && !slices.Equal(counts, row.counts) || slices.Max(counts) != slices.Max(row.counts) {
			t.Errorf("%s, %d shards: %v on the partitions, want %v", row.client, row.shards, counts, row.counts)
		}
	}
}

// occupancy holds exact statistics for k salts hashed to n partitions: the mean and standard
// deviation of the number D of partitions used, P(D = n), and the mean and p99 of the largest
// share.
type occupancy struct{ mean, sd, all, largest, p99 float64 }

func occupancyOf(n, k int) (o occupancy) {
	fn, fk := float64(n), float64(k)
	o.mean = fn * (1 - math.Pow(1-1/fn, fk))
	o.sd = math.Sqrt(fn*(fn-1)*math.Pow(1-2/fn, fk) + fn*math.Pow(1-1/fn, fk) - fn*fn*math.Pow(1-1/fn, 2*fk))
	// Compute P(D = d) by adding one salt at a time.
	p := make([]float64, n+1)
	p[0] = 1
	for range k {
		for d := n; d > 0; d-- {
			p[d] = p[d]*float64(d)/fn + p[d-1]*float64(n-d+1)/fn
		}
		p[0] = 0
	}
	o.all = p[n]
	atMost := make([]float64, k+1)
	for c := 1; c <= k; c++ {
		atMost[c] = maxAtMost(n, k, c)
		o.largest += float64(c) * (atMost[c] - atMost[c-1]) / fk
		if o.p99 == 0 && atMost[c] >= .99 {
			o.p99 = float64(c) / fk
		}
	}
	return o
}

// maxAtMost returns the probability that k balls in n bins put at most c in each:
// k!/n^k times the coefficient of x^k in (Σ x^i/i!, i ≤ c)^n.
func maxAtMost(n, k, c int) float64 {
	one := make([]float64, k+1)
	one[0] = 1
	for i := 1; i <= min(c, k); i++ {
		one[i] = one[i-1] / float64(i)
	}
	times := func(a, b []float64) []float64 {
		product := make([]float64, k+1)
		for i, x := range a {
			for j, y := range b[:k+1-i] {
				product[i+j] += x * y
			}
		}
		return product
	}
	power := make([]float64, k+1)
	power[0] = 1
	for rest, square := n, one; rest > 0; rest, square = rest/2, times(square, square) {
		if rest%2 == 1 {
			power = times(power, square)
		}
	}
	p := power[k]
	for i := 1; i <= k; i++ {
		p *= float64(i) / float64(n)
	}
	return p
}

// This checks the formulas against known values, and then murmur2's placement of 400 salted keys
// against the formulas.
func TestSaltOccupancy(t *testing.T) {
	for _, row := range []struct {
		n, k int
		want occupancy
	}{
		{6, 2, occupancy{1.833333, .372678, 0, .583333, 1}},
		{6, 4, occupancy{3.106481, .668577, 0, .456019, .75}},
		{6, 6, occupancy{3.990612, .778134, .015432, .401363, .6667}},
		{6, 12, occupancy{5.327060, .671798, .437816, .327433, .5}},
		{6, 24, occupancy{5.924525, .267508, .925415, .278322, .4167}},
		{12, 4, occupancy{3.527199, .584682, 0, .363426, .75}},
		{12, 12, occupancy{7.776052, 1.089446, .000054, .239666, .4167}},
		{12, 24, occupancy{10.513189, .967805, .150215, .190680, .2917}},
		{24, 12, occupancy{9.598412, 1.139055, 0, .188630, .3333}},
		{50, 12, occupancy{10.764164, .961197, 0, .153422, .25}},
		{50, 50, occupancy{31.791516, 2.209024, 0, .076109, .12}},
		{100, 10, occupancy{9.561792, .624195, 0, .138341, .3}},
		{100, 100, occupancy{63.396766, 3.120912, 0, .042326, .06}},
	} {
		got := occupancyOf(row.n, row.k)
		for _, part := range []struct {
			name      string
			got, want float64
			tolerance float64
		}{
			{"E[D]", got.mean, row.want.mean, 6e-7}, {"sd D", got.sd, row.want.sd, 6e-7}, {
				"P(all)", got.all, row.want.all, 6e-7,
			},
			{"E[largest share]", got.largest, row.want.largest, 6e-7}, {"p99 share", got.p99, row.want.p99, 6e-5},
		} {
			if !scalar.EqualWithinAbs(part.got, part.want, part.tolerance) {
				t.Errorf("N=%d, K=%d: %s = %.6f, want %.6f", row.n, row.k, part.name, part.got, part.want)
			}
		}

		const keys = 400
		salted := salting.Salted{Hot: hotkeys.List(sequence(keys)...), Salts: row.k, Choose: salting.ByRoundRobin}
		r := build(t, salted.Builder(plain(t, "java")), users(t, keys), row.n)
		var all, sum, squares, share, shareSquares float64
		for key := range int32(keys) {
			distinct, largest := spread(route(r, batch(repeat(key, row.k)...)))
			d, s := float64(distinct), float64(largest)/float64(row.k)
			sum, squares = sum+d, squares+d*d
			share, shareSquares = share+s, shareSquares+s*s
			if distinct == row.n {
				all++
			}
		}
		mean, largest := sum/keys, share/keys
		sd := math.Sqrt(squares/keys - mean*mean)
		shareError := math.Sqrt((shareSquares/keys - largest*largest) / keys)
		// Allow five standard errors (α = 6e-7). The mean's standard error also serves for the
		// standard deviation.
		if e := 5 * got.sd / math.Sqrt(keys); !scalar.EqualWithinAbs(mean, got.mean, e) || !scalar.EqualWithinAbs(sd, got.sd, e) {
			t.Errorf("N=%d, K=%d: %.4f ± %.4f partitions of %d keys, want %.4f ± %.4f", row.n, row.k, mean, sd, keys,
				got.mean, got.sd)
		}
		if e := 5*shareError + 1e-9; !scalar.EqualWithinAbs(largest, got.largest, e) {
			t.Errorf("N=%d, K=%d: largest share %.5f, want %.5f ± %.5f", row.n, row.k, largest, got.largest, e)
		}
		if e := 5*math.Sqrt(got.all*(1-got.all)/keys) + 1e-3; !scalar.EqualWithinAbs(all/keys, got.all, e) {
			t.Errorf("N=%d, K=%d: %.4f of the keys use all partitions, want %.4f ± %.4f", row.n, row.k, all/keys, got.all, e)
		}

		// Chosen salts must be spread as evenly as possible.
		salted.Place = salting.Chosen
		r = build(t, salted.Builder(plain(t, "java")), users(t, keys), row.n)
		for key := range int32(20) {
			distinct, largest := spread(route(r, batch(repeat(key, row.k)...)))
			if distinct != min(row.n, row.k) || largest != (row.k+row.n-1)/row.n {
				t.Fatalf("N=%d, K=%d: placed salts of key %d are on %d partitions, at most %d on one", row.n, row.k, key,
					distinct, largest)
			}
		}
	}
}

func sequence(n int) []int32 {
	keys := make([]int32, n)
	for i := range keys {
		keys[i] = int32(i)
	}
	return keys
}

func TestChosenSaltsAreSpacedFromTheKeysOwnPartition(t *testing.T) {
	salted := salting.Salted{Hot: hotkeys.List(0), Salts: 4, Choose: salting.ByRoundRobin, Place: salting.Chosen}
	r := build(t, salted.Builder(plain(t, "java")), table(t, "user-1042"), 6) // partition 4
	if got, want := route(r, batch(repeat(0, 6)...)), []int32{4, 5, 1, 2, 4, 5}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestOneSaltHasNoEffect(t *testing.T) {
	keys := users(t, 50)
	b := new(routers.Batch)
	for i := range 2000 {
		b.Time = append(b.Time, int64(i)*1e6)
		b.Key = append(b.Key, int32(routers.Draw(1, 2, 3, i)%51)-1)
	}
	for _, name := range []string{"java", "librdkafka", "sarama", "kafka-go"} {
		for _, place := range []salting.Place{salting.Hashed, salting.Chosen} {
			want := build(t, plain(t, name), keys, 12)
			one := salting.Salted{Hot: hotkeys.List(sequence(50)...), Salts: 1, Place: place}
			got := build(t, one.Builder(plain(t, name)), keys, 12)
			if !slices.Equal(route(got, b), route(want, b)) {
				t.Errorf("%s: a single salt changed the routing", name)
			}
			for key := range 50 {
				if routers.SplitsKey(got, key) != routers.SplitsKey(want, key) {
					t.Errorf("%s: a single salt changed Splits", name)
				}
			}
		}
	}
}

func TestSaltChoice(t *testing.T) {
	const salts, records = 8, 80_000
	keys := users(t, 3)
	b := batch(repeat(1, records)...)
	router := func(choice salting.Choice, seed uint64) routers.Router {
		s := salting.Salted{Hot: hotkeys.List(1), Salts: salts, Choose: choice, Place: salting.Chosen, Seed: seed}
		return build(t, s.Builder(plain(t, "java")), keys, salts)
	}
	for _, choice := range []salting.Choice{salting.ByRandom, salting.ByRecord} {
		counts := make([]float64, salts)
		for _, slot := range route(router(choice, 1), b) {
			counts[slot]++
		}
		chi := 0.0
		for _, c := range counts {
			chi += (c - records/salts) * (c - records/salts) / (records / salts)
		}
		if chi > 40.5 { // critical value for 7 degrees of freedom at α = 1e-6
			t.Errorf("choice %d: chi-square %.1f of %v", choice, chi, counts)
		}
	}
	if slices.Equal(route(router(salting.ByRandom, 1), b), route(router(salting.ByRandom, 2), b)) {
		t.Error("random salts do not depend on the seed")
	}
	if !slices.Equal(route(router(salting.ByRecord, 1), b), route(router(salting.ByRecord, 2), b)) {
		t.Error("ByRecord salts depend on the seed")
	}

	// Each producer has its own round-robin position.
	b = batch(repeat(1, 6)...)
	b.Source = []int32{0, 0, 3, 0, 3, 1}
	s := salting.Salted{Hot: hotkeys.List(0, 1), Salts: 2, Choose: salting.ByRoundRobin, Place: salting.Chosen}
	start := int32(client(t, "java").Place([]byte("user-1"), 6))
	want := []int32{0, 3, 0, 0, 3, 0}
	for i := range want {
		want[i] = (start + want[i]) % 6
	}
	if got := route(build(t, s.Builder(plain(t, "java")), keys, 6), b); !slices.Equal(got, want) {
		t.Errorf("three producers: got %v, want %v", got, want)
	}
}

func TestSaltedErrors(t *testing.T) {
	good := salting.Salted{Hot: hotkeys.List(0), Salts: 2}
	for want, change := range map[string]func(s *salting.Salted){
		"no hot keys are configured":       func(s *salting.Salted) { s.Hot = nil },
		"0 salts: must be from 1 to 65536": func(s *salting.Salted) { s.Salts = 0 },
		"65537 salts":                      func(s *salting.Salted) { s.Salts = 65537 },
		"unknown salt choice 9":            func(s *salting.Salted) { s.Choose = 9 },
		"unknown salt placement 9":         func(s *salting.Salted) { s.Place = 9 },
		"hot keys 0 to 7 are out of range": func(s *salting.Salted) { s.Hot = hotkeys.List(0, 7) },
		`cannot append a salt to key "8831" in encoding int64`: func(s *salting.Salted) {
			s.Encoding = partition.Int64
		},
	} {
		s := good
		change(&s)
		keys := table(t, "\x00\x00\x00\x00\x00\x00\x22\x7f")
		if _, err := s.Builder(plain(t, "java"))(keys, 3); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}

}

// A spy is a router that remembers the last batch.
type spy struct{ last routers.Batch }

func (s *spy) Route(b *routers.Batch, _ []int32) {
	s.last = *b
	s.last.Key, s.last.Entity = slices.Clone(b.Key), slices.Clone(b.Entity)
}

// Ordering is measured per entity, so salting must change only the key.
func TestSaltedKeysKeepTheirEntity(t *testing.T) {
	s := new(spy)
	salted := salting.Salted{Hot: hotkeys.List(1), Salts: 2, Choose: salting.ByRoundRobin}
	r := build(t, salted.Builder(func(*keytable.Table, int) (routers.Router, error) { return s, nil }),
		users(t, 3), 5)
	route(r, batch(0, 1, 2, 1))
	if !slices.Equal(s.last.Key, []int32{0, 3, 2, 4}) || !slices.Equal(s.last.Entity, []int32{0, 1, 2, 1}) {
		t.Errorf("keys %v of entities %v, want 0 3 2 4 of 0 1 2 1", s.last.Key, s.last.Entity)
	}
	b := batch(0, 1, 2, 1)
	b.Entity = []int32{5, 6, 7, 8}
	route(r, b)
	if !slices.Equal(s.last.Entity, b.Entity) {
		t.Errorf("entities %v, want %v", s.last.Entity, b.Entity)
	}
	if !routers.SplitsKey(r, 0) {
		t.Error("a wrapped router without Splits must be assumed to split every key")
	}
}

// For JSON keys, the salt goes inside the quotes.
func TestSaltsOfOtherEncodings(t *testing.T) {
	encoded, err := partition.JSON.AppendKey(nil, "user-8831")
	if err != nil {
		t.Fatal(err)
	}
	s := salting.Salted{Hot: hotkeys.List(0), Salts: 3, Choose: salting.ByRoundRobin, Encoding: partition.JSON}
	got := route(build(t, s.Builder(plain(t, "java")), table(t, string(encoded)), 50), batch(repeat(0, 3)...))
	for salt, slot := range got {
		want, _ := client(t, "java").Place(fmt.Appendf(nil, `"user-8831#%d"`, salt), 50).Partition()
		if int(slot) != want {
			t.Errorf("salt %d is on %d, want %d", salt, slot, want)
		}
	}
}

// rates draws base rates and temporary bursts for 40 keys.
func rates(t *rapid.T) hotkeys.Rates {
	r := hotkeys.Rates{Base: make([]float64, 40)}
	for k := range r.Base {
		r.Base[k] = float64(rapid.IntRange(0, 10).Draw(t, "rate"))
	}
	for range rapid.IntRange(0, 6).Draw(t, "windows") {
		from := rapid.Int64Range(0, 250).Draw(t, "from")
		r.Windows = append(r.Windows, hotkeys.Window{
			Key: rapid.Int32Range(0, 39).Draw(t, "key"), From: from, To: from + rapid.Int64Range(1, 200).Draw(t, "length"),
			Rate: float64(rapid.IntRange(0, 20).Draw(t, "more")),
		})
	}
	return r
}

// stream draws 200 records with 40 keys or a null key, from up to four producers.
func stream(t *rapid.T) *routers.Batch {
	b := &routers.Batch{Slice: rapid.Int64Range(0, 3).Draw(t, "slice"), First: rapid.IntRange(0, 9).Draw(t, "first")}
	for now := int64(0); len(b.Time) < 200; {
		now += rapid.Int64Range(0, 3).Draw(t, "gap")
		b.Time = append(b.Time, now)
		b.Key = append(b.Key, rapid.Int32Range(-1, 39).Draw(t, "key"))
		b.Source = append(b.Source, rapid.Int32Range(0, 3).Draw(t, "source"))
	}
	return b
}

// The expected partitions come from looking up the hot keys separately for each record.
func TestHotKeysChangeWithinBatch(t *testing.T) {
	keys := users(t, 40)
	java := client(t, "java")
	testmode.Check(t, func(t *rapid.T) {
		source, err := hotkeys.AboveRate(rates(t), 9)
		if err != nil {
			t.Fatal(err)
		}
		b := stream(t)
		n, k := rapid.IntRange(1, 9).Draw(t, "partitions"), rapid.IntRange(2, 5).Draw(t, "salts")
		s := salting.Salted{Hot: source, Salts: k, Choose: salting.ByRoundRobin}
		router, err := s.Builder(routers.NewMapping(java, javaUnkeyed))(keys, n)
		if err != nil {
			t.Fatal(err)
		}
		isolated, err := salting.SeparateTopic{Hot: source,
			Partitions: 2}.Builder(routers.NewMapping(java, javaUnkeyed))(keys, n)
		if err != nil {
			t.Fatal(err)
		}
		slots, dedicated := route(router, b), route(isolated, b)
		type user struct{ source, key int32 }
		turn := map[user]int{}
		for i, key := range b.Key {
			if key == routers.NullKey {
				continue
			}
			text := fmt.Sprintf("user-%d", key)
			want, _ := java.Place([]byte(text), n).Partition()
			wantDedicated := want
			if hot, _ := source.Hot(b.Time[i]); slices.Contains(hot, key) {
				u := user{b.Source[i], key}
				want, _ = java.Place(fmt.Appendf(nil, "%s#%d", text, turn[u]%k), n).Partition()
				turn[u]++
				wantDedicated, _ = java.Place([]byte(text), 2).Partition()
				wantDedicated += n
			}
			if int(slots[i]) != want {
				t.Fatalf("salted: record %d at %d of %s is on %d, want %d", i, b.Time[i], text, slots[i], want)
			}
			if int(dedicated[i]) != wantDedicated {
				t.Fatalf("isolated: record %d at %d of %s is on %d, want %d", i, b.Time[i], text, dedicated[i], wantDedicated)
			}
		}
	})
}

func TestTableTakesTheSaltsThatSaltedWould(t *testing.T) {
	// This client's empty key is on partition 0, so chosen salt i is on partition i.
	keys := new(keytable.Table)
	_, err := keys.Add([]byte{}, 1, 0, 0)
	assert.NilError(t, err)
	zero := routers.NewMapping(partition.FromFunc("zero", func([]byte, int) int { return 0 }), routers.Unkeyed{BatchBytes: 1, RecordBytes: 1})
	table := salting.Table{{KeyText: partition.TextOf(""), Partitions: []int{0, 1, 2, 3}}}
	for _, choice := range []salting.Choice{salting.ByRandom, salting.ByRecord} {
		salted := salting.Salted{Hot: hotkeys.List(0), Salts: 4, Choose: choice, Place: salting.Chosen, Seed: 7}
		var slots [2][]int32
		for i, build := range []routers.Builder{table.BuilderBy(choice, 7, zero), salted.Builder(zero)} {
			router, err := build(keys, 4)
			assert.NilError(t, err)
			slots[i] = make([]int32, 50)
			router.Route(&routers.Batch{Time: make([]int64, 50), Key: make([]int32, 50)}, slots[i])
		}
		assert.DeepEqual(t, slots[0], slots[1])
		assert.Equal(t, len(slices.Compact(slices.Sorted(slices.Values(slots[0])))), 4)
	}
}

// Published results name only their seed, so each choice must keep its random stream. Among 256 salts, a draw selects
// the one in its top byte. This client's empty key is on partition 0, so chosen salt i is on partition i.
func TestSeedDeterminesSalts(t *testing.T) {
	b := batch(repeat(0, 5)...)
	b.Slice, b.First = 3, 20
	for choice, draw := range map[salting.Choice]struct{ seed, stream uint64 }{
		salting.ByRandom: {7, 110}, salting.ByRecord: {0, 111},
	} {
		s := salting.Salted{Hot: hotkeys.List(0), Salts: 256, Choose: choice, Place: salting.Chosen, Seed: 7}
		for i, slot := range route(build(t, s.Builder(plain(t, "ruby-kafka")), table(t, ""), 256), b) {
			assert.Equal(t, slot, int32(routers.Draw(draw.seed, draw.stream, 3, 20+i)>>56))
		}
	}
}

func TestDetectedKeysGetTheSaltsOfKnownKeys(t *testing.T) {
	keys, java := table(t, `"a"`, `"b"`), plain(t, "java")
	b := batch(slices.Repeat([]int32{0, 1, 1, routers.NullKey, 0}, 10)...)
	b.First, b.Source = 20, slices.Repeat([]int32{0, 1}, 25)
	for _, choice := range []salting.Choice{salting.ByRandom, salting.ByRoundRobin, salting.ByRecord} {
		for _, place := range []salting.Place{salting.Hashed, salting.Chosen} {
			known := salting.Salted{Salts: 8, Choose: choice, Place: place, Encoding: partition.JSON}
			detected := known
			known.Hot, detected.Detect = hotkeys.List(0, 1), hotkeys.Always()
			assert.DeepEqual(t, route(build(t, detected.Builder(java), keys, 5), b), route(build(t, known.Builder(java), keys, 5), b))
		}
	}
}

// Kinesis allows 256 characters, so this key has no room for a salt.
func TestDetectedKeyWithoutRoomStaysUnsalted(t *testing.T) {
	keys, kinesis := table(t, strings.Repeat("a", 256)), plain(t, "kinesis")
	salted := salting.Salted{Detect: hotkeys.Always(), Salts: 4}.Builder(kinesis)
	assert.DeepEqual(t, route(build(t, salted, keys, 50), batch(0, 0)), route(build(t, kinesis, keys, 50), batch(0, 0)))
}
