package formats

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
			table, summary, err := loadKeys(strings.NewReader(input), "x", Options{Columns: columns})
			assert.NilError(t, err, "%s, %+v", format, columns)
			assert.DeepEqual(t, content(table), want)
			assert.Check(t, !summary.IntegerKeys, format)
		}
		_, _, err := loadKeys(strings.NewReader(input), "x", Options{Columns: Columns{Key: "shop+zone"}})
		assert.ErrorContains(t, err, `"zone"`, format)
	}
	table, _, err := loadKeys(strings.NewReader("a,7,b\na,8,b\n"), "x", Options{Columns: Columns{Key: "3+1"}})
	assert.NilError(t, err)
	assert.DeepEqual(t, content(table), []string{`"b:a" 2 0`})
}

// The result of GROUP BY shop, region must not lose its counts.
func TestCompositeKeyWithInferredCount(t *testing.T) {
	input := "shop,region,orders\n"
	for i := range 2 * minRows {
		input += fmt.Sprintf("s%d,%d,7\n", i%2, i/2)
	}
	keys, _, err := loadKeys(strings.NewReader(input), "x", Options{Columns: Columns{Key: "shop+region"}})
	assert.NilError(t, err)
	records, _ := keys.Total()
	assert.Equal(t, records, int64(7*2*minRows))
}

// The partitions in a file say nothing about another key.
func TestOtherKeyIgnoresPartitions(t *testing.T) {
	type record struct {
		Key       string `parquet:"key"`
		Country   string `parquet:"country"`
		Partition int32  `parquet:"partition"`
	}
	for format, input := range map[Format]string{
		CSV:     "key,country,partition\na,US,0\nb,US,1\n",
		NDJSON:  `{"key":"a","country":"US","partition":0}` + "\n" + `{"key":"b","country":"US","partition":1}`,
		Parquet: parquetOf(t, []record{{"a", "US", 0}, {"b", "US", 1}}),
	} {
		for columns, want := range map[Columns]int{
			{}: 2, {Key: "key"}: 2, {Key: "country"}: 0, {Key: "key+country"}: 0, {Key: "country", Partition: "partition"}: 2,
		} {
			p, _, err := loadProfile(strings.NewReader(input), "x", Options{Columns: columns})
			assert.NilError(t, err)
			assert.Equal(t, len(p.Partitions), want, "%s, %+v", format, columns)
		}
	}
}
