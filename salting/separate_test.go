package salting_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Cold keys keep all partitions of the main topic.
func TestSeparateTopic(t *testing.T) {
	isolated := salting.SeparateTopic{Hot: hotkeys.List(1), Partitions: 3, Name: "hot", Consumers: 2}
	r := build(t, isolated.Builder(plain(t, "java")), table(t, "user-1042", "user-8831"), 12)
	if got, want := routers.LayoutOf(r, 12),
		(routers.Layout{{Partitions: 12}, {Name: "hot", Partitions: 3, Consumers: 2}}); !reflect.DeepEqual(got, want) {
		t.Errorf("layout %v, want %v", got, want)
	}
	hot, _ := client(t, "java").Place([]byte("user-8831"), 3).Partition()
	if got, want := route(r, batch(0, 1)), []int32{4, 12 + int32(hot)}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Nested routers must number their slots consecutively by topic.
func TestSeparateTopicNests(t *testing.T) {
	keys := table(t, "user-1042", "user-8831", "user-2207", "user-77519")
	inner := salting.SeparateTopic{Hot: hotkeys.List(1, 2), Partitions: 1, Name: "inner"}
	outer := salting.SeparateTopic{Hot: hotkeys.List(2, 3), Partitions: 1}
	r := build(t, outer.Builder(inner.Builder(plain(t, "java"))), keys, 6)
	if got, want := routers.LayoutOf(r, 6),
		(routers.Layout{{Partitions: 6}, {Partitions: 1}, {Name: "inner", Partitions: 1},
			{Name: "inner", Partitions: 1}}); !reflect.DeepEqual(got, want) {
		t.Errorf("layout %v, want %v", got, want)
	}
	// The Java client maps user-1042 to partition 4 of 6.
	if got, want := route(r, batch(0, 1, 2, 3)), []int32{4, 7, 8, 6}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Salts must stay within the dedicated partitions.
func TestSaltedWithinSeparateTopic(t *testing.T) {
	hot := hotkeys.List(1)
	for _, place := range []salting.Place{salting.Chosen, salting.Hashed} {
		salted := salting.Salted{Hot: hot, Salts: 4, Place: place, Choose: salting.ByRoundRobin}
		isolated := salting.SeparateTopic{Hot: hot, Partitions: 4, Within: salted.Builder(plain(t, "java"))}
		r := build(t, isolated.Builder(plain(t, "java")), table(t, "user-1042", "user-8831", "user-2207"), 6)
		slots := route(r, batch(0, 1, 1, 1, 1, 2))
		distinct, _ := spread(slots[1:5])
		if place == salting.Chosen && distinct != 4 || slices.Min(slots[1:5]) < 6 || slots[0] != 4 || slots[5] != 1 {
			t.Errorf("place %d: %v: want user-1042 on 4, user-2207 on 1, and user-8831 on the last four", place, slots)
		}
		if routers.SplitsKey(r, 0) || !routers.SplitsKey(r, 1) || routers.SplitsKey(r, 2) {
			t.Error("want only user-8831 to be split")
		}
	}
}

// Stateful sub-routers must behave as if each received only its own records.
func TestSeparateTopicSubRoutersAreIndependent(t *testing.T) {
	keys := users(t, 40)
	two := salting.TwoChoices{Client: client(t, "java"), Unkeyed: javaUnkeyed, Seed: 3}.Builder()
	key := plain(t, "java")
	testmode.Check(t, func(t *rapid.T) {
		source, err := hotkeys.Top(rates(t), 3)
		if err != nil {
			t.Fatal(err)
		}
		others := rapid.SampledFrom([]routers.Builder{two, key}).Draw(t, "others")
		within := rapid.SampledFrom([]routers.Builder{two, key,
			salting.Salted{Hot: source, Salts: 3}.Builder(key)}).Draw(t, "within")
		var sides [2]routers.Router
		isolated, err := salting.SeparateTopic{Hot: source, Partitions: 4, Within: within}.Builder(others)(keys, 6)
		if err == nil {
			if sides[0], err = others(keys, 6); err == nil {
				sides[1], err = within(keys, 4)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		b := stream(t)
		for i, slot := range route(isolated, b) {
			part := b.Part(i, i+1)
			hot, _ := source.Hot(b.Time[i])
			want := int32(0)
			if slices.Contains(hot, b.Key[i]) {
				want = 6 + route(sides[1], &part)[0]
			} else {
				want = route(sides[0], &part)[0]
			}
			if slot != want {
				t.Fatalf("record %d with key %d is on %d, want %d", i, b.Key[i], slot, want)
			}
		}
	})
}

func TestSeparateTopicErrors(t *testing.T) {
	good := salting.SeparateTopic{Hot: hotkeys.List(0), Partitions: 2}
	for want, change := range map[string]func(s *salting.SeparateTopic){
		"no hot keys are configured":       func(s *salting.SeparateTopic) { s.Hot = nil },
		"0 partitions for hot keys":        func(s *salting.SeparateTopic) { s.Partitions = 0 },
		"-1 consumers":                     func(s *salting.SeparateTopic) { s.Consumers = -1 },
		"hot keys 0 to 9 are out of range": func(s *salting.SeparateTopic) { s.Hot = hotkeys.List(0, 9) },
	} {
		s := good
		change(&s)
		if _, err := s.Builder(plain(t, "java"))(table(t, "a"), 3); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

// Both routers add a topic of their own. The main topics come first, and then the added ones.
func TestSeparateTopicsOnBothSides(t *testing.T) {
	turns := routers.NewRoundRobin()
	cold := salting.SeparateTopic{Hot: hotkeys.List(2), Partitions: 3, Name: "c"}.Builder(turns)
	hot := salting.SeparateTopic{Hot: hotkeys.List(3), Partitions: 1, Name: "d"}.Builder(turns)
	s := salting.SeparateTopic{Hot: hotkeys.List(1, 3), Partitions: 2, Name: "b", Consumers: 5, Within: hot}
	r := build(t, s.Builder(cold), users(t, 4), 4)
	assert.Equal(t, fmt.Sprint(routers.LayoutOf(r, 4)), "[{ 4 0} {b 2 5} {c 3 0} {d 1 0}]")
	assert.DeepEqual(t, route(r, batch(0, 1, 2, 3, 0, 1, 2, 3)), []int32{0, 4, 6, 9, 1, 5, 7, 9})
}
