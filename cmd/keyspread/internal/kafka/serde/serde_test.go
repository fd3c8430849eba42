package serde_test

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func unhex(text string) []byte { return must(hex.DecodeString(text)) }

// A capture is the output of testdata/capture.py.
type capture struct {
	Keys      []struct{ Encoding, Text, Hex string }
	Values    map[string]string
	Responses map[string]json.RawMessage
	requests  atomic.Int64
}

// registry replays the responses of a real registry. It denies access to schema 401.
func registry(t *testing.T) (*serde.Schemas, *capture) {
	c := new(capture)
	assert.NilError(t, json.Unmarshal(must(os.ReadFile("testdata/captured.json")), c))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.requests.Add(1)
		if body := c.Responses[r.URL.Path]; body != nil {
			w.Write(body)
		} else if r.URL.Path == "/schemas/ids/401" {
			w.WriteHeader(http.StatusUnauthorized)
		} else {
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return must(serde.Registry(t.Context(), sr.URLs(server.URL))), c
}

func TestConfluentKeys(t *testing.T) {
	remote, captured := registry(t)
	files := map[string]string{"avro:1": "testdata/key.avsc", "protob": "testdata/order.proto"}
	for _, k := range captured.Keys {
		sources, key := []*serde.Schemas{remote}, unhex(k.Hex)
		for prefix, path := range files {
			if strings.HasPrefix(k.Encoding, prefix) {
				sources = append(sources, must(serde.Open(path)))
			}
		}
		for _, schemas := range sources {
			e := must(schemas.Encoding(key))
			assert.Equal(t, e.String(), k.Encoding)
			assert.Equal(t, e, must(schemas.Resolve(must(partition.ParseKeyEncoding(k.Encoding)))))
			if e != partition.Raw {
				assert.Equal(t, e.Text(key), k.Text)
				assert.Equal(t, hex.EncodeToString(must(e.AppendKey([]byte{0xff}, k.Text))), "ff"+k.Hex)
			}
		}
	}
	assert.Equal(t, captured.requests.Load(), int64(8+2), "one request per schema and reference")
}

func TestDamagedKeysKeepTheirBytes(t *testing.T) {
	schemas, captured := registry(t)
	testmode.Check(t, func(t *rapid.T) {
		key := unhex(rapid.SampledFrom(captured.Keys).Draw(t, "key").Hex)
		e := must(schemas.Encoding(key))
		key = append(key[:rapid.IntRange(min(8, len(key)), len(key)).Draw(t, "cut")],
			rapid.SliceOfN(rapid.Byte(), 0, 4).Draw(t, "suffix")...)
		assert.DeepEqual(t, must(e.AppendKey(nil, e.Text(key))), key)
	})
}

func TestEncodingOfOtherKeys(t *testing.T) {
	schemas, _ := registry(t)
	for _, key := range []string{"", "757365722d31", "000007d1", "00000000000007d1", "0000018f00000000"} {
		assert.Equal(t, must(schemas.Encoding(unhex(key))), partition.Raw)
	}
	assert.Equal(t, must((*serde.Schemas)(nil).Encoding(unhex("0000000001a21f"))), partition.Raw)
	for key, want := range map[string]string{
		"000000006302":   "schema 99: the Schema Registry has no such schema",
		"000000019102":   "denied access",
		"00000000010202": "ends after 1 of 2 bytes",
		"00000000090208": "no message at index [4]",
		"000000000901":   "does not fit",
	} {
		_, err := schemas.Encoding(unhex(key))
		assert.ErrorContains(t, err, want)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := must(serde.Registry(ctx)).Encoding(unhex("0000000001a21f"))
	assert.ErrorIs(t, err, context.Canceled)
}

func TestEncodeErrors(t *testing.T) {
	schemas, _ := registry(t)
	for _, c := range []struct{ encoding, text, want string }{
		{"avro:1", "user-1", "does not fit"},
		{"avro:1", "2147483648", "does not fit"},
		{"avro:1", "1.5", "does not fit"},
		{"avro:1", `{"id":1} 2`, "does not fit"},
		{"avro:4", `{"ib":"7"}`, "does not fit"},
		{"avro:2", "\x00\x00\x00\x00\x01\x02", "already serialised with schema 1"},
		{"avro:2", "\xff", "not valid UTF-8"},
		{"protobuf:9", `{"id":1}`, "unknown field"},
		{"protobuf:9:Order", "1", "does not fit"},
		{"protobuf:9:Other", "1", `no message "Other"`},
		{"avro:9", "1", "use protobuf:9"},
		{"avro:10", "1", "JSON Schema"},
	} {
		e, err := schemas.Resolve(must(partition.ParseKeyEncoding(c.encoding)))
		_, keyErr := e.AppendKey(nil, c.text)
		assert.ErrorContains(t, cmp.Or(err, keyErr), c.want, c)
	}
	path := filepath.Join(t.TempDir(), "map.avsc")
	assert.NilError(t, os.WriteFile(path, []byte(`{"type": "map", "values": "int"}`), 0o644))
	_, err := must(serde.Open(path)).Resolve(must(partition.ParseKeyEncoding("avro:1")))
	assert.ErrorContains(t, err, "no fixed order")
}

func TestSelectors(t *testing.T) {
	schemas, captured := registry(t)
	const missing = "<nil>"
	check := func(selector string, r kgo.Record, want string) {
		t.Helper()
		got := must(must(serde.ParseSelector(selector)).Bind(schemas, schemas, remedy.All)(&r))
		if got == nil {
			got = []byte(missing)
		}
		assert.Equal(t, string(got), want, selector)
	}
	orders := [][]byte{[]byte(`{"order_id": 9007199254740993, "customer": {"region": "\u0065u"}}`)}
	for _, k := range captured.Keys {
		if strings.Contains(string(unhex(k.Hex)), "eu") {
			orders = append(orders, unhex(k.Hex))
		}
	}
	assert.Equal(t, len(orders), 4, "JSON, Avro, Protobuf and JSON Schema")
	for _, order := range orders {
		check("value:order_id", kgo.Record{Value: order}, "9007199254740993")
		check("customer.region", kgo.Record{Value: order}, "eu")
		check("customer.region+order_id", kgo.Record{Value: order}, "eu:9007199254740993")
		check("key:/^(a+)/+customer.region", kgo.Record{Key: []byte("aab"), Value: order}, "aa:eu")
		check("customer.region+other", kgo.Record{Value: order}, missing)
		check("key:customer.region", kgo.Record{Key: order}, "eu")
		check("value:customer.other", kgo.Record{Value: order}, missing)
		check("value:order_id", kgo.Record{Key: order}, missing)
	}
	r := kgo.Record{
		Key: []byte("acme:7"), Value: []byte(`{"a": null, "b": "", "c": {"y": 1, "x": 9007199254740993}}`),
		Headers: []kgo.RecordHeader{{Key: "t", Value: []byte("old")}, {Key: "t", Value: []byte("new")}},
	}
	for selector, want := range map[string]string{
		"value:a": missing, "value:a.b": missing, "value:b": "", "value:c": `{"x":9007199254740993,"y":1}`,
		"header:t": "new", "header:u": missing, "key:/^(.*):/": "acme", "key:/(x)/": missing,
	} {
		check(selector, r, want)
	}
	check("key:/(.*)/", kgo.Record{}, missing)
	check("key:/^(..)/", kgo.Record{Key: unhex("0000000001a21f")}, "20")
	check("key:order_id", kgo.Record{Key: unhex("000000000900")}, "0")
}

func TestSelectorErrors(t *testing.T) {
	for _, text := range []string{
		"", "a+", "+a", "topic:id", "header:", "value:", "value:a..b", "value:/(a)/", "key:/", "key:/a/", "key:/(/",
	} {
		_, err := serde.ParseSelector(text)
		assert.Assert(t, err != nil, text)
	}
	selector := must(serde.ParseSelector("value:id"))
	for value, want := range map[string]string{`{"id": 1`: "cannot read", "\x00\x00\x00\x00\x07\x02": "--value-schema"} {
		_, err := selector.Bind(nil, nil, remedy.All)(&kgo.Record{Value: []byte(value)})
		assert.ErrorContains(t, err, want)
	}
	read := selector.Bind(nil, must(serde.Open("testdata/key.avsc")), remedy.All)
	assert.Equal(t, string(must(read(&kgo.Record{Value: unhex("000000000702")}))), "1")
	_, err := read(&kgo.Record{Value: unhex("000000000802")})
	assert.ErrorContains(t, err, "schemas 7 and 8")
}
