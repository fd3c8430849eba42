package keytemplate_test

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
)

func Example() {
	key, err := keytemplate.Parse("{customer}:{order%8}")
	if err != nil {
		panic(err)
	}
	record := keytemplate.Record{Fields: [][]byte{[]byte("acme"), []byte("1003")}}
	fmt.Printf("%v give %s\n", key.Fields(), key.Append(nil, record))
	// Output: [customer order] give acme:3
}

func parse(t *testing.T, text string) *keytemplate.Template {
	t.Helper()
	key, err := keytemplate.Parse(text)
	assert.NilError(t, err)
	return key
}

func TestKeys(t *testing.T) {
	values := map[string][]byte{
		"a": []byte("acme"), "n": []byte("1003"), "minus": []byte("-3"), "padded": []byte("0010"), "empty": {},
		"c++": []byte("17"), "key:/(.{1,}%+)/": []byte("9"), "header:h": []byte("eu"), "time": []byte("noon"),
	}
	const null = "the null key"
	for text, want := range map[string]string{
		"a": "acme", "{a}": "acme", "a+n": "acme:1003", "{a}+{n}": "acme+1003", "é/{a}#{a}.": "é/acme#acme.",
		"{n%8}": "3", "{minus%8}": "5", "{padded%8}": "2", "{n%1}": "0", "{c++}": "17", "{time}": "noon",
		"{a}-{time/1h}": "acme-492312", "{time/1d}": "20513", "{time/500ms}": "3544653598",
		"{random%16}": "11", "{random%4}.{random%3}": "3.2",
		`{{"id":{n}}}`: `{"id":1003}`, "{{{a}}}:{n}": "{acme}:1003", "}}{a}{{": "}acme{", "{{{key:/(.{1,}%+)/}}}": "{9}",
		"empty": "", "a+empty": "acme:", "a+null": null, "{a}:{null%8}": null,
		"key:/(.{1,}%+)/": "9", "key:/(.{1,}%+)/+header:h": "9:eu", "{key:/(.{1,}%+)/%4}/{header:h}": "1/eu",
	} {
		key := parse(t, text)
		record := keytemplate.Record{Time: time.Date(2026, 3, 1, 0, 59, 59, 0, time.UTC), Draw: 11}
		for _, name := range key.Fields() {
			record.Fields = append(record.Fields, values[name])
		}
		got := key.Append(nil, record)
		if got == nil {
			got = []byte(null)
		}
		assert.Check(t, string(got) == want, "%s gives %q, not %q", text, got, want)
	}
	hour := parse(t, "{time/1h}")
	assert.Equal(t, string(hour.Append(nil, keytemplate.Record{Time: time.Unix(-1, 0)})), "-1")
	assert.Check(t, hour.Append(nil, keytemplate.Record{}) == nil)
}

func TestErrorsHaveThePosition(t *testing.T) {
	for text, want := range map[string]int{
		"": 1, "{key": 1, "é:{a:{b}": 3, "a}": 2, "{}": 2, "{%8}": 2, "a+": 3, "+a": 1,
		"{a%0}": 4, "{a%-8}": 4, "{a%}": 4, "{a%1.5}": 4, "{a%2147483648}": 4, "{random%65536}{random%65536}": 23,
		"{time/}": 7, "{time/0s}": 7, "{time/-1h}": 7, "{time/1us}": 7, "{time/hour}": 7, "{ts/1d}": 2,
		"a,,b": 3, "a+b,{a}:{b}": 5, "a, {a}:{b%8}": 2,
		"{{id}}": 1, `{"id":{id}}`: 1, `{{"id":{id}}`: 12, `{{"a":{a},b`: 10, "{{{a}}}, {b}": 8,
	} {
		_, err := keytemplate.ParseList(text)
		syntax, ok := errors.AsType[*keytemplate.SyntaxError](err)
		assert.Check(t, ok && syntax.Position == want, "%s: %v", text, err)
	}
	_, err := keytemplate.Parse("{key")
	assert.Error(t, err, `"{key", position 1: this { is not closed; write {key}`)
}

