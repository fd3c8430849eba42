package formats

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

const (
	psqlTable  = " key | count \n-----+-------\n a   |     5\n b   |     7\n(2 rows)\n"
	mysqlTable = "+------+-------+\n| key  | count |\n+------+-------+\n| a    |     5 |\n| NULL |     7 |\n+------+-------+\n"
	duckTable  = "┌─────────┬───────┐\n│   key   │ count │\n│ varchar │ int64 │\n├─────────┼───────┤\n│ a       │     5 │\n│ b       │     7 │\n└─────────┴───────┘\n"
	panel      = "Time,a,b\n2026-03-14 10:00:00,1,2\n\n2026-03-14 10:01:00,4,5\n"
	console    = "CreateTime:1790000000000\tPartition:0\tOffset:0\tshop:x,id:1\torder-0\t{\"shop\":\"a\"}\n" +
		"CreateTime:1790000000050\tPartition:1\tOffset:0\tNO_HEADERS\torder-1\t{\n  \"shop\": \"b\"\n}\n" +
		"CreateTime:1790000000100\tPartition:1\tOffset:1\tshop:x\torder-2\tnull\nProcessed a total of 3 messages\n"
)

// convertedInputs give the keys with their records, or an error that contains the text.
var convertedInputs = map[string]struct{ text, key, want string }{
	"psql":                      {text: psqlTable, want: `"a" 5 0 | "b" 7 0`},
	"psql in a terminal":        {text: "db=# select key, count(*) from t group by 1;\n" + psqlTable + "\nTime: 3 ms\ndb=# ", want: `"a" 5 0 | "b" 7 0`},
	"psql -A":                   {text: "key|count\na|5\nb|7\n(2 rows)\n", want: `"a" 5 0 | "b" 7 0`},
	"psql -A in German":         {text: "key|count\na|5\n(2 Zeilen)\n", want: "the last line counts 2 rows, but there are 1"},
	"psql -A without a row":     {text: "key|count\na|5\n(2 rows)\n", want: "the last line counts 2 rows, but there are 1"},
	"psql with one column":      {text: " key \n-----\n a\n a\n(2 rows)\n\n", want: `"a" 2 0`},
	"psql without a row":        {text: strings.Replace(psqlTable, "2 rows", "3 rows", 1), want: `x:5: "(3 rows)": the table above has 2 rows`},
	"psql with a bar in a cell": {text: strings.Replace(psqlTable, " a  ", " a|b", 1), want: "x:3: \" a|b |     5\": 3 cells, but the header has 2"},
	"psql with a bad count":     {text: strings.Replace(psqlTable, "7", "x", 1), want: `x:4: count "x": not a whole number`},
	"two tables":                {text: psqlTable + "\n" + psqlTable, want: "x:7: \" key | count \": a row follows the end of the table"},
	"MySQL":                     {text: mysqlTable + "2 rows in set (0.00 sec)\n", want: `"a" 5 0 | null 7 0`},
	"MySQL, cut off":            {text: mysqlTable[:strings.Index(mysqlTable, "| NULL")], want: "the table has no last rule"},
	"Spark, the first rows":     {text: mysqlTable + "only showing top 2 rows\n", want: "the table shows only a part of the result"},
	"Spark, a short cell":       {text: strings.Replace(mysqlTable, "a  ", "0123456789abcdefg...", 1), want: "a cell is cut short"},
	"DuckDB":                    {text: duckTable, want: `"a" 5 0 | "b" 7 0`},
	"DuckDB, with a gap":        {text: strings.Replace(duckTable, "│ b       │     7 │", "│ ·       │     · │", 1), want: "only a part of the result"},
	"Markdown":                  {text: "| key | count |\n| :-- | --: |\n| `a_b` | 1,500 |\n| c\\|d\\_e | **7** |\n", want: `"a_b" 1500 0 | "c|d_e" 7 0`},
	"Markdown without a frame":  {text: "key | count\n--- | ---\na | 5\n", want: `"a" 5 0`},

	"an array of objects":        {text: "[\n {\"key\": \"a\", \"count\": 5},\n {\"key\": \"b\", \"count\": 7}\n]\n", want: `"a" 5 0 | "b" 7 0`},
	"an array with a bad row":    {text: "[\n {\"key\": \"a\", \"count\": 5},\n {\"key\": \"b\", \"count\": -7}\n]\n", want: `x:3:24: count "-7"`},
	"an array, cut off":          {text: `[{"key":"a"},{"key":"b"}`, want: "the JSON ends in the middle of a value"},
	"a damaged array":            {text: `[{"key":"a"},oops`, want: "x:1:14: this is not valid JSON"},
	"an array of keys":           {text: `["a","a",null,7]`, want: `"a" 2 0 | null 1 0 | "7" 1 0`},
	"an array of rows":           {text: `[["a",5],["b,c",7]]`, want: `"a" 5 0 | "b,c" 7 0`},
	"an array in an object":      {text: `{"rows": [{"shop":"a"},{"shop":"a"}]}`, key: "shop", want: `"a" 2 0`},
	"the first page":             {text: `{"rows": [{"key":"a"}], "next": "2"}`, want: "has more than its rows"},
	"an object of counts":        {text: "{\n \"a\": 5,\n \"b\": 7.0\n}\n", want: `"a" 5 0 | "b" 7 0`},
	"an object with a debt":      {text: "{\n \"a\": 5,\n \"b\": -7\n}\n", want: `x:3:8: count "-7": not a number of records`},
	"an object of quoted counts": {text: `{"a":"5","b":"7"}`, want: `"a" 5 0 | "b" 7 0`},
	"an object with a gap":       {text: `{"a":5,"b":null,"c":1}`, want: `count "null": not a number of records`},
	"counts after a title":       {text: `{"topic":"orders","total":12,"counts":{"a":5,"b":7}}`, want: "the object is not a table"},
	"a count in an object":       {text: `[{"key":"a","stats":{"count":5}},{"key":"b","stats":{"count":7}}]`, want: "add --columns count=stats.count"},
	"periods in an object":       {text: `[{"key":"a","count":5,"by":{"10:00":1,"10:01":4}}]`, want: `the member "by" seems to hold the counts`},
	"periods without a count":    {text: `[{"key":"a","by":{"10:00":1,"10:01":4}}]`, want: "if each row is one record, add --columns count=-"},
	"periods in a list":          {text: `[{"key":"a","count":5,"per_hour":[1,4]}]`, want: `the member "per_hour" seems to hold the counts`},
	"records in a list":          {text: `[{"key":"a","orders":[{}]},{"key":"b","orders":[{},{}]}]`, want: `the member "orders" seems to hold the counts`},
	"the items of an order":      {text: `[{"key":"a","items":[1,2],"tags":["x"]},{"key":"b","items":[3,4],"tags":[]}]`, want: `"a" 1 0 | "b" 1 0`},
	"a count in a value":         {text: `[{"key":"a","value":{"count":5}},{"key":"b","value":{"count":7}}]`, want: `"a" 1 0 | "b" 1 0`},
	"a count in an event":        {text: `[{"key":"a","cart":{"count":5}},{"key":"a","cart":{"count":7}}]`, want: `"a" 2 0`},

	"pandas, a list of IDs":         {text: `{"0":7105,"1":7105,"2":7018}`, want: `"index", "value"`},
	"pandas, selected IDs":          {text: `{"0":7105,"1":7105,"2":7018}`, key: "value", want: `"7105" 2 0 | "7018" 1 0`},
	"pandas, selected names":        {text: `{"0":"a","1":"a"}`, key: "value", want: `"a" 2 0`},
	"pandas with a schema":          {text: `{"schema":{"fields":[]},"data":[{"key":"a"}]}`, want: "as with jq .data"},
	"pandas with keys as its index": {text: ",size,sum\na,1,5\nb,1,7\n", want: "as in --key 1"},
	"a list for each key":           {text: `{"shop1":[5,6],"shop2":[7,8],"shop3":[5,9],"shop4":[6,6]}`, want: "the columns seem to be measurements"},
	"pandas by column":              {text: `{"key":{"0":"a","1":"b"},"count":{"0":5,"1":7},"paid":{"0":true,"1":false}}`, want: `"a" 5 0 | "b" 7 0`},
	"pandas by row":                 {text: `{"4":{"key":"a","count":5},"2":{"key":null,"count":7}}`, want: `"a" 5 0 | null 7 0`},
	"pandas, split":                 {text: `{"columns":["key","count"],"index":[0,1],"data":[["a",5],["b",7]]}`, want: `"a" 5 0 | "b" 7 0`},
	"pandas without an index":       {text: `{"columns":["key","count"],"data":[["a",5],["b",7]]}`, want: `"a" 5 0 | "b" 7 0`},
	"pandas with other names":       {text: `{"shop":{"0":"a","1":"a"},"note":{"0":"x","1":"y"}}`, key: "shop", want: `"a" 2 0`},
	"pandas, grouped":               {text: `{"count":{"a":5,"b":7}}`, want: `"a" 5 0 | "b" 7 0`},
	"pandas, grouped twice":         {text: `{"count":{"(1, 'a')":5,"(2, 'a')":7}}`, want: "the index of the table has several levels"},
	"pandas, pivoted":               {text: `{"a":{"1773482400000":1,"1773482460000":4},"b":{"1773482400000":2,"1773482460000":5}}`, want: `"a" 500000000 0 | "b" 700000000 0`},
	"a list after its total":        {text: `{"total":2,"rows":[{"key":"a"}]}`, want: "x:1: the object is not a table"},
	"an empty column":               {text: `{"count":{},"shop":{"0":"a"}}`, want: "the object is not a table"},
	"pandas, cut off":               {text: `{"key":{"0":"a","1":"b"},"count":{"0":5`, want: "the JSON ends in the middle of a value"},
	"a list for each column":        {text: `{"key":["a","b"],"count":[5,7]}`, want: `"a" 5 0 | "b" 7 0`},
	"an object for each event":      {text: `{"e1":{"user_id":7,"bytes":5},"e2":{"user_id":7,"bytes":6}}`, want: "as in --key user_id"},
	"an object for each key":        {text: `{"a":{"count":5,"bytes":50},"b":{"count":7,"bytes":70}}`, want: `"a" 5 50 | "b" 7 70`},
	"a long column and a short":     {text: `{"key":[` + strings.Repeat(`"a",`, 30000) + `"b"],"count":[5]}`, want: "x:1:120024: the rows or columns of the table do not match"},
	"records beyond the sample":     {text: strings.Repeat(`{"value":[`+strings.Repeat("1,", 40000)+`1],"key":"a"}`+"\n", 2), want: `"a" 2 0`},
	"one record with objects":       {text: `{"key":{"id":"a"},"value":{"n":1}}`, key: "key.id", want: `"a" 1 0`},

	"a panel":                {text: panel, want: `"a" 500000000 0 | "b" 700000000 0`},
	"a panel as it is typed": {text: "Time, a, b,\n2026-03-14 10:00:00, 1, 2,\n \n2026-03-14 10:01:00, 4, 5,\n", want: `"a" 500000000 0 | "b" 700000000 0`},
	"a panel from pandas":    {text: ",Time,a,b\n0,2026-03-14 10:00:00,1,2\n1,2026-03-14 10:01:00,4,5\n", want: `"a" 500000000 0 | "b" 700000000 0`},
	"a panel with units":     {text: strings.NewReplacer(",1,2", ",1 c/s,2 c/s", ",4,5", ",4 c/s,5 c/s").Replace(panel), want: `"a" 500000000 0 | "b" 700000000 0`},
	"a panel with a gap":     {text: strings.Replace(panel, ",1,", ",undefined,", 1), want: `"b" 700000000 0 | "a" 400000000 0`},
	"a panel of series":      {text: strings.Replace(panel, "a,b", `"x{job=""j"",shop=""a""}","x{job=""j"",shop=""b""}"`, 1), want: `"a" 500000000 0 | "b" 700000000 0`},
	"a panel with a bad row": {text: panel + "2026-03-14 10:02:00,1,2 3 4\n", want: `x:5: count "2 3 4"`},

	"a field of the value": {text: console, key: "value:shop", want: `"a" 1 0 | "b" 1 0 | null 1 0`},
	"a header":             {text: console, key: "header:shop", want: `"x" 2 0 | null 1 0`},
	"a template":           {text: console, key: "{key}/{shop}", want: `"order-0/a" 1 0 | "order-1/b" 1 0 | null 1 0`},
	"only values":          {text: "Partition:0\t{\"shop\":\"a\"}\nPartition:1\t{\"shop\":\"a\"}\n", key: "shop", want: `"a" 2 0`},
	"no labels":            {text: "order-0\t{\"shop\":\"a\"}\norder-1\t{\"shop\":\"a\"}\n", key: "value:shop", want: `"a" 2 0`},
}

