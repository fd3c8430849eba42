package sizing_test

import (
	"reflect"
	"testing"

	"github.com/keyspread/keyspread/bench/internal/sizing"
)

func TestPacking(t *testing.T) {
	type loads = [][]float64
	limits := func(sets ...[]int) (list []sizing.Limit) {
		for _, set := range sets {
			list = append(list, sizing.Limit{Partitions: set, Load: 10})
		}
		return list
	}
	three := limits([]int{0}, []int{1}, []int{2})
	for name, test := range map[string]struct {
		packing sizing.Packing
		want    []int
	}{
		"the largest key takes the least loaded partition": {
			sizing.Packing{Hashed: loads{{6, 1, 4}}, Keys: loads{{8}, {5}, {3}}, Limits: three},
			[]int{1, 2, 0},
		},
		"keys that peak at different times share a partition": {
			sizing.Packing{Hashed: loads{{5, 0, 5}, {5, 0, 5}}, Keys: loads{{9, 0}, {0, 9}}, Limits: three},
			[]int{1, 1},
		},
		"a larger limit has more room": { // 5/10 against 8/20
			sizing.Packing{Hashed: loads{{1, 4}}, Keys: loads{{4}}, Limits: append(limits([]int{0}), sizing.Limit{Partitions: []int{1}, Load: 20})},
			[]int{1},
		},
		"the worst window decides, unless the key is idle in it": {
			sizing.Packing{Hashed: loads{{0, 3, 4}, {9, 3, 4}, {0, 9, 0}}, Keys: loads{{2, 0.5, 0}}, Limits: three},
			[]int{1},
		},
		"a key without load takes the first partition": {
			sizing.Packing{Hashed: loads{{2, 1}}, Keys: loads{{0}}, Limits: limits([]int{0, 1}, []int{0}, []int{1})},
			[]int{0},
		},
		"a consumer's keys spread over its partitions": {
			sizing.Packing{Hashed: loads{{1, 1}}, Keys: loads{{3}, {2}}, Limits: limits([]int{0, 1}, []int{0}, []int{1})},
			[]int{0, 1},
		},
	} {
		if got := test.packing.Place(); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
