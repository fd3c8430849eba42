package keytable_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

func TestTable(t *testing.T) {
	var table keytable.Table
	for i, row := range []struct {
		key            []byte
		records, bytes int64
		tenant         int
	}{
		{[]byte(""), 1, 0, 0},
		{[]byte("a\x00b"), 2, 0, 0},
		{nil, 0, 0, 1},
		{[]byte("c"), 4, 7, 0},
		{[]byte("d"), 8, 0, 1},
	} {
		if got, err := table.Add(row.key, row.records, row.bytes, row.tenant); got != i || err != nil {
			t.Fatalf("Add(%q) = %d, %v, want %d", row.key, got, err, i)
		}
	}
	table.SetTenants([]string{"acme", "umbrella"})
	if err := table.Count(1, 10, 5); err != nil {
		t.Fatal(err)
	}
	want := []string{
		`"" false 1 0 acme`, `"a\x00b" false 12 5 acme`, `"" true 0 0 umbrella`, `"c" false 4 7 acme`, `"d" false 8 0 umbrella`,
	}
	if table.Len() != len(want) {
		t.Fatalf("%d keys, want %d", table.Len(), len(want))
	}
	for i := range want {
		key := table.Key(i)
		got := fmt.Sprintf("%q %t %d %d %s", key, key == nil, table.Records(i), table.Bytes(i), table.Tenant(i))
		if got != want[i] {
			t.Errorf("key %d: %s, want %s", i, got, want[i])
		}
	}
	if records, bytes := table.Total(); records != 25 || bytes != 12 {
		t.Errorf("total %d records, %d bytes, want 25 and 12", records, bytes)
	}
}

