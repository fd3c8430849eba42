package traffic

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// A recording holds all records of a stream.
type recording struct {
	*Stream
	routers.Batch
	slice []int64
	index []int
}

func openTraffic(t testing.TB, traffic Traffic, seed uint64) *Stream {
	t.Helper()
	s, err := traffic.Open(seed)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func recordTraffic(t testing.TB, traffic Traffic, seed uint64) *recording {
	t.Helper()
	return drain(t, openTraffic(t, traffic, seed))
}

func drain(t testing.TB, s *Stream) *recording {
	t.Helper()
	f := &recording{Stream: s}
	// Growing the columns step by step would take longer than generating the records.
	room := int(min(1.05*s.traffic.Records(), 1e6))
	f.Time, f.slice, f.index = slices.Grow(f.Time, room), slices.Grow(f.slice, room), slices.Grow(f.index, room)
	var b routers.Batch
	for s.Next(&b) {
		if b.Len() == 0 {
			t.Fatal("an empty batch")
		}
		for i := range b.Time {
			f.slice, f.index = append(f.slice, b.Slice), append(f.index, b.First+i)
		}
		f.Time = append(f.Time, b.Time...)
		for _, c := range []struct {
			all   *[]int32
			batch []int32
		}{{&f.Key, b.Key}, {&f.Entity, b.Entity}, {&f.Tenant, b.Tenant}, {&f.Bytes, b.Bytes}, {&f.Source, b.Source}} {
			if c.batch != nil && len(c.batch) != b.Len() {
				t.Fatalf("column length %d, batch length %d", len(c.batch), b.Len())
			}
			*c.all = append(*c.all, c.batch...)
		}
	}
	if s.Next(&b) || b.Len() > 0 {
		t.Error("a batch after the end")
	}
	return f
}

// check verifies the properties that every stream must have.
func (f *recording) check(t testing.TB) {
	t.Helper()
	keys, entities, tenants := f.Keys().Len(), f.Stream.Entities(), len(f.Tenants())
	for i, at := range f.Time {
		switch {
		case at < 0 || at >= f.Duration():
			t.Fatalf("record %d at %d in a run of %d", i, at, f.Duration())
		case i > 0 && at < f.Time[i-1]:
			t.Fatalf("record %d at %d, after one at %d", i, at, f.Time[i-1])
		case at/f.sliceDuration != f.slice[i]:
			t.Fatalf("record %d at %d is in slice %d of %d ns", i, at, f.slice[i], f.sliceDuration)
		case f.index[i] != 0 && f.index[i] != f.index[i-1]+1, f.index[i] == 0 && i > 0 && f.slice[i] == f.slice[i-1]:
			t.Fatalf("record %d has index %d in slice %d", i, f.index[i], f.slice[i])
		case f.Key[i] < -1 || int(f.Key[i]) >= keys:
			t.Fatalf("record %d has key %d of %d", i, f.Key[i], keys)
		case f.Entity != nil && (f.Entity[i] < -1 || int(f.Entity[i]) >= entities):
			t.Fatalf("record %d has entity %d of %d", i, f.Entity[i], entities)
		case f.Tenant != nil && (f.Tenant[i] < 0 || int(f.Tenant[i]) >= tenants):
			t.Fatalf("record %d has tenant %d of %d", i, f.Tenant[i], tenants)
		case f.Bytes != nil && f.Bytes[i] < 0:
			t.Fatalf("record %d has %d bytes", i, f.Bytes[i])
		}
		if f.Key[i] >= 0 {
			if tenant, ok := f.TenantOf(int(f.Key[i])); ok && tenant != f.Tenant[i] {
				t.Fatalf("record %d of key %d has tenant %d, want %d", i, f.Key[i], f.Tenant[i], tenant)
			}
		}
	}
	if len(f.Time) > 0 && (f.Entity == nil) != (entities == 0) {
		t.Fatalf("%d entities, entity column present: %v", entities, f.Entity != nil)
	}
}

func (f *recording) columns() []any {
	return []any{f.slice, f.index, f.Time, f.Key, f.Entity, f.Tenant, f.Bytes, f.Source}
}

// sum returns a checksum of all columns.
func (f *recording) sum() string {
	sum := uint64(0)
	for _, column := range [][]int64{f.slice, f.Time} {
		for _, x := range column {
			sum = mix(sum ^ uint64(x))
		}
	}
	for _, x := range f.index {
		sum = mix(sum ^ uint64(x))
	}
	for _, column := range [][]int32{f.Key, f.Entity, f.Tenant, f.Bytes, f.Source} {
		for _, x := range column {
			sum = mix(sum ^ uint64(uint32(x)))
		}
		sum = mix(sum + 1)
	}
	return fmt.Sprintf("%x", sum)
}

// names returns the key names of the records, joined.
func (f *recording) names(n int) string {
	var names []string
	for _, k := range f.Key[:min(n, len(f.Key))] {
		if k < 0 {
			names = append(names, "-")
			continue
		}
		names = append(names, string(f.Keys().Key(int(k))))
	}
	return strings.Join(names, " ")
}

// countBy counts how often each value in [0, n) occurs in a column.
func countBy(column []int32, n int) []int64 {
	counts := make([]int64, n)
	for _, x := range column {
		counts[x]++
	}
	return counts
}

var plainTraffic = Traffic{Duration: 20 * time.Second, Rate: 2000, Users: Population{Count: 1000, Distribution: Zipf{1.05}}}

func drawTraffic(r *rapid.T) Traffic {
	t := Traffic{
		Duration: time.Duration(rapid.Int64Range(1, 3e9).Draw(r, "duration")),
		Rate:     rapid.Float64Range(1, 3000).Draw(r, "rate"),
		Arrivals: rapid.SampledFrom([]Arrivals{nil, Poisson{}, Constant{}, Bursts{0.3, 100 * time.Millisecond}, Diurnal{1, time.Second, 0}}).Draw(r, "arrivals"),
		Users: Population{
			Count:        rapid.IntRange(1, 50).Draw(r, "users"),
			Distribution: rapid.SampledFrom([]Distribution{nil, Zipf{1.05}, HotSet{20, 80}}).Draw(r, "distribution"),
		},
		Tenants: Population{Count: rapid.IntRange(1, 60).Draw(r, "tenants"), Distribution: Zipf{1.2}},
		Groups:  Population{Count: rapid.IntRange(1, 5).Draw(r, "groups")},
		Key:     rapid.SampledFrom([]string{"", ByUser, BySession, ByTenant, "{group}#{random%3}-{time/1s}", ByGroup}).Draw(r, "key"),
		Order:   rapid.SampledFrom([]string{"", ByKey, ByUser, ByTenant}).Draw(r, "order"),

		NullShare: rapid.SampledFrom([]float64{0, 0.1, 1}).Draw(r, "nullShare"),
		Producers: rapid.IntRange(0, 3).Draw(r, "producers"),
		Sizes:     rapid.SampledFrom([]Sizes{nil, FixedSize(100), UniformSizes{1, 9}}).Draw(r, "sizes"),
	}
	if t.Key == BySession {
		t.Sessions = rapid.SampledFrom([]Sessions{{Records: 3}, {Records: 50}}).Draw(r, "sessions")
	}
	for range rapid.IntRange(0, 4).Draw(r, "hot") {
		from := rapid.Int64Range(0, int64(t.Duration)-1).Draw(r, "from")
		t.Hot = append(t.Hot, HotKey{
			Key:  rapid.SampledFrom([]string{"user-0", "user-3", "bot", "tenant-1", "tenant-59", "country-1"}).Draw(r, "hotKey"),
			Rate: rapid.Float64Range(1, 2000).Draw(r, "hotRate"),
			From: time.Duration(from), To: time.Duration(rapid.Int64Range(from+1, int64(t.Duration)).Draw(r, "to")),
		})
	}
	return t
}

// TestBatchSize checks that the batch size does not affect the records.
func TestBatchSize(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		traffic := drawTraffic(r)
		seed := rapid.Uint64().Draw(r, "seed")
		want := recordTraffic(t, traffic, seed)
		want.check(t)
		traffic.BatchSize = rapid.SampledFrom([]int{1, 2, 7, 100, 511, 513, 1 << 16}).Draw(r, "batchSize")
		if diff := cmp.Diff(want.columns(), recordTraffic(t, traffic, seed).columns()); diff != "" {
			r.Fatalf("batch size %d changes the records (-want +got):\n%s", traffic.BatchSize, diff)
		}
	})
}

