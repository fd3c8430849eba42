package ingest

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestCompositeKey(t *testing.T) {
	type order struct {
		Shop   string `parquet:"shop"`
		Note   string `parquet:"shop+note"`
		Region *int64 `parquet:"region,optional"`
	}
	inputs := map[Format]string{
		CSV: "shop,shop+note,region\na,x,1\na,x,2\na,y,1\nb,y,\\N\n",
		NDJSON: `{"shop":"a","shop+note":"x","region":1}{"region":2,"shop":"a","shop+note":"x"}` +
			`{"shop":"a","shop+note":"y","region":1}{"shop":"b","shop+note":"y","region":null}`,
		Parquet: parquetOf(t, []order{{"a", "x", new(int64(1))}, {"a", "x", new(int64(2))}, {"a", "y", new(int64(1))}, {"b", "y", nil}}),
	}
	for format, input := range inputs {
		for columns, want := range map[Columns][]string{
			{Key: "shop+region", Tenant: "shop"}: {`"a:1" 2 0 a`, `"a:2" 1 0 a`, `null 1 0 b`},
			{Key: "REGION+shop"}:                 {`"1:a" 2 0`, `"2:a" 1 0`, `null 1 0`},
			{Key: "shop+note"}:                   {`"x" 2 0`, `"y" 2 0`},
		} {
			table, summary, err := Read(strings.NewReader(input), "x", Options{Columns: columns})
			assert.NilError(t, err, "%s, %+v", format, columns)
			assert.DeepEqual(t, content(table), want)
			assert.Check(t, !summary.IntegerKeys, format)
		}
		_, _, err := Read(strings.NewReader(input), "x", Options{Columns: Columns{Key: "shop+zone"}})
		assert.ErrorContains(t, err, `zone"`, format)
	}
	table, _, err := Read(strings.NewReader("a,7,b\na,8,b\n"), "x", Options{Columns: Columns{Key: "3+1"}})
	assert.NilError(t, err)
	assert.DeepEqual(t, content(table), []string{`"b:a" 2 0`})
}

// The result of GROUP BY shop, region must not lose its counts.
func TestCompositeKeyWithUnusedCount(t *testing.T) {
	input := "shop,region,orders\n"
	for i := range 2 * minRows {
		input += fmt.Sprintf("s%d,%d,7\n", i%2, i/2)
	}
	_, _, err := Read(strings.NewReader(input), "x", Options{Columns: Columns{Key: "shop+region"}})
	assert.ErrorContains(t, err, "use --key shop+region --columns count=3")
}