// TestTableOptionalColumns checks that sizes and tenants can be omitted or added later.
func TestTableOptionalColumns(t *testing.T) {
	var table keytable.Table
	for _, key := range []string{"a", "b"} {
		if _, err := table.Add([]byte(key), 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	if table.Bytes(1) != 0 || table.Tenant(1) != "" {
		t.Errorf("bytes %d, tenant %q, want 0 and none", table.Bytes(1), table.Tenant(1))
	}
	table.SetTenants([]string{"acme"})
	if table.Tenant(1) != "acme" {
		t.Errorf("tenant %q, want acme", table.Tenant(1))
	}
	if err := table.Count(1, 1, 9); err != nil || table.Bytes(0) != 0 || table.Bytes(1) != 9 {
		t.Errorf("bytes %d and %d (%v), want 0 and 9", table.Bytes(0), table.Bytes(1), err)
	}
	if _, err := table.Add([]byte("c"), 1, 3, 0); err != nil || table.Bytes(2) != 3 {
		t.Errorf("bytes %d (%v), want 3", table.Bytes(2), err)
	}
}

// TestTableLimits checks that a failed update leaves the table unchanged.
func TestTableLimits(t *testing.T) {
	var table keytable.Table
	if _, err := table.Add(nil, math.MaxInt64, 1, 0); err != nil {
		t.Fatal(err)
	}
	for what, err := range map[string]error{
		"second null key":  errorOf(table.Add(nil, 0, 0, 0)),
		"too many records": errorOf(table.Add([]byte("a"), 1, 0, 0)),
		"too many bytes":   errorOf(table.Add([]byte("a"), 0, math.MaxInt64, 0)),
		"negative records": errorOf(table.Add([]byte("a"), -1, 0, 0)),
		"negative bytes":   table.Count(0, 0, -1),
		"more records":     table.Count(0, 1, 0),
		"more bytes":       table.Count(0, 0, math.MaxInt64),
	} {
		if err == nil {
			t.Errorf("%s: no error", what)
		}
	}
	if records, bytes := table.Total(); table.Len() != 1 || records != math.MaxInt64 || bytes != 1 {
		t.Errorf("%d keys, %d records, %d bytes after errors", table.Len(), records, bytes)
	}
}

func errorOf(_ int, err error) error { return err }

// TestKeyCapacity checks that appending to a key does not overwrite the next key.
func TestKeyCapacity(t *testing.T) {
	var table keytable.Table
	for _, key := range []string{"a", "b"} {
		if _, err := table.Add([]byte(key), 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	_ = append(table.Key(0), 'x')
	if string(table.Key(1)) != "b" {
		t.Errorf("key 1 is %q after appending to key 0", table.Key(1))
	}
}

func TestNew(t *testing.T) {
	good := keytable.Columns{
		Arena: []byte("abcde"), Ends: []int{2, 2, 2, 5}, Records: []int64{1, 2, 3, 4}, Bytes: []int64{0, 9, 0, 0},
		Tenant: []int32{0, 1, 0, 1}, Tenants: []string{"acme", "umbrella"}, Null: 2,
	}
	table, err := keytable.New(good)
	if err != nil {
		t.Fatal(err)
	}
	var added keytable.Table
	for _, key := range []struct {
		key            []byte
		records, bytes int64
		tenant         int
	}{{[]byte("ab"), 1, 0, 0}, {[]byte{}, 2, 9, 1}, {nil, 3, 0, 0}, {[]byte("cde"), 4, 0, 1}} {
		if _, err := added.Add(key.key, key.records, key.bytes, key.tenant); err != nil {
			t.Fatal(err)
		}
	}
	added.SetTenants(good.Tenants)
	describe := func(t *keytable.Table) string {
		records, bytes := t.Total()
		text := fmt.Sprint(t.Len(), " ", records, " ", bytes)
		for i := range t.Len() {
			text += fmt.Sprintf(" %q %t %d %d %s", t.Key(i), t.Key(i) == nil, t.Records(i), t.Bytes(i), t.Tenant(i))
		}
		return text
	}
	if got, want := describe(table), describe(&added); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	empty, err := keytable.New(keytable.Columns{Ends: []int{0}, Records: []int64{1}, Null: -1})
	if err != nil || empty.Key(0) == nil {
		t.Errorf("the empty key became the null key, %v", err)
	}
	for what, change := range map[string]func(c *keytable.Columns){
		"too few records":     func(c *keytable.Columns) { c.Records = c.Records[:3] },
		"too many bytes":      func(c *keytable.Columns) { c.Bytes = make([]int64, 5) },
		"too few tenants":     func(c *keytable.Columns) { c.Tenant = c.Tenant[:1] },
		"an unnamed tenant":   func(c *keytable.Columns) { c.Tenant = []int32{0, 1, 2, 0} },
		"decreasing offset":   func(c *keytable.Columns) { c.Ends = []int{2, 1, 2, 5} },
		"offset past the end": func(c *keytable.Columns) { c.Ends = []int{2, 2, 2, 6} },
		"null with bytes":     func(c *keytable.Columns) { c.Null = 3 },
		"negative records":    func(c *keytable.Columns) { c.Records = []int64{1, 2, 3, -4} },
		"total overflows":     func(c *keytable.Columns) { c.Records = []int64{1, 2, 3, math.MaxInt64} },
		"negative byte count": func(c *keytable.Columns) { c.Bytes = []int64{1, 2, 3, -4} },
	} {
		c := good
		change(&c)
		if _, err := keytable.New(c); err == nil {
			t.Errorf("%s: no error", what)
		}
	}
}

func TestWithRecords(t *testing.T) {
	var table keytable.Table
	for i, key := range [][]byte{[]byte("a"), nil, {}} {
		if _, err := table.Add(key, int64(i), 10, 0); err != nil {
			t.Fatal(err)
		}
	}
	view, err := table.WithRecords([]int64{7, 8, 9})
	if err != nil {
		t.Fatal(err)
	}
	records, bytes := view.Total()
	if records != 24 || bytes != 30 || view.Records(2) != 9 || view.Len() != 3 || view.Key(1) != nil || string(view.Key(0)) != "a" {
		t.Errorf("%d records and %d bytes in total, %d of key 2", records, bytes, view.Records(2))
	}
	if records, _ := table.Total(); records != 3 || table.Records(2) != 2 {
		t.Errorf("the original table has %d records, want 3", records)
	}
	for _, wrong := range [][]int64{{1, 2}, {1, -2, 3}, {math.MaxInt64, 1, 0}} {
		if _, err := table.WithRecords(wrong); err == nil {
			t.Errorf("WithRecords accepted %v", wrong)
		}
	}
}

// TestDigests checks that Digests agrees with Client.Place for every client.
func TestDigests(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		texts := rapid.SliceOfDistinct(rapid.String(), func(s string) string { return s }).Draw(t, "texts")
		var table keytable.Table
		for _, text := range texts {
			if _, err := table.Add([]byte(text), 1, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		if rapid.Bool().Draw(t, "invalid UTF-8") {
			if _, err := table.Add([]byte{0xff, 0x80, 0}, 1, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		if rapid.Bool().Draw(t, "null key") {
			if _, err := table.Add(nil, 1, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		n := rapid.IntRange(1, partition.MaxPartitions).Draw(t, "partitions")
		for _, client := range partition.Clients() {
			digests := keytable.NewDigests(&table, client)
			placements := make([]partition.Placement, digests.Len())
			digests.Place(placements, n)
			if digests.Len() != table.Len() {
				t.Fatalf("%s: %d digests of %d keys", client.Name, digests.Len(), table.Len())
			}
			for i, got := range placements {
				if want := client.Place(table.Key(i), n); got != want {
					t.Fatalf("%s, key %q at %d: got %v, want %v", client.Name, table.Key(i), n, got, want)
				}
				if alone := digests.PlaceKey(i, n); alone != got || digests.Rule(i).Decides() != got.Decided() {
					t.Fatalf("%s, key %q at %d: PlaceKey = %v, rule %v, want %v",
						client.Name, table.Key(i), n, alone, digests.Rule(i), got)
				}
			}
		}
	})
}

func keysIn(table *keytable.Table) string {
	var names []string
	for i := range table.Len() {
		names = append(names, table.Text(i, partition.Raw).Name())
	}
	return strings.Join(names, " ")
}

func TestViewsWithOtherKeys(t *testing.T) {
	table := tableOf(t, nil, []keyRow{{key: "61"}, {key: "null"}, {key: "6263"}, {key: ""}})
	renamed := table.Renamed(func(dst []byte, i int) []byte {
		return append(dst, map[int]string{0: "a-much-longer-name", 2: "x"}[i]...)
	})
	assert.Equal(t, keysIn(renamed), `a-much-longer-name null x ""`)

	encoded, err := table.Encode(partition.Hex)
	assert.NilError(t, err)
	assert.Equal(t, keysIn(encoded), `a null bc ""`)
	assert.Equal(t, encoded.Name(2, partition.Hex), partition.KeyName("6263"))
	assert.Check(t, encoded.Name(1, partition.Hex).IsZero())

	decoded, err := encoded.Decode(partition.Hex)
	assert.NilError(t, err)
	assert.Equal(t, keysIn(decoded), `61 null 6263 ""`)
	assert.Equal(t, keysIn(table), `61 null 6263 ""`)

	_, err = renamed.Encode(partition.Hex)
	assert.ErrorContains(t, err, `key "a-much-longer-name": not hexadecimal`)
	_, err = table.Decode(partition.Int64)
	assert.ErrorContains(t, err, `key "61": not serialised as int64`)
}

func TestNullIndex(t *testing.T) {
	for want, rows := range map[int][]keyRow{-1: {{key: ""}}, 0: {{key: "null"}}, 1: {{key: "a"}, {key: "null"}}} {
		table := tableOf(t, nil, rows)
		assert.Equal(t, table.NullIndex(), want)
		assert.Equal(t, table.HasNull(), want >= 0)
	}
}

func TestSizesMayStartLate(t *testing.T) {
	table := tableOf(t, nil, append(make([]keyRow, 20), keyRow{"a", 1, 1, 0}))
	assert.NilError(t, table.Count(3, 1, 1))
	assert.NilError(t, table.Count(3, 1, 0))
	assert.DeepEqual(t, []int64{table.Bytes(0), table.Bytes(3), table.Bytes(20)}, []int64{0, 1, 1})
}
