package workload

import (
	"fmt"
	"strings"
	"testing"
	"testing/iotest"
)

// lines returns n lines, each made by line from its number.
func manyLines(n int, line func(i int) string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(line(i) + "\n")
	}
	return b.String()
}

// TestKeyShapes: lines that may be something else are keys all the same, and are
// warned of; not if the user has said that they are keys, and not if they are few
// among others.
func TestKeyShapes(t *testing.T) {
	numbered := func(i int) string { return fmt.Sprintf("%d user-%d", i%12, i) }
	mixed := func(odd int) func(int) string {
		return func(i int) string {
			if i < odd {
				return fmt.Sprintf("user-%d", i)
			}
			return numbered(i)
		}
	}
	for what, test := range map[string]struct{ input, want string }{
		"kcat %p %k":                 {"3 user-7\n0 user-8\n", "lines begin with a number and a space, and each is read as one key: if the number is a partition, say --input-format kcat-pk; if it is a count, --input-format uniq"},
		"uniq -c without padding":    {"1042 user-7\n7 user 8\n", "--input-format uniq"},
		"counts padded unevenly":     {"  3 user-7\n 1 user-8\n", "--input-format uniq"},
		"numeric keys":               {"3 77\n0 78\n", "--input-format kcat-pk"},
		"a long input":               {manyLines(50_000, numbered), "--input-format kcat-pk"},
		"4 odd lines of 100":         {manyLines(100, mixed(4)), "--input-format kcat-pk"},
		"6 odd lines of 100":         {manyLines(100, mixed(6)), ""},
		"blank lines":                {"\n3 user-7\n\n", "--input-format kcat-pk"},
		"kcat %p,%k":                 {"3,user-7\n0,user-8\n", "lines begin with a number and a comma, and each is read as one key: if the number is a partition, put the header partition,key above; if it is a count, count,key; "},
		"kcat %p<tab>%k":             {"3\tuser-7\n0\tuser-8\n", `put the header partition\tkey above`},
		"now one, now the other":     {"3 user-7\n0,user-8\n", ""},
		"kcat -K:":                   {"user-7:{\"amount\":10}\nuser-8:{\"a\":{}}\nuser-9:NULL\n:{}\n" + manyLines(96, func(i int) string { return fmt.Sprintf(`user-%d:{"a:b":1}`, i) }), "say --input-format 'kcat-key:'"},
		"the console consumer, tabs": {"user-7\t{\"amount\":10}\nuser-8\tnull\n", `say --input-format 'kcat-key\t'`},
		"kcat -K|":                   {"a:b|{}\n", ""}, // the colon comes first
		"kcat -K=":                   {"a=b={}\nc={}\n", ""},
		"objects without a key":      {"{\"user_id\":7}\n{\"user_id\":8}\n", "lines are JSON objects without a member key, and each is read as one key: if they are records, say which member is the key, as in --columns key=user_id; if they are keys"},
		"semicolons":                 {"user-7;3\nuser-8;10\n", "lines are a text, a semicolon and a number, and each is read as one key: if the number is a count, have commas between them, as from tr ';' ','"},
		"psql":                       {manyLines(100, func(i int) string { return fmt.Sprintf(" user-%d | %5d", i, i) }), "psql --csv"},
		"composite keys":             {"acme|7\nacme|8\n", ""},
		"semicolons between texts":   {"a;b\nc;d\n", ""},
		"jq without -r":              {"\"user-7\"\n\"user-8\"\n", "jq -r"},
		"a number alone":             {"77\n78\n", ""},
		"a number and a space":       {"77 \n78 \n", ""},
		"redis keys":                 {"100:48069\nuser:17:3\n", ""},
		"some partitions' offsets":   {"orders:2:21\norders:3:7\n", "say --input-format get-offsets; if they are keys, --input-format keys"},
		"times":                      {"2026-12-01 13:00\n", ""},
		"braces that are not JSON":   {"{user1}.a\n{user2}.b\n", ""},
		"a colon, and braces behind": {"a:b {c}\n", ""},
		"quotes here and there":      {"\"a\"\nb\n", ""},
		"one quote":                  {"\"\n", ""},
		"nothing but empty keys":     {"\n\n", ""},
		"texts":                      {"user-7\nuser-8\n", ""},
		"text and number":            {"user 7\nuser 8\n", ""},
	} {
		for _, options := range []Options{{}, {Format: Keys}} {
			table, sum, err := Read(iotest.HalfReader(strings.NewReader(test.input)), "x", options)
			if err != nil {
				t.Errorf("%s: %v", what, err)
				continue
			}
			text := strings.Join(sum.Warnings, "\n")
			want := test.want
			if options.Format == Keys {
				want = ""
			}
			if want == "" && text != "" || !strings.Contains(text, want) || want != "" && len(sum.Warnings) != 1 {
				t.Errorf("%s, format %q: warnings %q, want %q", what, options.Format, text, want)
			}
			if records, _ := table.Total(); records != int64(strings.Count(test.input, "\n")) || sum.Format != Keys {
				t.Errorf("%s: %d records as %s, want one a line", what, records, sum.Format)
			}
		}
	}
}

// TestSemicolonsInCSV: a file whose name says CSV, and that has one column because its
// separator is another one, is warned of as bare keys are.
func TestSemicolonsInCSV(t *testing.T) {
	list := "order_id;events\n" + manyLines(100, func(i int) string { return fmt.Sprintf("order-%d;%d", i, i) })
	for input, want := range map[string]int{list: 1, "order-7\norder-8\n": 0, "\"order-7\"\n": 0, strings.ReplaceAll(list[len("order_id;events\n"):], ";", ","): 0} {
		if _, sum, err := Read(strings.NewReader(input), "orders.csv", Options{}); err != nil || len(sum.Warnings) != want {
			t.Errorf("%.30q: %v, warnings %q, want %d", input, err, sum.Warnings, want)
		}
	}
}

