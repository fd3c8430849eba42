package salting_test

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

const second = 1_000_000_000

// bursting returns 60 s of traffic from ten users at 10 records/s each. user-0 adds 500/s from 20
// s to 40 s.
func bursting() *routers.Batch {
	b := new(routers.Batch)
	for i := range int64(60 * 500) {
		at := i * second / 500
		if at >= 20*second && at < 40*second {
			b.Time, b.Key = append(b.Time, at), append(b.Key, 0)
		}
		if i%5 == 0 {
			b.Time, b.Key = append(b.Time, at), append(b.Key, int32(i/5%10))
		}
	}
	return b
}

// user-0 must be salted exactly while the detector reports it as hot. Other keys must never move.
func TestSaltedWithDetection(t *testing.T) {
	const n = 12
	java := client(t, "java")
	keys := users(t, 10)
	for _, placed := range []bool{false, true} {
		var transitions []hotkeys.Transition
		s := salting.Salted{Salts: 4, Choose: salting.ByRoundRobin, Detect: hotkeys.Threshold{
			Rate: 100, Window: 10 * second, Counters: 50, OnTransition: func(s hotkeys.Transition) {
				transitions = append(transitions, s)
			},
		}}
		if placed {
			s.Place = salting.Chosen
		}
		b := bursting()
		slots := route(build(t, s.Builder(plain(t, "java")), keys, n), b)
		if len(transitions) != 2 || transitions[0].Key != 0 || !transitions[0].Hot || transitions[1].Hot {
			t.Fatalf("transitions %+v, want user-0 on and off", transitions)
		}
		on, off := transitions[0].At, transitions[1].At
		if on < 20*second || on > 22*second || off < 40*second || off > 51*second {
			t.Errorf("on at %d, off at %d", on, off)
		}
		turn := 0
		home, _ := java.Place([]byte("user-0"), n).Partition()
		for i, k := range b.Key {
			want, _ := java.Place(keys.Key(int(k)), n).Partition()
			if k == 0 && b.Time[i] >= on && b.Time[i] < off {
				if placed {
					want = (home + turn%4*n/4) % n
				} else {
					want, _ = java.Place(salting.Codec{}.Append(nil, []byte("user-0"), turn%4), n).Partition()
				}
				turn++
			}
			if int(slots[i]) != want {
				t.Fatalf("placed %v: record %d of user-%d at %d ns is on %d, want %d", placed, i, k, b.Time[i], slots[i], want)
			}
		}
	}
}

// Only hot records may use the dedicated partitions.
func TestSeparateTopicWithDetection(t *testing.T) {
	var on, off int64
	s := salting.SeparateTopic{Partitions: 3, Detect: hotkeys.Threshold{
		Rate: 100, Window: 10 * second, Counters: 50, OnTransition: func(s hotkeys.Transition) {
			if s.Hot {
				on = s.At
			} else {
				off = s.At
			}
		},
	}}
	b := bursting()
	keys := users(t, 10)
	for i, slot := range route(build(t, s.Builder(plain(t, "java")), keys, 9), b) {
		if hot := b.Key[i] == 0 && on > 0 && b.Time[i] >= on && (off == 0 || b.Time[i] < off); hot != (slot >= 9) {
			t.Fatalf("record %d of user-%d at %d ns is on %d; hot from %d to %d", i, b.Key[i], b.Time[i], slot, on, off)
		}
	}
	if on == 0 || off == 0 {
		t.Error("want user-0 to become hot and then cold")
	}
}

