package formats

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

func manyLines(n int, line func(i int) string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(line(i) + "\n")
	}
	return b.String()
}

func TestBareKeysAreAccepted(t *testing.T) {
	for _, input := range []string{
		"user-7\nuser-8\n", "77\n78\n", "100:48069\nuser:17:3\n", "{user1}.a\n{user2}.b\n", "a@example.com\n/a/b?c=d\n",
		"Paris\nNew York\nZürich\n", `{"id": 1}` + "\n" + `{"id": 2}` + "\n", strings.Repeat(`{"db":1,"id":2}`+"\n", 3),
	} {
		_, sum, err := loadKeys(iotest.HalfReader(strings.NewReader(input)), "x", Options{})
		if err != nil || sum.Format != Keys || sum.Rows != int64(strings.Count(input, "\n")) {
			t.Errorf("%q: %d rows as %s, %v", input, sum.Rows, sum.Format, err)
		}
	}
}

func TestAmbiguousKeysGetAWarning(t *testing.T) {
	for input, want := range map[string]string{
		"\"a\"\n\"b\"\n":         "decorated-keys 0 double quotes",
		`{"user_id":7}`:          "--key user_id",
		"a:x\nb:y\nc:z\n":        "--input-format kcat-key:",
		"a\nNULL\n":              "maybe-null 1 NULL",
		"a\n\n":                  "maybe-null 1",
		"topic,key\nt,a\nu,a\n":  "mixed-exports",
		"a\nnull\n":              "maybe-null 1 null",
		"     90 0\n     10 1\n": "keys-like-partitions",
		"time,key\n1, a\n":       "decorated-keys 0 spaces",
		manyLines(20, func(i int) string { return fmt.Sprint("a-value", i) }): "no-repeated-keys",
	} {
		_, sum, err := loadKeys(strings.NewReader(input), "x", Options{})
		if err != nil || len(sum.Warnings) != 1 || !strings.Contains(sum.Warnings[0], want) {
			t.Errorf("%q: %v, warnings %q, want %q", input, err, sum.Warnings, want)
		}
	}
}

// TestDocuments checks that JSON documents are read as bare keys only on request.
func TestDocuments(t *testing.T) {
	const array = `not a JSON object; convert the array to one object per line with jq -c '.[]'; if each whole line is one key, use --input-format keys`
	for label, test := range map[string]struct{ name, input, want string }{
		"several arrays": {"-", "[{\"key\":\"a\"}]\n[{\"key\":\"b\"}]\n", array},
		"no key, on several lines": {
			"-", "{\n  \"id\": \"a\"\n}\n", "the object has no member \"key\"; choose the key member",
		},
		"cut off, on several lines": {
			"-", "{\n  \"id\": \"a\",\n", "the JSON ends in the middle of a value; check whether the input was truncated",
		},
		".json, objects without a key": {"x.json", `{"id":"a"}` + "\n" + `{"id":"b"}`, "the object has no member \"key\"; choose the key member"},
		".json, keys": {
			"x.json", "user-7\n", "not a JSON object; if each whole line is one key, use --input-format keys",
		},
	} {
		_, sum, err := loadKeys(iotest.HalfReader(strings.NewReader(test.input)), test.name, Options{})
		if err == nil || !strings.Contains(err.Error(), test.want) || sum.Format != NDJSON {
			t.Errorf("%s: read as %s, error %v, want %s", label, sum.Format, err, test.want)
		}
		table, _, err := loadKeys(strings.NewReader(test.input), test.name, Options{Format: Keys})
		if err != nil || table.Len() == 0 {
			t.Errorf("%s, as keys: %v", label, err)
		}
		_, err = Samples(decoded(strings.NewReader(test.input)), test.name, Options{}, func(Sample) error { return nil })
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s, for pairs: error %v, want %s", label, err, test.want)
		}
	}
	// These inputs only resemble JSON documents and must be accepted.
	for label, test := range map[string]struct {
		name, input string
		format      Format
	}{
		"brackets":             {"-", "[abc]\n[2026-12-01] x\n", Keys},
		"arrays, one per line": {"-", "[1,2]\n[3,4]\n", Keys},
		"an empty array":       {"-", "[]\n[]\n", Keys},
		"a bracket":            {"-", "{", Keys},
		"objects with keys":    {"x.json", "{\n\"key\": 1\n}\n{\"key\":2}\n", NDJSON},
		"key list named .json": {"x.json", "key,count\na,1\n", CSV},
	} {
		if _, sum, err := loadKeys(strings.NewReader(test.input), test.name, Options{}); err != nil || sum.Format != test.format {
			t.Errorf("%s: read as %s, error %v, want %s", label, sum.Format, err, test.format)
		}
	}
}

