package salting_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

func TestTable(t *testing.T) {
	java, keys := client(t, "java"), new(partition.KeyTable)
	for _, key := range []string{"split", "hashed", "pinned"} {
		if _, err := keys.Add([]byte(key), 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	hash := partition.NewMapping(java, partition.DefaultUnkeyed(java))
	r, err := salting.Table{0: {3, 5, 7}, 2: {11}}.Builder(hash)(keys, 12)
	if err != nil {
		t.Fatal(err)
	}
	got := make([]int32, 9)
	r.Route(&partition.Batch{
		Time:   make([]int64, 9),
		Key:    []int32{0, 0, 0, 2, 0, 0, 0, 2, 1},
		Source: []int32{0, 1, 5, 0, 0, 5, 0, 1, 0},
	}, got)
	if want := []int32{3, 5, 7, 11, 5, 3, 7, 11, int32(java.Place(keys.Key(1), 12))}; !slices.Equal(got, want) {
		t.Errorf("partitions %v, want %v", got, want)
	}
	if slot, ok := partition.FixedSlot(r, 2); slot != 11 || !ok || partition.SplitsKey(r, 2) {
		t.Error("the pinned key is not fixed on partition 11")
	}
	if parts, _ := salting.Parts(r, 0); !slices.Equal(parts, []int32{3, 5, 7}) {
		t.Errorf("parts %v", parts)
	}
	for want, table := range map[string]salting.Table{
		"partition 12": {0: {12}}, "partition -1": {0: {-1}}, "no partitions": {0: {}}, "key index 3": {3: {0}},
	} {
		if _, err := table.Builder(hash)(keys, 12); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: error %v, want %q", table, err, want)
		}
	}
}
