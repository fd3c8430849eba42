package tenancy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
	"github.com/keyspread/keyspread/tenancy"
)

// A fixture is a key table in which key i belongs to tenant i mod tenants.
type fixture struct {
	keys    *keytable.Table
	tenants int
}

func newFixture(t testing.TB, keys, tenants int) fixture {
	t.Helper()
	table := new(keytable.Table)
	for i := range keys {
		if _, err := table.Add(fmt.Appendf(nil, "user-%d", i), 0, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	return fixture{table, tenants}
}

func (w fixture) owner(key int) (int32, bool) { return int32(key % w.tenants), true }

func (w fixture) names() (names []string) {
	for i := range w.tenants {
		names = append(names, fmt.Sprint("tenant-", i))
	}
	return names
}

// batch returns keyed records with interleaved tenants, then one null-key record per tenant.
func (w fixture) batch() *routers.Batch {
	b := new(routers.Batch)
	for i := range w.keys.Len() {
		k := i * 7 % w.keys.Len()
		b.Key, b.Tenant = append(b.Key, int32(k)), append(b.Tenant, int32(k%w.tenants))
	}
	for tenant := range w.tenants {
		b.Key, b.Tenant = append(b.Key, routers.NullKey), append(b.Tenant, int32(tenant))
	}
	b.Time = make([]int64, len(b.Key))
	return b
}

func plain(t testing.TB) routers.Builder {
	t.Helper()
	java, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	return routers.NewMapping(java, routers.DefaultUnkeyed(java))
}

func build(t testing.TB, b routers.Builder, keys *keytable.Table, partitions int) routers.Router {
	t.Helper()
	r, err := b(keys, partitions)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// used returns the set of slots that each tenant uses.
func (w fixture) used(r routers.Router) []map[int32]bool {
	b := w.batch()
	slots := make([]int32, b.Len())
	r.Route(b, slots)
	used := make([]map[int32]bool, w.tenants)
	for i, slot := range slots {
		if used[b.Tenant[i]] == nil {
			used[b.Tenant[i]] = map[int32]bool{}
		}
		used[b.Tenant[i]][slot] = true
	}
	return used
}

// Tenants 1 and 2 get ranges in the main topic, and tenant 4 gets a separate topic.
func TestRanges(t *testing.T) {
	w := newFixture(t, 3000, 6)
	s := tenancy.Ranges{
		Of:     []int32{tenancy.Shared, 0, 1, tenancy.Shared, 2},
		Ranges: []tenancy.Range{{Partitions: 2}, {Partitions: 3}, {Partitions: 4, Topic: "vip", Consumers: 2}},
		Owner:  w.owner,
	}
	r := build(t, s.Builder(plain(t)), w.keys, 12)
	want := routers.Layout{{Partitions: 12}, {Name: "vip", Partitions: 4, Consumers: 2}}
	if got := routers.LayoutOf(r, 12); !slices.Equal(got, want) {
		t.Errorf("layout %v, want %v", got, want)
	}
	from := []int32{0, 7, 9, 0, 12, 0}
	to := []int32{7, 9, 12, 7, 16, 7}
	for tenant, used := range w.used(r) {
		for slot := range int32(16) {
			if in := from[tenant] <= slot && slot < to[tenant]; used[slot] != in {
				t.Errorf("tenant %d uses slot %d: %v, want %v", tenant, slot, used[slot], in)
			}
		}
	}
}

func TestRangesRefuses(t *testing.T) {
	w := newFixture(t, 10, 3)
	for want, s := range map[string]tenancy.Ranges{
		"12 of 12 partitions are dedicated":            {Ranges: []tenancy.Range{{Partitions: 6}, {Partitions: 6}}},
		"range 0 has 0 partitions":                     {Ranges: []tenancy.Range{{}}},
		"range 0 has -1 consumers":                     {Ranges: []tenancy.Range{{Partitions: 1, Consumers: -1}}},
		"range 0: Consumers requires a separate topic": {Ranges: []tenancy.Range{{Partitions: 1, Consumers: 1}}},
		"tenant 1 refers to range 1":                   {Of: []int32{0, 1}, Ranges: []tenancy.Range{{Partitions: 1}}},
	} {
		if _, err := s.Builder(plain(t))(w.keys, 12); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	_, err := tenancy.Ranges{Ranges: []tenancy.Range{{Partitions: 14}}}.Builder(plain(t))(w.keys, 12)
	assert.ErrorContains(t, err, "14 of 12 partitions are dedicated, which leaves none for other tenants: dedicate at most 11,")
}

func TestSaltedWithinRange(t *testing.T) {
	w := newFixture(t, 300, 3)
	salted := salting.Salted{Hot: hotkeys.List(4), Salts: 16, Choose: salting.ByRoundRobin, Place: salting.Chosen}
	s := tenancy.Ranges{Of: []int32{tenancy.Shared, 0}, Ranges: []tenancy.Range{{Partitions: 4}}, Owner: w.owner}
	r := build(t, s.Builder(salted.Builder(plain(t))), w.keys, 12)
	b := &routers.Batch{Time: make([]int64, 16), Key: slices.Repeat([]int32{4}, 16), Tenant: slices.Repeat([]int32{1}, 16)}
	slots := make([]int32, 16)
	r.Route(b, slots)
	counts := map[int32]int{}
	for _, slot := range slots {
		counts[slot]++
	}
	for slot := int32(8); slot < 12; slot++ {
		if counts[slot] != 4 {
			t.Errorf("slots of the hot key %v, want 4 records in each of 8 to 11", counts)
			break
		}
	}
	if !routers.SplitsKey(r, 4) || routers.SplitsKey(r, 5) {
		t.Error("want only the hot key to be split")
	}
}

// TestRoutersAgree checks that setting Owner does not change placements, and that RouteKey and
// Fixed agree with Route.
func TestRoutersAgree(t *testing.T) {
	testmode.Check(t, func(rt *rapid.T) {
		tenants := rapid.IntRange(1, 12).Draw(rt, "tenants")
		w := newFixture(t, rapid.IntRange(tenants, 200).Draw(rt, "keys"), tenants)
		partitions := rapid.IntRange(4, 40).Draw(rt, "partitions")
		var with func(tenancy.TenantOf) routers.Builder
		if rapid.Bool().Draw(rt, "shuffle") {
			k := rapid.IntRange(1, partitions).Draw(rt, "shard")
			with = func(owner tenancy.TenantOf) routers.Builder {
				return tenancy.Shuffle{Names: w.names(), Partitions: k, Owner: owner}.Builder(plain(t))
			}
		} else {
			of := rapid.SliceOfN(rapid.Int32Range(tenancy.Shared, 1), 0, tenants).Draw(rt, "of")
			with = func(owner tenancy.TenantOf) routers.Builder {
				return tenancy.Ranges{Of: of, Ranges: []tenancy.Range{{Partitions: 1}, {Partitions: 2}}, Owner: owner}.Builder(plain(t))
			}
		}
		fast, slow := build(t, with(w.owner), w.keys, partitions), build(t, with(nil), w.keys, partitions)
		b := w.batch()
		got, want := make([]int32, b.Len()), make([]int32, b.Len())
		fast.Route(b, got)
		slow.Route(b, want)
		if !slices.Equal(got, want) {
			rt.Fatalf("got %v with Owner and %v without", got, want)
		}
		for i, k := range b.Key {
			if k == routers.NullKey {
				continue
			}
			one := b.Part(i, i+1)
			if slot := fast.(routers.KeyRouter).RouteKey(w.keys.Key(int(k)), &one); slot != got[i] {
				rt.Fatalf("key %d: RouteKey = %d, want %d", k, slot, got[i])
			}
			if slot, ok := routers.FixedSlot(fast, int(k)); !ok || slot != got[i] || routers.SplitsKey(fast, int(k)) {
				rt.Fatalf("key %d: FixedSlot = %d, %v; want slot %d and no splitting", k, slot, ok, got[i])
			}
			if !routers.SplitsKey(slow, int(k)) {
				rt.Fatalf("key %d: SplitsKey is false without Owner", k)
			}
		}
	})
}

func route(r routers.Router, keys, tenants []int32) []int32 {
	slots := make([]int32, len(keys))
	r.Route(&routers.Batch{Time: make([]int64, len(keys)), Key: keys, Tenant: tenants}, slots)
	return slots
}

func TestUnknownTenantsShareTheRest(t *testing.T) {
	w := newFixture(t, 1, 1)
	noOwner := func(int) (int32, bool) { return 0, false }
	s := tenancy.Ranges{Of: []int32{0}, Ranges: []tenancy.Range{{Partitions: 1}}, Owner: noOwner}
	r := build(t, s.Builder(plain(t)), w.keys, 2)
	assert.DeepEqual(t, route(r, []int32{0, 0, 0, 0}, []int32{0, -1, 1, 0}), []int32{1, 0, 0, 1})
	assert.DeepEqual(t, route(r, []int32{0}, nil), []int32{0})
	assert.Check(t, routers.SplitsKey(r, 0))
}

// Each range adds a topic of two partitions for key 1. Those topics follow the main one.
func TestRangesWithAddedTopics(t *testing.T) {
	w := newFixture(t, 2, 2)
	separate := salting.SeparateTopic{Hot: hotkeys.List(1), Partitions: 2, Name: "hot"}.Builder(routers.NewRoundRobin())
	s := tenancy.Ranges{Of: []int32{tenancy.Shared, 0}, Ranges: []tenancy.Range{{Partitions: 1}}}
	r := build(t, s.Builder(separate), w.keys, 4)
	assert.Equal(t, fmt.Sprint(routers.LayoutOf(r, 4)), "[{ 4 0} {hot 2 0} {hot 2 0}]")
	assert.DeepEqual(t, route(r, []int32{0, 0, 1, 1, 1}, []int32{0, 1, 0, 1, 1}), []int32{0, 3, 4, 6, 7})

	s.Ranges[0].Topic = "vip"
	_, err := s.Builder(separate)(w.keys, 4)
	assert.ErrorContains(t, err, "a strategy that adds topics")
	_, err = tenancy.Shuffle{Partitions: 2}.Builder(separate)(w.keys, 4)
	assert.ErrorContains(t, err, "a strategy that adds topics")
}

func TestShardSizes(t *testing.T) {
	w := newFixture(t, 300, 3)
	for size := range 6 {
		r, err := tenancy.Shuffle{Names: w.names(), Partitions: size}.Builder(plain(t))(w.keys, 4)
		if size == 0 || size == 5 {
			assert.ErrorContains(t, err, "want 1 to 4")
			continue
		}
		assert.NilError(t, err)
		for _, used := range w.used(r) {
			assert.Equal(t, len(used), size)
		}
		keys := w.batch().Key
		assert.Check(t, slices.Equal(route(r, keys, nil), route(build(t, plain(t), w.keys, 4), keys, nil)),
			"records without a tenant must use the whole topic")
	}
}

// An heir rejects every key, and logs the partition counts of the routers that it replaces.
type heir struct {
	routers.Router
	partitions int
	log        *[]string
}

func (heir) RouteKey([]byte, *routers.Batch) int32 { return -1 }

func (h heir) Inherit(from routers.Router) {
	*h.log = append(*h.log, fmt.Sprint(from.(heir).partitions, " to ", h.partitions))
}

func TestWrappedRoutersInheritOnce(t *testing.T) {
	var log []string
	wrapped := func(_ *keytable.Table, n int) (routers.Router, error) {
		return heir{partitions: n, log: &log}, nil
	}
	w := newFixture(t, 3, 3)
	shuffle := tenancy.Shuffle{Names: w.names(), Partitions: 2}.Builder(wrapped)
	grown := build(t, shuffle, w.keys, 12)
	routers.TransferState(heir{}, grown)
	routers.TransferState(build(t, tenancy.Ranges{}.Builder(wrapped), w.keys, 5), grown)
	routers.TransferState(build(t, shuffle, w.keys, 6), grown)
	assert.DeepEqual(t, log, []string{"6 to 12", "2 to 2"})
	assert.Equal(t, grown.(routers.KeyRouter).RouteKey(nil, w.batch()), int32(-1))
}