// TestFrom checks that starting at a later slice gives a suffix of the full stream.
func TestFrom(t *testing.T) {
	traffic := plainTraffic
	traffic.Duration, traffic.Rate, traffic.Producers, traffic.NullShare = 3*time.Second, 10_001, 3, 0.2
	traffic.Hot = []HotKey{
		{Key: "user-3", Rate: 3000, From: time.Second, To: 1500 * time.Millisecond},
		{Key: "bot", Rate: 4000, From: 500 * time.Millisecond, To: 2500 * time.Millisecond},
	}
	for _, a := range []Arrivals{Poisson{}, Constant{}, Bursts{0.2, 700 * time.Millisecond}, Diurnal{0.5, 10 * time.Second, 0}} {
		traffic.Arrivals = a
		whole := openTraffic(t, traffic, 9)
		all := drain(t, whole)
		all.check(t)
		if whole.Slices() != 3 {
			t.Fatalf("%d slices", whole.Slices())
		}
		for _, slice := range []int64{1, 2, 3} {
			later, err := whole.From(slice)
			if err != nil {
				t.Fatal(err)
			}
			got := drain(t, later)
			at, _ := slices.BinarySearch(all.slice, slice)
			want := &recording{
				Batch: routers.Batch{Time: all.Time[at:], Key: all.Key[at:], Source: all.Source[at:]}, slice: all.slice[at:],
				index: all.index[at:],
			}
			if len(got.Time) != len(want.Time) || len(got.Time) > 0 && got.sum() != want.sum() {
				t.Errorf("%v: records differ when starting at slice %d", a, slice)
			}
		}
	}
	traffic.Key, traffic.Sessions = BySession, Sessions{Records: 10}
	s := openTraffic(t, traffic, 9)
	first := drain(t, s)
	again, err := s.From(0)
	if err != nil || drain(t, again).sum() != first.sum() {
		t.Errorf("sessions from slice 0 differ (%v)", err)
	}
}