func keysOrError(text string, o Options) string {
	in, err := Load(strings.NewReader(text), "x", o)
	if err != nil {
		return err.Error()
	}
	return strings.Join(content(in.Traffic.Keys), " | ")
}

func TestConversions(t *testing.T) {
	for name, c := range convertedInputs {
		got := keysOrError(c.text, Options{Columns: tabular.Columns{Key: c.key}})
		isError := strings.HasPrefix(got, "x:") || strings.Contains(got, " in x; ")
		assert.Check(t, got == c.want || isError && strings.Contains(got, c.want), "%s: got %s", name, got)
	}
}

func TestRowNumbersOfAPanelAreNamed(t *testing.T) {
	table, _ := tabular.SampleOfText([]byte("index,Time,a,b\n0,2026-03-14 10:00:00,1,2\n1,2026-03-14 10:01:00,4,5\n")).Table()
	p, _ := table.FindPivot(tabular.Columns{})
	assert.DeepEqual(t, p.Unused, []string{"index"})
}

func TestDrawnTableOfPartitions(t *testing.T) {
	in, err := Load(strings.NewReader(strings.NewReplacer("key", "partition", "a ", "0 ", "b ", "1 ").Replace(psqlTable)), "x", Options{})
	assert.NilError(t, err)
	assert.Equal(t, in.Loads[0].Partitions[1].Records, int64(7))
}