func TestLists(t *testing.T) {
	want := []string{"a", "order, id", "{a,b}:{c%8}", "{key:/(.{1,})/}#{random%2}", "key:/(.{1,})/+b", "key:/(a),b/", "z"}
	want = append(want, `{{"id":{id}}}`, `{{"v":1,"a":{{"b":{b}}},"c":{c}}}`, `{{"a": {a}, "b": {b}}}`, "y")
	list, err := keytemplate.ParseList(strings.Join(want, ","))
	assert.NilError(t, err)
	assert.Equal(t, fmt.Sprintf("%q", list), fmt.Sprintf("%q", want))
}

func TestStable(t *testing.T) {
	for text, want := range map[string]string{
		"a+b": "a+b", "{ad}:{random%16}": "ad", "{time/1h}/{a}/{b%8}": "{a}:{b%8}", "{random%4}": "", "{c++}{random%2}": "{c++}",
	} {
		assert.Equal(t, parse(t, text).Stable(), want)
	}
}

func TestKeeps(t *testing.T) {
	for want, pairs := range map[keytemplate.Verdict][][2]string{
		keytemplate.Always: {
			{"a", "a"}, {"{a}:{a%8}", "a"}, {"a", "a+b"}, {"{a%4}", "{a%8}"}, {"{time/1d}", "{time/1h}"}, {"{a}{b%1}{random%1}", "a"},
		},
		keytemplate.Unknown: {{"b", "a"}, {"{a}:{b%8}", "a"}, {"{a%8}", "{a%4}"}, {"a", "{a%8}"}},
		keytemplate.Never:   {{"{b}:{random%2}", "a"}, {"{a}-{time/1h}", "a"}, {"{time/1h}", "{time/1d}"}},
	} {
		for _, pair := range pairs {
			assert.Check(t, parse(t, pair[0]).Keeps(parse(t, pair[1])) == want, "%q", pair)
		}
	}
}

// The references are math/big for an integer, and the partitioner of franz-go for other text.
func FuzzRemainder(f *testing.F) {
	for _, text := range []string{"", "-", "-0", "+5", "12.0", " 7", "user-7", "-9223372036854775809", strings.Repeat("987", 30)} {
		f.Add(text, uint32(11))
		f.Add(text, uint32(1<<31-2))
	}
	f.Fuzz(func(t *testing.T, text string, random uint32) {
		n, value := 1+int(random%(1<<31-1)), append([]byte{}, text...)
		var want any = kgo.StickyKeyPartitioner(nil).ForTopic("t").Partition(&kgo.Record{Key: value}, n)
		if x, isInteger := new(big.Int).SetString(text, 10); isInteger && text[0] != '+' {
			want = x.Mod(x, big.NewInt(int64(n)))
		}
		got := parse(t, fmt.Sprintf("{a%%%d}", n)).Append(nil, keytemplate.Record{Fields: [][]byte{value}})
		assert.Equal(t, string(got), fmt.Sprint(want))
	})
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"a+b,c", "{a}:{b%8}", "{a}-{time/1h}#{random%16}", "{key:/(.{1,})/%4}", "{key", "}{", "{a%0}", "{{{a},{b}}},c"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, err := keytemplate.ParseList(text)
		if err != nil {
			syntax := err.(*keytemplate.SyntaxError)
			assert.Assert(t, syntax.Position >= 1 && syntax.Position <= 1+utf8.RuneCountInString(syntax.Text))
			return
		}
		var texts []string
		for _, key := range list {
			texts = append(texts, key.String())
			record := keytemplate.Record{
				Fields: slices.Repeat([][]byte{{}}, len(key.Fields())), Time: time.Unix(1, 0), Draw: key.Draws() - 1,
			}
			assert.Assert(t, key.Append(nil, record) != nil)
			assert.Equal(t, key.Keeps(key) == keytemplate.Always, key.Draws() == 1)
			if key.Stable() != "" {
				stable := parse(t, key.Stable())
				assert.Assert(t, stable.Draws() == 1 && stable.Bucket() == 0)
			}
		}
		assert.Equal(t, strings.Join(texts, ","), text)
	})
}