func TestFromConcurrently(t *testing.T) {
	traffic := plainTraffic
	traffic.Duration, traffic.Rate, traffic.Tenants = 3*time.Second, 10_001, Population{Count: 10, Distribution: Zipf{1}}
	traffic.Sizes, traffic.Hot = UniformSizes{1, 100}, []HotKey{{Key: "tenant-2", Rate: 500}}
	traffic.Key = ByTenant
	whole := openTraffic(t, traffic, 9)
	var wait sync.WaitGroup
	sums := make([]string, whole.Slices())
	for slice := range sums {
		wait.Go(func() {
			s, err := whole.From(int64(slice))
			if err != nil {
				t.Error(err)
				return
			}
			sums[slice] = drain(t, s).sum()
		})
	}
	wait.Wait()
	for slice, sum := range sums {
		if s, err := whole.From(int64(slice)); err != nil || drain(t, s).sum() != sum {
			t.Errorf("slice %d differs (%v)", slice, err)
		}
	}
}

// TestStreamGolden pins the records for a seed, which must not change between versions.
func TestStreamGolden(t *testing.T) {
	traffic := Traffic{
		Duration: 2 * time.Second, Rate: 1000, Users: Population{Count: 1000, Distribution: Zipf{1.05}}, Tenants: Population{Count: 20, Distribution: Zipf{1.2}},
		Groups:    Population{Count: 5, Distribution: Zipf{1}},
		NullShare: 0.1, Producers: 5, Sizes: UniformSizes{100, 1000},
		Hot: []HotKey{{Key: "user-7", Rate: 300, From: time.Second, To: 1500 * time.Millisecond}},
	}
	for _, c := range []struct {
		name   string
		change func(*Traffic)
		names  string
		sum    string
	}{
		{"poisson", func(t *Traffic) {}, "user-123 user-8 user-13 user-577 user-0 user-3", "938ab7909d2fcdbc"},
		{
			"constant", func(t *Traffic) { t.Arrivals = Constant{} }, "user-123 user-8 user-13 user-577 user-0 user-3",
			"81b0e4861ea71cc2",
		},
		{
			"bursts", func(t *Traffic) { t.Arrivals = Bursts{0.2, time.Second} },
			"user-123 user-8 user-13 user-577 user-0 user-3", "4ead7a55a2aeaa55",
		},
		{
			"diurnal", func(t *Traffic) { t.Arrivals = Diurnal{0.5, time.Second, 0} },
			"user-123 user-8 user-13 user-577 user-0 user-3", "16c72bd91e0251cd",
		},
		{
			"tenant", func(t *Traffic) { t.Key, t.Order = ByTenant, ByUser },
			"tenant-1 tenant-1 tenant-1 tenant-9 tenant-9 tenant-0", "f26448fe9ab526a0",
		},
		{
			"tenant+user", func(t *Traffic) { t.Key = "{tenant}/{user}" },
			"tenant-1/user-123 tenant-1/user-8 tenant-1/user-13 tenant-9/user-577 tenant-9/user-0 tenant-0/user-3",
			"938ab7909d2fcdbc",
		},
		{
			"group", func(t *Traffic) { t.Key, t.Order = ByGroup, ByTenant },
			"country-1 country-0 country-3 country-1 country-0 country-0", "67fa1dbba4002f95",
		},
		{
			"session", func(t *Traffic) { t.Key, t.Sessions = BySession, Sessions{Records: 4} },
			"user-123/s0 user-8/s0 user-13/s0 user-577/s0 user-0/s0 user-3/s0", "a8fc65ac664b5e19",
		},
	} {
		traffic := traffic
		c.change(&traffic)
		f := recordTraffic(t, traffic, 42)
		f.check(t)
		if names, sum := f.names(6), f.sum(); names != c.names || sum != c.sum {
			t.Errorf("%s: %q, %q", c.name, names, sum)
		}
		if f.sum() == recordTraffic(t, traffic, 43).sum() {
			t.Errorf("%s: a different seed gives the same result", c.name)
		}
	}
}

