package keytable_test

import (
	"fmt"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A keyRow is the input of Table.Add. The key "null" stands for the null key.
type keyRow struct {
	key            string
	records, bytes int64
	tenant         int
}

func tableOf(t *testing.T, tenants []string, rows []keyRow) *keytable.Table {
	t.Helper()
	table := new(keytable.Table)
	table.SetTenants(tenants)
	for _, row := range rows {
		key := []byte(row.key)
		if row.key == "null" {
			key = nil
		}
		_, err := table.Add(key, row.records, row.bytes, row.tenant)
		assert.NilError(t, err)
	}
	return table
}

// loadsOf lists each key with the records and bytes of its tenants.
func loadsOf(table *keytable.Table) (lines []string) {
	for i := range table.Len() {
		lines = append(lines, fmt.Sprint(table.Text(i, partition.Raw).Name(), " ", slices.Collect(table.Tenants(i))))
	}
	return lines
}

// sharedTable has three keys with several tenants.
func sharedTable(t *testing.T) *keytable.Table {
	table := tableOf(t, []string{"x", "y", "z", ""}, []keyRow{
		{"a", 10, 100, 1}, {"bb", 20, 200, 0}, {"null", 30, 300, 0}, {"c", 40, 400, 3}, {"d", 50, 500, 2},
	})
	for _, part := range []struct {
		key, tenant int
		records     int64
		added       bool
	}{
		{3, 0, 7, true}, {0, 2, 1, true}, {0, 0, 2, true}, {2, 1, 6, true},
		{0, 2, 3, false}, // The key has this tenant already.
		{0, 1, 4, false}, // This is the key's first tenant.
	} {
		assert.Equal(t, table.Attribute(part.key, part.tenant, part.records, 5*part.records), part.added, "%+v", part)
	}
	return table
}

func TestFirstTenantHasTheRestOfAKey(t *testing.T) {
	table := sharedTable(t)
	// Prefetching must cope with every key, and change nothing.
	table.Prefetch([]int32{0, 1, 2, 3, 4})
	table.PrefetchKeys([]int32{0, 1, 2, 3, 4})
	assert.DeepEqual(t, loadsOf(table), []string{
		"a [{y 4 70} {x 2 10} {z 4 20}]",
		"bb [{x 20 200}]",
		"null [{x 24 270} {y 6 30}]",
		"c [{ 33 365} {x 7 35}]",
		"d [{z 50 500}]",
	})
	assert.Equal(t, table.SharedKeys(), 1, "the null key and the unnamed tenant do not count")
	table.Attribute(4, 0, 1, 0)
	assert.Equal(t, table.SharedKeys(), 2)
}

func TestRemovingTenants(t *testing.T) {
	table := sharedTable(t)
	assert.Check(t, table.HasTenants())
	view, err := table.WithRecords([]int64{1, 2, 3, 4, 5})
	assert.NilError(t, err)
	assert.Equal(t, loadsOf(view)[0], "a [{y 1 100}]")

	table.SetTenants(nil)
	table.SetTenants([]string{""})
	assert.Check(t, !table.HasTenants())
	assert.Equal(t, loadsOf(table)[0], "a [{ 10 100}]")
}