// TestKeyShapesKeepTheirWord: what a warning says to do makes the right keys.
func TestKeyShapesKeepTheirWord(t *testing.T) {
	for _, test := range []struct{ input, format, header, want string }{
		{"3 a\n0 b\n3 a\n", "kcat-pk", "", `"a" 2 0 | "b" 1 0`},
		{"3 a\n10 b\n", "uniq", "", `"a" 3 0 | "b" 10 0`},
		{"  3 a\n 1 b\n", "uniq", "", `"a" 3 0 | "b" 1 0`},
		{"3,a\n0,b\n3,a\n", "", "partition,key\n", `"a" 2 0 | "b" 1 0`},
		{"3\ta\n10\tb\n", "", "count\tkey\n", `"a" 3 0 | "b" 10 0`},
		{"a:{\"x\":1}\nb:\n", "kcat-key:", "", `"a" 1 0 | "b" 1 0`},
		{"a\t{\"x\":1}\n", `kcat-key\t`, "", `"a" 1 0`},
	} {
		_, sum, err := Read(strings.NewReader(test.input), "x", Options{})
		said := test.format + strings.ReplaceAll(strings.TrimSpace(test.header), "\t", `\t`)
		if err != nil || len(sum.Warnings) != 1 || !strings.Contains(sum.Warnings[0], said) {
			t.Errorf("%q: %v, warnings %q, want %s", test.input, err, sum.Warnings, said)
		}
		table, sum, err := Read(strings.NewReader(test.header+test.input), "x", Options{Format: Format(test.format)})
		if err != nil || len(sum.Warnings) > 0 || strings.Join(content(table), " | ") != test.want {
			t.Errorf("%q as %s: %v, warnings %q, %v", test.input, said, err, sum.Warnings, content(table))
		}
	}
}

// TestDocuments: JSON that is not one key a line is never taken for keys, unless the
// user says so.
func TestDocuments(t *testing.T) {
	const array = `not a JSON object; write the objects of an array one a line, with jq -c '.[]'; if every line is a key, say --input-format keys`
	big := "[\n" + manyLines(5000, func(i int) string { return fmt.Sprintf(`  {"key": "user-%d", "count": 1},`, i) })
	for what, test := range map[string]struct{ name, input, want string }{
		"an array":                     {"-", `[{"key":"a"},{"key":"b"}]` + "\n", "standard input:1:1: \"[{\\\"key\\\":\\\"a\\\"},{\\\"key\\\":\\\"b\\\"}]\": " + array},
		"an array over lines":          {"-", "[\n{\"key\":\"a\"},\n{\"key\":\"b\"}\n]\n", array},
		"spaces and a mark before it":  {"-", "\xEF\xBB\xBF\n [ { \"key\":\"a\"} ]", array},
		"a large one":                  {"-", big, array},
		"a damaged one":                {"-", `[{"key":"a"},oops`, array},
		"an array of texts over lines": {"-", "[\n  \"a\",\n  \"b\"\n]\n", array},
		"no key, over lines":           {"-", "{\n  \"id\": \"a\"\n}\n", "the object has no key; say which member is the key"},
		"cut off, over lines":          {"-", "{\n  \"id\": \"a\",\n", "the JSON ends in the middle of a value; check whether the input was truncated"},
		".json, an array":              {"x.json", `[{"key":"a"}]`, array},
		".json, an array of texts":     {"x.JSON.gz", `["a","b"]`, array},
		".json, objects without a key": {"x.json", `{"id":"a"}` + "\n" + `{"id":"b"}`, "the object has no key; say which member is the key"},
		".json, keys":                  {"x.json", "user-7\n", "not a JSON object; if every line is a key, say --input-format keys"},
	} {
		_, sum, err := Read(iotest.HalfReader(strings.NewReader(test.input)), test.name, Options{})
		if err == nil || !strings.Contains(err.Error(), test.want) || sum.Format != NDJSON {
			t.Errorf("%s: read as %s, error %v, want %s", what, sum.Format, err, test.want)
		}
		table, _, err := Read(strings.NewReader(test.input), test.name, Options{Format: Keys})
		if err != nil || table.Len() == 0 {
			t.Errorf("%s, as keys: %v", what, err)
		}
		_, err = Samples(strings.NewReader(test.input), test.name, Options{}, func(Sample) error { return nil })
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s, for pairs: error %v, want %s", what, err, test.want)
		}
	}
	// These are one key a line, or read as they are.
	for what, test := range map[string]struct {
		name, input string
		format      Format
	}{
		"brackets":           {"-", "[abc]\n[2026-12-01] x\n", Keys},
		"arrays, one a line": {"-", "[1,2]\n[3,4]\n", Keys},
		"an empty array":     {"-", "[]\n[]\n", Keys},
		"a bracket":          {"-", "{", Keys},
		"objects with keys":  {"x.json", "{\n\"key\": 1\n}\n{\"key\":2}\n", NDJSON},
		"a list called JSON": {"x.json", "key,count\na,1\n", CSV},
	} {
		if _, sum, err := Read(strings.NewReader(test.input), test.name, Options{}); err != nil || sum.Format != test.format {
			t.Errorf("%s: read as %s, error %v, want %s", what, sum.Format, err, test.format)
		}
	}
}