// TestHotKeyPreservesBase checks that adding a hot key does not change the other records.
func TestHotKeyPreservesBase(t *testing.T) {
	traffic := plainTraffic
	traffic.Producers, traffic.Sizes, traffic.NullShare, traffic.Tenants = 4, UniformSizes{1, 1000}, 0.05,
		Population{Count: 10, Distribution: Zipf{1}}
	for _, a := range []Arrivals{Poisson{}, Constant{}, Bursts{0.5, time.Second}} {
		traffic.Arrivals, traffic.Hot = a, nil
		base := recordTraffic(t, traffic, 5)
		traffic.Hot = []HotKey{
			{Key: "bot", Rate: 500, From: 2 * time.Second, To: 5 * time.Second},
			{Key: "bot", Rate: 20_000, From: 3 * time.Second, To: 4 * time.Second},
		}
		hot := recordTraffic(t, traffic, 5)
		hot.check(t)
		bot := int32(1000)
		if name := string(hot.Keys().Key(int(bot))); name != "bot" {
			t.Fatalf("key 1000 is %q", name)
		}
		var rest recording
		for i, k := range hot.Key {
			if k != bot {
				rest.Time, rest.Key, rest.Tenant = append(rest.Time, hot.Time[i]), append(rest.Key, k),
					append(rest.Tenant, hot.Tenant[i])
				rest.Bytes, rest.Source = append(rest.Bytes, hot.Bytes[i]), append(rest.Source, hot.Source[i])
			}
		}
		if base.slice, base.index = nil, nil; base.sum() != rest.sum() {
			t.Errorf("%v: %d base records with hot keys, want %d", a, len(rest.Time), len(base.Time))
		}
		if (a == Constant{}) && len(hot.Time)-len(base.Time) != 1500+20_000 {
			t.Errorf("%d hot records", len(hot.Time)-len(base.Time))
		}
	}
}

