package salting_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Parts must return exactly the slots that the key's records use.
func TestParts(t *testing.T) {
	const n = 12
	keys := table(t, "user-8831", "user-1", "user-2")
	java := client(t, "java")
	plain := routers.NewMapping(java, javaUnkeyed)
	hot := hotkeys.List(0)
	salted := salting.Salted{Hot: hot, Salts: 8, Choose: salting.ByRoundRobin}
	placed := salting.Salted{Hot: hot, Salts: 8, Choose: salting.ByRoundRobin, Place: salting.Chosen}
	detect := hotkeys.Threshold{Rate: 1, Window: 2, Counters: 9} // every key is hot
	online := salting.Salted{Detect: detect, Salts: 8, Choose: salting.ByRoundRobin}
	onlinePlaced := online
	onlinePlaced.Place = salting.Chosen
	always := salting.Salted{Detect: hotkeys.Always(), Salts: 8, Choose: salting.ByRoundRobin}
	for name, row := range map[string]struct {
		builder   routers.Builder
		parts     int // expected for user-8831
		available int
	}{
		"salted": {salted.Builder(plain), 8, n},
		"placed": {placed.Builder(plain), 8, n},
		"two-choices": {
			salting.TwoChoices{Client: java, Unkeyed: javaUnkeyed, Seed: 3}.Builder(), 2, n,
		},
		"isolated and salted": {
			salting.SeparateTopic{Hot: hot, Partitions: 3, Within: salted.Builder(plain)}.Builder(plain), 8, 3,
		},
		"salted, detected": {online.Builder(plain), 8, n},
		"placed, detected": {onlinePlaced.Builder(plain), 8, n},
		"both, detected": {
			salting.SeparateTopic{Detect: detect, Partitions: 3, Within: always.Builder(plain)}.Builder(plain), 8, 3,
		},
		"isolated": {salting.SeparateTopic{Hot: hot, Partitions: 3}.Builder(plain), 0, 0},
		"plain":    {plain, 0, 0},
	} {
		r := build(t, row.builder, keys, n)
		if strings.Contains(name, "detected") {
			route(r, batch(repeat(0, 64)...))
		}
		slots, available := salting.Parts(r, 0)
		if len(slots) != row.parts || available != row.available {
			t.Errorf("%s: parts %v of %d, want %d of %d", name, slots, available, row.parts, row.available)
		}
		if row.parts == 0 {
			continue
		}
		reached := route(r, batch(repeat(0, 64)...))
		slices.Sort(slots)
		slices.Sort(reached)
		if got, want := slices.Compact(slots), slices.Compact(reached); !slices.Equal(got, want) {
			t.Errorf("%s: Parts returned %v, but records use %v", name, got, want)
		}
		if slots, _ := salting.Parts(r, 1); name != "two-choices" && len(slots) > 0 {
			t.Errorf("%s: a key that is not hot has parts %v", name, slots)
		}
	}
}

func TestNoPartsWithoutKnownSlots(t *testing.T) {
	c, hot := client(t, "librdkafka"), hotkeys.List(0)
	hashed, turns := plain(t, "librdkafka"), routers.NewRoundRobin()
	for name, builder := range map[string]routers.Builder{
		"not hot":                salting.Salted{Hot: hotkeys.List(), Salts: 2}.Builder(hashed),
		"salts in turn":          salting.Salted{Hot: hot, Salts: 2}.Builder(turns),
		"detected salts in turn": salting.Salted{Detect: hotkeys.Always(), Salts: 2}.Builder(turns),
		"pinned":                 firstKeyOn(hashed, 1),
		"two choices":            salting.TwoChoices{Client: c, Unkeyed: javaUnkeyed}.Builder(),
		"known heads":            salting.Heads{Client: c, Unkeyed: javaUnkeyed, Rates: []float64{1}}.Builder(),
	} {
		r := build(t, builder, table(t, ""), 4) // librdkafka does not hash the empty key.
		route(r, batch(0, 0))
		assert.Equal(t, fmt.Sprint(salting.Parts(r, 0)), "[] 0", name)
		assert.Equal(t, routers.SplitsKey(r, 0), name != "pinned", name)
	}
}

// The partitions of user-8831 and its salts are those of TestSaltedKnownPartitions.
func TestPartsOfASecondHotKey(t *testing.T) {
	keys, java, hot := table(t, "cold", "user-1042", "user-8831"), plain(t, "java"), hotkeys.List(1, 2)
	salted := salting.Salted{Hot: hot, Salts: 3}.Builder(java)
	chosen := salting.Salted{Hot: hot, Salts: 3, Place: salting.Chosen}
	for _, row := range []struct {
		builder routers.Builder
		want    string
	}{
		{salted, "[3 4 1] 6"},
		{chosen.Builder(java), "[3 5 1] 6"},
		{salting.Table{on("user-8831", 5, 0)}.Builder(java), "[5 0] 6"},
		{salting.SeparateTopic{Hot: hotkeys.List(0), Partitions: 2}.Builder(salted), "[3 4 1] 6"},
		{salting.SeparateTopic{Hot: hot, Partitions: 6}.Builder(salted), "[9 10 7] 6"},
		{chosen.Builder(salting.SeparateTopic{Hot: hot, Partitions: 6}.Builder(java)), "[9 11 7] 6"},
	} {
		assert.Equal(t, fmt.Sprint(salting.Parts(build(t, row.builder, keys, 6), 2)), row.want)
	}
}
