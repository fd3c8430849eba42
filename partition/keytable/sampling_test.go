package keytable_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

func TestSampledKeysStandForOmittedOnes(t *testing.T) {
	table := tableOf(t, nil, []keyRow{{"a", 2, 20, 0}, {"heavy", 100, 900, 0}, {"b", 8, 70, 0}})
	// The key a carries once its own load and b three times, so they divide the 12 omitted keys into 3 and 9.
	sampling := &keytable.Sampling{Keys: 15, Extra: []keytable.Extra{{Records: 1, Bytes: 5}, {}, {Records: 6, Bytes: 40}}}
	type key struct {
		records, bytes int64
		represents     int
	}
	check := func(distinct int, want ...key) {
		t.Helper()
		assert.Equal(t, table.Distinct(), distinct)
		assert.Check(t, !table.HasRemainder())
		for i := range want {
			records, bytes := table.Counted(i)
			assert.Equal(t, key{records, bytes, table.Represents(i)}, want[i])
		}
	}
	table.MarkSampled(sampling)
	assert.Equal(t, table.Sampling(), sampling)
	check(15, key{1, 15, 4}, key{100, 900, 1}, key{2, 30, 10})

	sampling.Keys = 2 // An estimate can be too low.
	table.MarkSampled(sampling)
	check(3, key{1, 15, 1}, key{100, 900, 1}, key{2, 30, 1})

	table.MarkSampled(nil)
	check(3, key{2, 20, 1}, key{100, 900, 1}, key{8, 70, 1})
}

func TestKeysOfATenantInASample(t *testing.T) {
	table := tableOf(t, nil, []keyRow{{"a", 32, 0, 0}, {"heavy", 100, 0, 0}})
	table.MarkSampled(&keytable.Sampling{Keys: 17, Extra: []keytable.Extra{{Records: 16}, {}}})
	// Each of 16 keys has two records. A tenant with a quarter of the records misses a key with the probability 9/16.
	for records, want := range map[int64]int{0: 1, 8: 7, 16: 12, 32: 16} {
		assert.Equal(t, table.RepresentsFor(0, keytable.TenantLoad{Records: records}), want)
		assert.Equal(t, table.RepresentsFor(1, keytable.TenantLoad{Records: records}), 1)
	}
}

func TestRemainderIsNeitherCountedNorEncoded(t *testing.T) {
	table := tableOf(t, nil, []keyRow{{"61", 5, 0, 0}, {"rest", 1, 0, 0}, {"62", 0, 0, 0}})
	table.MarkSampled(&keytable.Sampling{Keys: 50, Extra: []keytable.Extra{{}, {Records: 1}, {}}})
	assert.Check(t, table.HasRemainder() && table.IsUnlisted(1))
	assert.Equal(t, table.Distinct(), 2)
	assert.Equal(t, table.Represents(1), 1)
	encoded, err := table.Encode(partition.Hex)
	assert.NilError(t, err)
	assert.Equal(t, keysIn(encoded), "a rest b")
}

func TestCombine(t *testing.T) {
	table := tableOf(t, []string{"unused", "w", "x", "y", "z"}, []keyRow{
		{"a", 10, 100, 2}, {"bb", 20, 200, 4}, {"ccc", 30, 300, 2}, {"null", 40, 400, 4}, {"d", 50, 500, 4},
	})
	table.Attribute(0, 1, 1, 2)
	table.Attribute(0, 4, 3, 4)
	table.Attribute(2, 3, 5, 6)
	into := []int32{2, 1, 2, 3, 1}
	assert.DeepEqual(t, table.Combine(into), []string{"z", "x", "w", "y"})
	assert.DeepEqual(t, into, []int32{-1, 0, 1, 2, -1})

	_, err := table.Add([]byte("new"), 7, 8, 3)
	assert.NilError(t, err)
	assert.DeepEqual(t, loadsOf(table), []string{
		"bb [{z 70 700}]",
		"ccc [{x 31 388} {z 3 4} {w 1 2} {y 5 6}]",
		"null [{z 40 400}]",
		"new [{y 7 8}]",
	})
}

// A table has no column for sizes or first tenants while those are all 0.
func TestCombineWithoutOptionalColumns(t *testing.T) {
	rows := []keyRow{{"a", 1, 0, 0}, {"b", 2, 0, 0}}
	plain := tableOf(t, nil, rows)
	plain.Prefetch([]int32{0, 1})
	plain.Combine([]int32{0, 0})
	assert.DeepEqual(t, loadsOf(plain), []string{"a [{ 3 0}]"})

	shared := tableOf(t, []string{"x", "unused", "y"}, rows)
	shared.Attribute(1, 2, 1, 0)
	shared.Combine([]int32{0, 0})
	assert.DeepEqual(t, loadsOf(shared), []string{"a [{x 2 0} {y 1 0}]"})
	assert.DeepEqual(t, shared.TenantNames(), []string{"x", "y"})
}