// TestHotCounts counts hot-key records inside and outside their windows. It must reject a 5%
// error.
func TestHotCounts(t *testing.T) {
	traffic := plainTraffic
	traffic.Hot = []HotKey{
		{Key: "user-0", Rate: 5000, From: 2 * time.Second, To: 12 * time.Second},
		{Key: "user-900", Rate: 8000, From: 5 * time.Second, To: 15 * time.Second},
		{Key: "bot", Rate: 4000},
	}
	f := recordTraffic(t, traffic, 6)
	f.check(t)
	share := zipfWeights(t, 1.05, 1000)
	for i, key := range []int32{0, 900, 1000} {
		h := traffic.Hot[i]
		to := h.To
		if to == 0 {
			to = traffic.Duration
		}
		inside, outside := 0, 0
		for r, k := range f.Key {
			if at := time.Duration(f.Time[r]); k != key {
				continue
			} else if at >= h.From && at < to {
				inside++
			} else {
				outside++
			}
		}
		base := 0.
		if int(key) < len(share) {
			base = traffic.Rate * share[key]
		}
		length := (to - h.From).Seconds()
		if expected := (base + h.Rate) * length; !fitMean(inside, expected) || fitMean(inside, expected*1.05) {
			t.Errorf("%s: %d records in its window, want about %.0f", h.Key, inside, expected)
		}
		if expected := base * (traffic.Duration.Seconds() - length); expected > 0 && !fitMean(outside, expected) ||
			expected == 0 && outside > 0 {
			t.Errorf("%s: %d records outside of its window, want about %.0f", h.Key, outside, expected)
		}
	}
}

// TestHotGroups checks that the users of a hot tenant share its records by weight.
func TestHotGroups(t *testing.T) {
	traffic := plainTraffic
	traffic.Users = Population{Count: 40, Distribution: Zipf{1}}
	traffic.Tenants, traffic.Key, traffic.Order = Population{Count: 4}, ByTenant, ByUser
	traffic.Hot = []HotKey{{Key: "tenant-2", Rate: 5000}, {Key: "whale", Rate: 1000}, {Key: "user-0", Rate: 2000}}
	f := recordTraffic(t, traffic, 7)
	f.check(t)
	if f.Keys().Len() != 5 || f.Stream.Entities() != 41 || f.EntityName(40) != "whale" || f.EntityName(3) != "user-3" ||
		string(f.Keys().Key(4)) != "whale" {
		t.Fatalf("%d keys, %d entities", f.Keys().Len(), f.Stream.Entities())
	}
	share := zipfWeights(t, 1, 40)
	of := f.users.tenant
	weights, control := make([]float64, 41), make([]float64, 41)
	inTenant := 0.
	for u, w := range share {
		if of[u] == 2 {
			inTenant += w
		}
	}
	for u, w := range share {
		weights[u] = 2000 * w
		if of[u] == 2 {
			weights[u] += 5000 * w / inTenant
		}
	}
	weights[0] += 2000
	weights[40] = 1000
	copy(control, weights)
	control[40] = 1100
	wantFit(t, "entities", countBy(f.Entity, 41), weights, control)
	for i, k := range f.Key {
		if k != of[f.Entity[i]] {
			t.Fatalf("record %d of %s has key %d, its tenant is %d", i, f.EntityName(int(f.Entity[i])), k, of[f.Entity[i]])
		}
	}
	if got := len(f.Time); !fitMean(got, 20*10_000) {
		t.Errorf("%d records", got)
	}
}

func TestHotTenantWithoutUsers(t *testing.T) {
	traffic := plainTraffic
	traffic.Users = Population{Count: 3}
	traffic.Tenants, traffic.Key = Population{Count: 10}, ByTenant
	traffic.Hot = []HotKey{{Key: "tenant-9", Rate: 100}}
	f := recordTraffic(t, traffic, 7)
	f.check(t)
	if n := countBy(f.Key, 10)[9]; !fitMean(int(n), 2000) {
		t.Errorf("%d records", n)
	}
}

func TestUsersFit(t *testing.T) {
	traffic := plainTraffic
	traffic.Rate = 30_000
	for _, dist := range []Distribution{Zipf{1.05}, nil} {
		traffic.Users.Distribution = dist
		weights, control := ones(1000), ones(1000)
		for i := range 300 {
			control[i] = 1.06
		}
		if dist != nil {
			weights, control = zipfWeights(t, 1.05, 1000), zipfWeights(t, 1.07, 1000)
		}
		f := recordTraffic(t, traffic, 8)
		wantFit(t, fmt.Sprint(dist), countBy(f.Key, 1000), weights, control)
	}
}