func TestLines(t *testing.T) {
	for _, test := range []struct {
		label, input string
		want         []string
		notes        int
	}{
		{"nothing", "", nil, 0},
		{"no newline", "a", []string{`1 "a"`}, 0},
		{"newline", "a\n", []string{`1 "a"`}, 0},
		{"empty lines", "\na\n\n", []string{`1 ""`, `2 "a"`, `3 ""`}, 0},
		{"CR LF", "a\r\n\r\nb\n", []string{`1 "a"`, `2 ""`, `3 "b"`}, 1},
		{"two CRs", "a\r\r\n", []string{`1 "a\r"`}, 1},
		{"CR within", "a\rb\n", []string{`1 "a\rb"`}, 0},
		{"a mark within", "a\n\xEF\xBB\xBFb\n", []string{`1 "a"`, `2 "\ufeffb"`}, 0},
		{"CR at the end", "a\r", []string{`1 "a"`}, 1},
	} {
		for mode, r := range map[string]io.Reader{
			"at once":      strings.NewReader(test.input),
			"byte by byte": iotest.OneByteReader(strings.NewReader(test.input)),
		} {
			var got, notes []string
			lines := stream.NewLines(r, "-", func(s string) { notes = append(notes, s) })
			for number, text := range lines.All() {
				if text == nil {
					t.Errorf("%s: line %d is nil", test.label, number)
				}
				got = append(got, fmt.Sprintf("%d %q", number, text))
			}
			if diff := cmp.Diff(test.want, got); diff != "" || lines.Err() != nil {
				t.Errorf("%s, %s: %v (-want +got):\n%s", test.label, mode, lines.Err(), diff)
			}
			if len(notes) != test.notes {
				t.Errorf("%s: notes %q, want %d", test.label, notes, test.notes)
			}
		}
	}
}

// TestLinesInteractive checks that a line is yielded before the next one is available.
func TestLinesInteractive(t *testing.T) {
	r, w := io.Pipe()
	next := make(chan string)
	go func() {
		for _, key := range []string{"a", "b"} {
			if _, err := io.WriteString(w, key+"\n"); err != nil {
				panic(err)
			}
			next <- key // Blocks until the line has been yielded.
		}
		w.Close()
	}()
	for _, text := range stream.NewLines(r, "-", nil).All() {
		if want := <-next; string(text) != want {
			t.Errorf("line %q, want %q", text, want)
		}
	}
}

func TestLinesResumed(t *testing.T) {
	lines := stream.NewLines(strings.NewReader("a\nb\nc\n"), "-", nil)
	var got []string
	for range 2 {
		for number, text := range lines.All() {
			got = append(got, fmt.Sprintf("%d %s", number, text))
			if number == 2 {
				break
			}
		}
	}
	if diff := cmp.Diff([]string{"1 a", "2 b", "3 c"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestLinesError(t *testing.T) {
	boom := errors.New("boom")
	lines := stream.NewLines(io.MultiReader(strings.NewReader("a\nb"), iotest.ErrReader(boom)), "keys.txt", nil)
	n := 0
	for range lines.All() {
		n++
	}
	if err := lines.Err(); n != 1 || !errors.Is(err, boom) || err.Error() != "keys.txt:2: boom" {
		t.Errorf("%d lines and error %v, want 1 and boom in line 2", n, err)
	}
}

func TestSettingsAreNoKeys(t *testing.T) {
	got := keysOrError("security.protocol=SASL_SSL\nsasl.jaas.config=Module required password=\"made-up\";\n", Options{})
	if !strings.HasPrefix(got, "x:2: this seems to be a file of settings") || strings.Contains(got, "made-up") {
		t.Error(got)
	}
	commented := strings.Repeat("# See the manual.\n", 9) + "sasl.jaas.config=Module required \\\n  password=\"made-up\";\n"
	if got := keysOrError(commented, Options{}); !strings.Contains(got, "this seems to be a file of settings") {
		t.Error(got)
	}
	if got := keysOrError("a\na\ntoken=1\n", Options{}); got != `"a" 2 0 | "token=1" 1 0` {
		t.Error(got)
	}
	if got := keysOrError("/reset?token=1\n", Options{}); got != `"/reset?token=1" 1 0` {
		t.Error(got)
	}
}

func TestKeysWithTheirCountsAreNoBareKeys(t *testing.T) {
	for _, separator := range []string{"=", ":"} {
		var counts, keys string
		for i := range tabular.MinRows {
			counts += fmt.Sprintf("shop%d%s%d\n", i, separator, 900/(i+1))
			keys += fmt.Sprintf("shop%s%d\n", separator, i)
		}
		if got := keysOrError(counts, Options{}); !strings.Contains(got, "could be keys with their counts") {
			t.Error(got)
		}
		if got := keysOrError(keys, Options{}); !strings.HasPrefix(got, `"shop`+separator+`0" 1 0`) {
			t.Error(got)
		}
	}
}
