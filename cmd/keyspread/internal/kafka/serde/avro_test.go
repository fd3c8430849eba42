package serde_test

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
)

// subject returns a registry whose subject "s" has the schemas as its versions. Both versions and IDs start at 1.
func subject(t *testing.T, kind sr.SchemaType, texts ...string) *serde.Schemas {
	responses := map[string]any{}
	var all []sr.SubjectSchema
	var numbers []int
	for i, text := range texts {
		version := sr.SubjectSchema{Subject: "s", Version: i + 1, ID: i + 1, Schema: sr.Schema{Type: kind, Schema: text}}
		all, numbers = append(all, version), append(numbers, version.Version)
		responses[fmt.Sprint("/schemas/ids/", version.ID)] = version.Schema
		responses[fmt.Sprint("/subjects/s/versions/", version.Version)] = version
		responses["/subjects/s/versions/latest"], responses["/subjects/s/versions/-1"] = version, version
	}
	responses["/schemas"], responses["/subjects/s/versions"] = all, numbers
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, found := responses[r.URL.Path]; found {
			json.NewEncoder(w).Encode(body)
		} else {
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return must(serde.Registry(t.Context(), sr.URLs(server.URL)))
}

// sources returns a schema both as the first of a registry and as a file.
func sources(t *testing.T, kind sr.SchemaType, text string) []*serde.Schemas {
	path := filepath.Join(t.TempDir(), map[sr.SchemaType]string{sr.TypeAvro: "s.avsc", sr.TypeProtobuf: "s.proto"}[kind])
	assert.NilError(t, os.WriteFile(path, []byte(text), 0o644))
	file, err := serde.Open(path)
	assert.NilError(t, err)
	return []*serde.Schemas{subject(t, kind, text), file}
}

// schema1 is the start of the wire format for the ID 1.
const schema1 = "\x00\x00\x00\x00\x01"

func selectValue(schemas *serde.Schemas, selector, value string) (string, error) {
	text, err := must(serde.ParseSelector(selector)).Bind(nil, schemas, remedy.All)(&kgo.Record{Value: []byte(value)})
	return string(text), err
}

// withID returns a record with a string id, and then the given fields.
func withID(fields string) string {
	return `{"type": "record", "name": "R", "fields": [{"name": "id", "type": "string"}, ` + fields + `]}`
}

func fieldA(rest string) string { return withID(`{"name": "a", "type": ` + rest + `}`) }

const enum = `{"type": "enum", "name": "E", "symbols": ["A", "B"]}`

// Apache Avro 1.12.1 parses each schema with the options that Confluent's registry has for a stored schema: no
// validation of names or defaults. Each payload follows the id.
func TestAvroThatJavaAccepts(t *testing.T) {
	decimal := func(rest string) string { return fieldA(`{"type": "bytes", "logicalType": "decimal"` + rest + `}`) }
	named := func(name string) string {
		return strings.Replace(fieldA(`"int"`), `"name": "R"`, name, 1)
	}
	for name, c := range map[string]struct{ schema, payload, a string }{
		"null default":         {fieldA(`"string", "default": null`), "\x02x", "x"},
		"quoted default":       {fieldA(`"int", "default": "0"`), "\x0e", "7"},
		"short default":        {fieldA(`{"type": "fixed", "name": "F", "size": 2}, "default": ""`), "xy", "xy"},
		"undeclared default":   {fieldA(enum + `, "default": "C"`), "\x02", "B"},
		"null enum default":    {fieldA(`{"type": "enum", "name": "E", "symbols": ["A"], "default": null}`), "\x00", "A"},
		"hyphen in namespace":  {named(`"name": "R", "namespace": "db-1.public.2024"`), "\x0e", "7"},
		"gap in namespace":     {named(`"name": "R", "namespace": "a..b"`), "\x0e", "7"},
		"null namespace":       {named(`"name": "R", "namespace": null`), "\x0e", "7"},
		"leading dot":          {named(`"name": ".R"`), "\x0e", "7"},
		"letters beyond ASCII": {fieldA(`{"type": "enum", "name": "Größe", "symbols": ["Ä"]}`), "\x00", "Ä"},
		"order in capitals":    {fieldA(`"int", "order": "ASCENDING"`), "\x0e", "7"},
		"alias of a field":     {fieldA(`"int", "aliases": ["id"]`), "\x0e", "7"},
		"comments":             {"// one\n" + fieldA(`"int" /* "two" */, "doc": "a \" /* // b"`), "\x0e", "7"},
		"no precision":         {decimal(``), "\x02x", "x"},
		"quoted precision":     {decimal(`, "precision": "4", "scale": "2"`), "\x02x", "x"},
		"scale over precision": {decimal(`, "precision": 2, "scale": 5`), "\x02x", "x"},
		"precision over size": {
			fieldA(`{"type": "fixed", "name": "F", "size": 2, "logicalType": "decimal", "precision": 5}`), "xy", "xy",
		},
		"defined twice":    {withID(`{"name": "b", "type": ` + enum + `}, {"name": "a", "type": ` + enum + `}`), "\x00\x02", "B"},
		"reference object": {withID(`{"name": "b", "type": ` + enum + `}, {"name": "a", "type": {"type": "E", "name": "x"}}`), "\x00\x02", "B"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, schemas := range sources(t, sr.TypeAvro, c.schema) {
				got, err := selectValue(schemas, "id+a", schema1+"\x02k"+c.payload)
				assert.NilError(t, err)
				assert.Equal(t, got, "k:"+c.a)
			}
		})
	}
}