// TestColumnsFit checks that null keys, producers and sizes have the right distributions and are
// independent.
func TestColumnsFit(t *testing.T) {
	traffic := plainTraffic
	traffic.Rate, traffic.Users.Count = 25_000, 10
	traffic.NullShare, traffic.Producers, traffic.Sizes = 0.3, 5, UniformSizes{11, 20}
	f := recordTraffic(t, traffic, 10)
	f.check(t)
	null := make([]int64, 2)
	joint := make([]int64, 500) // by producer, size, null key and time
	for i, k := range f.Key {
		absent := 0
		if k < 0 {
			absent = 1
		}
		null[absent]++
		joint[int(f.Source[i])*100+int(f.Bytes[i]-11)*10+absent*5+int(f.Time[i]%5)]++
	}
	wantFit(t, "null", null, []float64{0.7, 0.3}, []float64{0.695, 0.305})
	weights, control := make([]float64, 500), make([]float64, 500)
	for i := range weights {
		weights[i] = 0.7
		if i%10 >= 5 {
			weights[i] = 0.3
		}
		control[i] = weights[i]
		if i < 100 {
			control[i] *= 1.1 // The control gives the first producer 10% too many records.
		}
	}
	wantFit(t, "sources, sizes and nulls", joint, weights, control)

	// Null keys must not change the distribution of the other keys.
	known := slices.DeleteFunc(slices.Clone(f.Key), func(k int32) bool { return k < 0 })
	wantFit(t, "keys", countBy(known, 10), zipfWeights(t, 1.05, 10), zipfWeights(t, 1.07, 10))
	traffic.NullShare = 1
	if f := recordTraffic(t, traffic, 10); slices.Max(f.Key) != -1 {
		t.Error("got a keyed record although the null share is 1")
	}
}

// TestTenants checks tenant sizes, and that membership is independent of a user's rank.
func TestTenants(t *testing.T) {
	traffic := plainTraffic
	traffic.Users.Count, traffic.Tenants = 10_000, Population{Count: 50, Distribution: Zipf{1.2}}
	weights := zipfWeights(t, 1.2, 50)
	want, err := apportion(weights, 10_000)
	if err != nil {
		t.Fatal(err)
	}
	top := make([]int64, 50)
	pairs := make([]int64, 9) // tenants of adjacent users, classed as 0, 1 or other
	for seed := range uint64(40) {
		of := openTraffic(t, traffic, seed).users.tenant
		if got := countBy(of, 50); !slices.Equal(got, want) {
			t.Fatalf("seed %d: %d, want %d", seed, got, want)
		}
		for i, g := range of[:1000] {
			top[g]++
			if i%2 == 0 {
				pairs[3*min(g, 2)+min(of[i+1], 2)]++
			}
		}
	}
	wantFit(t, "tenants of the top tenth", top, weights, zipfWeights(t, 1.3, 50))
	three := []float64{weights[0], weights[1], 1 - weights[0] - weights[1]}
	var both, control [9]float64
	for i := range both {
		both[i] = three[i/3] * three[i%3]
		control[i] = both[i]
	}
	control[0] *= 1.2
	wantFit(t, "tenants of neighbours", pairs, both[:], control[:])

	traffic.Key = "{tenant}/{user}"
	s := openTraffic(t, traffic, 1)
	for _, u := range []int{0, 77, 9999} {
		if got, want := string(s.Keys().Key(u)), fmt.Sprintf("tenant-%d/user-%d", s.users.tenant[u], u); got != want ||
			s.Keys().Tenant(u) != want[:strings.IndexByte(want, '/')] {
			t.Errorf("key %d is %q of %q, want %q", u, got, s.Keys().Tenant(u), want)
		}
	}
	if s.Entities() != 0 {
		t.Error("tenant+user keys must not need separate ordering entities")
	}
}

// TestGroups keys records by country and orders them by user.
func TestGroups(t *testing.T) {
	traffic := plainTraffic
	traffic.Groups, traffic.Key, traffic.Order = Population{Count: 5, Distribution: Zipf{1}}, ByGroup, ByUser
	f := recordTraffic(t, traffic, 11)
	f.check(t)
	if f.Keys().Len() != 5 || string(f.Keys().Key(4)) != "country-4" || f.Stream.Entities() != 1000 {
		t.Fatalf("%d keys, %d entities", f.Keys().Len(), f.Stream.Entities())
	}
	group := map[int32]int32{}
	for i, k := range f.Key {
		if g, known := group[f.Entity[i]]; known && g != k {
			t.Fatalf("%s is in two countries", f.EntityName(int(f.Entity[i])))
		}
		group[f.Entity[i]] = k
	}
	traffic.Group = "region"
	if s := openTraffic(t, traffic, 11); string(s.Keys().Key(0)) != "region-0" {
		t.Errorf("key 0 is %q", s.Keys().Key(0))
	}
}