// workbookOf writes a sheet for each grid.
func workbookOf(t testing.TB, numberFormat int, sheets ...grid) string {
	f := excelize.NewFile()
	style, err := f.NewStyle(&excelize.Style{NumFmt: numberFormat})
	assert.NilError(t, err)
	for i, g := range sheets {
		sheet := fmt.Sprint("Sheet", i+1)
		_, err := f.NewSheet(sheet)
		assert.NilError(t, err)
		assert.NilError(t, f.SetColStyle(sheet, "A:B", style))
		for row := range g {
			assert.NilError(t, f.SetSheetRow(sheet, fmt.Sprint("A", row+1), &g[row]))
		}
	}
	var text bytes.Buffer
	assert.NilError(t, f.Write(&text))
	return text.String()
}

func TestWorkbooks(t *testing.T) {
	const thousands, scientific = 3, 11 // built-in number formats
	table, notes := grid{{"key", "count"}, {int64(123456789012), 45001}, {7001, 1500}}, grid{{"From the warehouse"}}
	const want = `"123456789012" 45001 0 | "7001" 1500 0`
	assert.Equal(t, keysOrError(workbookOf(t, thousands, table), Options{}), want)
	assert.Equal(t, keysOrError(workbookOf(t, scientific, table), Options{}), want)
	assert.Equal(t, keysOrError(workbookOf(t, 0, append(grid{{"Orders by key"}, {}}, table...)), Options{}), want)

	var said []string
	assert.Equal(t, keysOrError(workbookOf(t, 0, notes, table), Options{Note: func(line string) { said = append(said, line) }}), want)
	assert.DeepEqual(t, said, []string{`x: not using the sheets without a table, "Sheet1"`})
	assert.Assert(t, cmp.Contains(keysOrError(workbookOf(t, 0, table, table[:2]), Options{}), `there are tables on the sheets "Sheet1", "Sheet2"`))
	assert.Assert(t, cmp.Contains(keysOrError(workbookOf(t, 0, append(table, []any{"c", "many"})), Options{}), `x:4: count "many"`))
	assert.Assert(t, cmp.Contains(keysOrError(workbookOf(t, 0, table)[:500], Options{}), "not readable as an .xlsx workbook"))
}