// A hot key must stay hot when partitions are added.
func TestDetectionSurvivesResize(t *testing.T) {
	b := bursting()
	half := slices.IndexFunc(b.Time, func(at int64) bool { return at >= 30*second })
	first, second := b.Part(0, half), b.Part(half, half+20)
	keys, java := users(t, 10), plain(t, "java")
	detect := hotkeys.Threshold{Rate: 100, Window: 10e9, Counters: 50}
	salted := salting.Salted{Salts: 4, Choose: salting.ByRoundRobin, Place: salting.Chosen, Detect: detect}
	isolated := salting.SeparateTopic{Partitions: 3, Detect: detect}
	within := isolated
	within.Within = salting.Salted{Salts: 4, Place: salting.Chosen, Detect: hotkeys.Always()}.Builder(java)
	for name, builder := range map[string]routers.Builder{
		"salted": salted.Builder(java), "isolated": isolated.Builder(java), "salted within": within.Builder(java),
	} {
		before := build(t, builder, keys, 12)
		route(before, &first)
		resized, fresh := build(t, builder, keys, 24), build(t, builder, keys, 24)
		routers.TransferState(before, resized)
		if slices.Equal(route(resized, &second), route(fresh, &second)) {
			t.Errorf("%s: TransferState had no effect", name)
		}
		reached := map[int32]bool{}
		for i, slot := range route(resized, &second) {
			if second.Key[i] == 0 {
				reached[slot] = true
			}
		}
		if want := map[string]int{"salted": 4, "isolated": 1, "salted within": 3}[name]; len(reached) != want {
			t.Errorf("%s: user-0 reaches %d partitions, want %d", name, len(reached), want)
		}
	}
}

func TestDetectionErrors(t *testing.T) {
	java, keys := plain(t, "java"), users(t, 3)
	detect := hotkeys.Threshold{Rate: 100, Window: 10e9, Counters: 50}
	whole, err := partition.ParseKeyEncoding("int64")
	if err != nil {
		t.Fatal(err)
	}
	for want, builder := range map[string]routers.Builder{
		"salted: set either Hot or Detect": salting.Salted{Hot: hotkeys.List(1), Detect: detect,
			Salts: 2}.Builder(java),
		"salted: no hot keys": salting.Salted{Salts: 2}.Builder(java),
		"isolated: hot keys: rate 0": salting.SeparateTopic{Partitions: 1,
			Detect: hotkeys.Threshold{Window: 9, Counters: 1}}.Builder(java),
		`salted: cannot append a salt to key "user-0"`: salting.Salted{Detect: detect, Salts: 2, Encoding: whole}.Builder(java),
	} {
		if _, err := builder(keys, 4); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

// A keySpy also remembers the batches of RouteKey.
type keySpy struct{ spy }

func (s *keySpy) RouteKey(_ []byte, b *routers.Batch) int32 {
	s.Route(b, nil)
	return 0
}

func TestDetectedKeysKeepTheirRecord(t *testing.T) {
	s := new(keySpy)
	wrapped := func(*keytable.Table, int) (routers.Router, error) { return s, nil }
	r := build(t, salting.Salted{Detect: hotkeys.Always(), Salts: 2}.Builder(wrapped), users(t, 3), 5)
	route(r, batch(1, 2))
	assert.DeepEqual(t, s.last, routers.Batch{First: 1, Time: []int64{1}, Key: []int32{2}, Entity: []int32{2}})
	r.(routers.KeyRouter).RouteKey([]byte("other"), batch(7))
	assert.DeepEqual(t, s.last.Entity, []int32{7})
}

// The documentation of RouteKey says that First must advance, and what happens otherwise.
func TestRouteKeyDrawsTheSaltFromFirst(t *testing.T) {
	const records, salts = 10_000, 4
	busiest := func(step int) int {
		s := salting.Salted{Salts: salts, Place: salting.Chosen, Detect: hotkeys.Threshold{Share: 0.2, Window: second}}
		r := build(t, s.Builder(plain(t, "java")), users(t, 1), 12).(routers.KeyRouter)
		var counts [12]int
		for i := range records {
			b := &routers.Batch{First: step * i, Time: []int64{int64(i)}, Key: []int32{0}}
			counts[r.RouteKey([]byte("hot"), b)]++
		}
		return slices.Max(counts[:])
	}
	assert.Check(t, busiest(1) < 1.05*records/salts, busiest(1))
	assert.Check(t, busiest(0) >= records-hotkeys.MinRecords, busiest(0))
}