func TestSessions(t *testing.T) {
	traffic := plainTraffic
	traffic.Rate = 200
	traffic.Key, traffic.NullShare = BySession, 0.1
	traffic.Hot = []HotKey{{Key: "user-5", Rate: 300, From: time.Second, To: 9 * time.Second}, {Key: "bot", Rate: 50}}
	for _, c := range []Sessions{{Records: 7}, {Records: 1}} {
		traffic.Sessions = c
		f := recordTraffic(t, traffic, 12)
		f.check(t)
		if f.Stream.Entities() != 1001 || f.EntityName(1000) != "bot" {
			t.Fatalf("%d entities", f.Stream.Entities())
		}
		type state struct {
			number, records int
		}
		states := map[int32]*state{}
		used := map[int32]bool{}
		for i, u := range f.Entity {
			s := states[u]
			if s == nil {
				s = &state{number: -1}
				states[u] = s
			}
			if s.number < 0 || s.records == c.Records {
				*s = state{s.number + 1, 0}
			}
			s.records++
			if f.Key[i] < 0 {
				continue
			}
			used[f.Key[i]] = true
			if got, want := string(f.Keys().Key(int(f.Key[i]))),
				fmt.Sprintf("%s/s%d", f.EntityName(int(u)), s.number); got != want {
				t.Fatalf("%v: record %d has key %q, want %q", c, i, got, want)
			}
		}
		total := 0
		for _, s := range states {
			total += s.number + 1
		}
		if f.Keys().Len() != total || len(used) < total*8/10 {
			t.Errorf("%v: %d keys, of which %d occur, want %d", c, f.Keys().Len(), len(used), total)
		}
	}
}

// TestOrder checks the number of ordering entities for each key and order scope.
func TestOrder(t *testing.T) {
	traffic := plainTraffic
	traffic.Rate = 200
	traffic.Tenants, traffic.Groups = Population{Count: 10}, Population{Count: 3}
	for _, c := range []struct {
		key, order string
		entities   int
	}{
		{"", "", 0}, {ByUser, ByKey, 0}, {ByUser, ByUser, 0}, {ByUser, ByTenant, 10}, {ByTenant, "", 0},
		{ByTenant, ByTenant, 0}, {ByTenant, ByUser, 1000},
		{"{tenant}/{user}", ByUser, 0}, {"{tenant}/{user}", ByTenant, 10}, {ByGroup, "", 0}, {ByGroup, ByUser, 1000},
		{BySession, "", 1000}, {BySession, ByKey, 0}, {BySession, ByTenant, 10},
	} {
		traffic.Key, traffic.Order, traffic.Sessions = c.key, c.order, Sessions{}
		if c.key == BySession {
			traffic.Sessions.Records = 5
		}
		f := recordTraffic(t, traffic, 1)
		f.check(t)
		if f.Stream.Entities() != c.entities {
			t.Errorf("key %q, order %q: %d entities, want %d", c.key, c.order, f.Stream.Entities(), c.entities)
		}
	}
}