func TestCellsThatStoreNoValue(t *testing.T) {
	edited := func(edit func(*excelize.File) error) string {
		f, err := excelize.OpenReader(strings.NewReader(workbookOf(t, 0, grid{{"key", "count", "note"}, {"a", 5}, {nil, 7}, {"b", 1}})))
		assert.NilError(t, err)
		assert.NilError(t, f.MergeCell("Sheet1", "A2", "A3"))
		assert.NilError(t, edit(f))
		text, err := f.WriteToBuffer()
		assert.NilError(t, err)
		return keysOrError(text.String(), Options{})
	}
	assert.Equal(t, edited(func(f *excelize.File) error { return f.SetCellFormula("Sheet1", "C2", `IF(B2>9,"large","")`) }), `"a" 12 0 | "b" 1 0`)
	assert.Assert(t, cmp.Contains(edited(func(f *excelize.File) error { return f.SetCellFormula("Sheet1", "B5", "B2*2") }), "x:5: cell B5 has a formula"))
}

// A merged count may stand for each of its rows, or for all of them together.
func TestMergedNumbers(t *testing.T) {
	const refused = "is merged with the rows below"
	for name, c := range map[string]struct {
		rows   grid
		merged string // the columns whose rows 2 and 3 are merged
		want   string
	}{
		"a key":                    {grid{{"key", "count"}, {17, 5}, {nil, 7}}, "A", `"17" 12 0`},
		"an index of two levels":   {grid{{"shop", "key", "count"}, {3, 17, 5}, {nil, nil, 7}}, "AB", `"17" 12 0`},
		"a count":                  {grid{{"key", "count"}, {"a", 5}, {"b"}}, "B", "x:2: the number in cell B2 " + refused},
		"a count with commas":      {grid{{"key", "count"}, {"a", "1,500"}, {"b"}}, "B", refused},
		"a count before the key":   {grid{{"count", "key"}, {5, "a"}, {nil, "b"}}, "A", refused},
		"a count before the bytes": {grid{{"key", "count", "bytes"}, {"a", 5, 70}, {"b", nil, 90}}, "B", refused},
		"a key and its count":      {grid{{"key", "count", "note"}, {"a", 5, "web"}, {nil, nil, "app"}}, "AB", refused},
		"a whole row":              {grid{{"key", "count"}, {"a", 5}, {}, {"b", 1}}, "AB", refused},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := excelize.OpenReader(strings.NewReader(workbookOf(t, 0, c.rows)))
			assert.NilError(t, err)
			for _, column := range strings.Split(c.merged, "") {
				assert.NilError(t, f.MergeCell("Sheet1", column+"2", column+"3"))
			}
			text, err := f.WriteToBuffer()
			assert.NilError(t, err)
			assert.Assert(t, cmp.Contains(keysOrError(text.String(), Options{}), c.want))
		})
	}
}

// FuzzConversions checks that no input makes a conversion panic, and that the errors are fit to be shown.
func FuzzConversions(f *testing.F) {
	keys := []string{"", "value:shop", "header:shop", "{key}/{shop}"}
	for _, c := range convertedInputs {
		f.Add(c.text, uint8(max(0, slices.Index(keys, c.key))))
	}
	f.Add(workbookOf(f, 0, grid{{"key", "count"}, {"a", 5}}), uint8(0))
	for _, l := range layouts {
		f.Add(containers["csv"](l.grid(burstOf(traceStart, 4, 3, 1))), uint8(0))
	}
	f.Fuzz(func(t *testing.T, text string, key uint8) {
		in, err := Load(strings.NewReader(text), "x", Options{Times: Rows, Columns: tabular.Columns{Key: keys[int(key)%len(keys)]}})
		if readErr, ok := errors.AsType[*remarks.Error](err); ok {
			checkMessage(t, readErr)
		} else if err == nil && in.Rows == 0 {
			t.Error("an input without rows has no error")
		}
	})
}