func TestAvroKeepsValidDecimals(t *testing.T) {
	// Both hold 0x3039, or 12345.
	for decimal, payload := range map[string]string{
		`"type": "bytes", "precision": 2147483647`:                "\x04\x30\x39",
		`"type": "fixed", "name": "F", "size": 3, "precision": 6`: "\x00\x30\x39",
	} {
		schemas := subject(t, sr.TypeAvro, fieldA(`{"logicalType": "decimal", "scale": 2, `+decimal+`}`))
		e := must(schemas.Resolve(must(partition.ParseKeyEncoding("avro:1"))))
		key, err := e.AppendKey(nil, `{"id": "k", "a": 123.45}`)
		assert.NilError(t, err)
		assert.Equal(t, hex.EncodeToString(key), hex.EncodeToString([]byte(schema1+"\x02k"+payload)))
	}
}

func TestAvroThatJavaRefuses(t *testing.T) {
	other := strings.Replace(enum, `"B"`, `"C"`, 1)
	for schema, want := range map[string]string{
		fieldA(`"Missing"`):       "Missing",
		fieldA(`"int"`) + "}":     "invalid schema",
		withID(`{"type": "int"}`): "name",
		withID(`{"name": "a", "type": ` + enum + `}, {"name": "b", "type": ` + other + `}`): "two different definitions",
	} {
		_, err := selectValue(subject(t, sr.TypeAvro, schema), "id", schema1+"\x02k\x00\x00")
		assert.ErrorContains(t, err, want)
	}
}

func TestAvroReaderWithFlaws(t *testing.T) {
	const flawed = `{"name": "a", "type": "string", "default": null}`
	writer := withID(flawed)
	for _, c := range []struct{ fields, want, text string }{
		{flawed + `, {"name": "b", "type": "int", "default": 1}, {"name": "c", "type": "string", "default": ""}`, compatible, ""},
		{flawed + `, {"name": "b", "type": {"type": "fixed", "name": "F", "size": 2}, "default": ""}`, unchecked, "cannot check"},
		{`{"name": "a", "type": "int", "default": null}`, incompatible, ""},
		{`{"name": "b", "type": "string", "aliases": ["a"]}`, compatible, ""},
		{`{"name": "a", "type": "string"}, {"name": "b", "type": "int", "default": 1, "aliases": ["a"]}`, unchecked, "alias"},
	} {
		validate, _, err := subject(t, sr.TypeAvro, writer, withID(c.fields)).Validator(t.Context(), "s")
		assert.NilError(t, err)
		checkVerdict(t, validate, []byte(schema1+"\x02k\x0csecret"), c.want, c.text)
	}
}