// TestProfileTraffic takes users, tenants, sizes and the share of null keys from a
// table.
func TestProfileTraffic(t *testing.T) {
	table := new(keytable.Table)
	for i, k := range []struct {
		key     []byte
		records int64
		bytes   int64
		tenant  int
	}{{[]byte("a"), 500, 50_000, 0}, {nil, 300, 3000, 0}, {[]byte("b"), 200, 2100, 1}, {[]byte("never"), 0, 0, 1}} {
		if at, err := table.Add(k.key, k.records, k.bytes, k.tenant); err != nil || at != i {
			t.Fatal(err)
		}
	}
	table.SetTenants([]string{"acme", "zorg"})
	traffic := Traffic{Duration: 10 * time.Second, Rate: 20_000, Keys: table, NullShare: 0.5}
	f := recordTraffic(t, traffic, 3)
	f.check(t)
	if got := strings.Join(content(f.Keys()), ", "); got != `"a" 0 0 acme, "b" 0 0 zorg, "never" 0 0 zorg` && got != `"a" 0 0, "b" 0 0, "never" 0 0` {
		t.Errorf("keys %s", got)
	}
	counts := make([]int64, 4)
	var bytes [3]float64
	var users [3]float64
	for i, k := range f.Key {
		counts[k+1]++
		if k >= 0 {
			bytes[k] += float64(f.Bytes[i])
			users[k]++
			if want := []int32{0, 1, 1}[k]; f.Tenant[i] != want {
				t.Fatalf("key %d has tenant %d", k, f.Tenant[i])
			}
		}
	}
	keyed := 0.7 * 0.5
	wantFit(t, "keys", counts, []float64{1 - keyed, keyed * 5 / 7, keyed * 2 / 7, 0}, []float64{0.66, 0.24, 0.1, 0})
	for k, mean := range []float64{100, 10.5} {
		if got := bytes[k] / users[k]; !scalar.EqualWithinAbs(got, mean, 5*0.5/math.Sqrt(users[k])) || scalar.EqualWithinAbs(got, mean*1.01, 0.05) {
			t.Errorf("key %d has %g bytes per record, want %g", k, got, mean)
		}
	}
	want, got := []float64{20_000 * keyed * 5 / 7, 20_000 * keyed * 2 / 7, 0}, f.Rates().Base
	if !slices.EqualFunc(got, want, func(a, b float64) bool { return scalar.EqualWithinRel(a, b, 1e-12) }) {
		t.Errorf("rates %v, want %v", got, want)
	}
	for _, bad := range []func(*keytable.Table) error{
		func(t *keytable.Table) error { _, err := t.Add([]byte("a"), 0, 0, 0); return err },
		func(t *keytable.Table) error { _, err := t.Add(nil, 5, 0, 0); return err },
	} {
		table := new(keytable.Table)
		if err := bad(table); err != nil {
			t.Fatal(err)
		}
		_, err := Traffic{Duration: time.Second, Rate: 1, Keys: table}.Open(1)
		if trafficErr := new(finding.FieldError); !errors.As(err, &trafficErr) || trafficErr.Field != "Keys" {
			t.Errorf("error %v", err)
		}
	}
}

func TestSizesStayInRange(t *testing.T) {
	for _, c := range []struct {
		Sizes
		low, high, slack int32
	}{{FixedSize(7), 7, 7, 0}, {UniformSizes{3, 4}, 3, 4, 0}, {UniformSizes{0, MaxSize}, 0, MaxSize, MaxSize / 50}} {
		column := make([]int32, 1000)
		c.filler().fill(column, nil, 1, 0)
		low, high := slices.Min(column), slices.Max(column)
		if low < c.low || low > c.low+c.slack || high > c.high || high < c.high-c.slack {
			t.Errorf("%v: from %d to %d, want from %d to %d", c.Sizes, low, high, c.low, c.high)
		}
	}
}

func TestNextDoesNotAllocate(t *testing.T) {
	traffic := plainTraffic
	traffic.Duration, traffic.BatchSize = 20*time.Second, 256
	traffic.Tenants, traffic.Producers, traffic.NullShare, traffic.Sizes = Population{Count: 5}, 3, 0.1,
		UniformSizes{100, 1500}
	traffic.Hot = []HotKey{
		{Key: "user-1", Rate: 1000}, {Key: "user-2", Rate: 1000, From: 3 * time.Second}, {Key: "user-3", Rate: 100},
	}
	for _, key := range []string{ByUser, ByTenant, BySession} {
		traffic.Key, traffic.Sessions = key, Sessions{}
		if key == BySession {
			traffic.Sessions.Records = 20
		}
		for _, a := range []Arrivals{Poisson{}, Constant{}, Bursts{0.5, time.Second}, Diurnal{1, time.Minute, 0}} {
			traffic.Arrivals = a
			s := openTraffic(t, traffic, 1)
			var b routers.Batch
			s.Next(&b)
			if n := testing.AllocsPerRun(100, func() { s.Next(&b) }); n > 0 {
				t.Errorf("key %s, %v: %g allocations per batch", key, a, n)
			}
		}
	}
}
