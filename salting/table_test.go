package salting_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

func entry(key string, partitions ...int) salting.Route {
	return salting.Route{KeyText: partition.TextOf(key), Partitions: partitions}
}

// firstKeyOn returns a Builder that lists the first key of any key table.
func firstKeyOn(wrapped routers.Builder, partitions ...int) routers.Builder {
	return func(keys *keytable.Table, n int) (routers.Router, error) {
		return salting.Table{{KeyText: keys.Text(0, partition.Raw), Partitions: partitions}}.Builder(wrapped)(keys, n)
	}
}

func TestTableTellsNullEmptyAndBinaryKeysApart(t *testing.T) {
	keys := new(keytable.Table)
	for _, key := range [][]byte{nil, {}, {0xff}, {0xfe}} {
		if _, err := keys.Add(key, 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	for key := range keys.Len() {
		found, err := salting.Table{{KeyText: keys.Text(key, partition.Raw), Partitions: []int{1}}}.Find(keys)
		if _, ok := found[int32(key)]; err != nil || !ok || len(found) != 1 {
			t.Errorf("key %d: found %v, error %v", key, found, err)
		}
	}
}

func TestTable(t *testing.T) {
	java, keys := client(t, "java"), new(keytable.Table)
	for _, key := range []string{"split", "hashed", "pinned"} {
		if _, err := keys.Add([]byte(key), 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	hash := routers.NewMapping(java, routers.DefaultUnkeyed(java))
	r := build(t, salting.Table{entry("pinned", 11), entry("quiet", 1), entry("split", 3, 5, 7)}.Builder(hash), keys, 12)
	got := make([]int32, 9)
	r.Route(&routers.Batch{
		Time:   make([]int64, 9),
		Key:    []int32{0, 0, 0, 2, 0, 0, 0, 2, 1},
		Source: []int32{0, 1, 5, 0, 0, 5, 0, 1, 0},
	}, got)
	if want := []int32{3, 5, 7, 11, 5, 3, 7, 11, int32(java.Place(keys.Key(1), 12))}; !slices.Equal(got, want) {
		t.Errorf("partitions %v, want %v", got, want)
	}
	if slot, ok := routers.FixedSlot(r, 2); slot != 11 || !ok || routers.SplitsKey(r, 2) {
		t.Error("the pinned key is not fixed on partition 11")
	}
	if parts, _ := salting.Parts(r, 0); !slices.Equal(parts, []int32{3, 5, 7}) {
		t.Errorf("parts %v", parts)
	}
	for want, table := range map[string]salting.Table{
		"partition 12": {entry("split", 12)}, "partition -1": {entry("split", -1)}, "list is empty": {entry("split")},
		"table[1]: the key is listed twice": {entry("split", 1), entry("split", 2)},
		"table[0]: keyHex":                  {{KeyText: partition.KeyText{KeyHex: "xy"}, Partitions: []int{1}}},
	} {
		if _, err := table.Builder(hash)(keys, 12); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: error %v, want %q", table, err, want)
		}
	}
}
