package serde_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

const compatible, incompatible, unchecked = "compatible", "incompatible", "unchecked"

// checkVerdict also checks that the text has none of the values in the payloads.
func checkVerdict(t *testing.T, validate serde.Validator, payload []byte, want, wantText string) {
	t.Helper()
	text, err := validate(payload)
	got := compatible
	if err != nil {
		got, text = unchecked, err.Error()
	}
	if errors.Is(err, serde.ErrIncompatible) {
		got = incompatible
	}
	assert.Check(t, cmp.Equal(got, want), "%q: %s", payload, text)
	assert.Check(t, cmp.Contains(text, wantText))
	assert.Check(t, !strings.Contains(text, "secret") && !strings.Contains(text, "242"), text)
}

func TestRegistryValidator(t *testing.T) {
	schemas, captured := registry(t)
	for _, c := range []struct{ format, value, want, text string }{
		{"avro", "latest", compatible, `schema 15 is compatible with version 5 of subject "avro-value"`},
		{"avro", "int amount", compatible, "schema 14"},
		{"avro", "no amount", incompatible, "amount"},
		{"avro", "string amount", incompatible, "amount"},
		{"avro", "optional amount", unchecked, "amount"},
		{"json", "valid", compatible, "version 2"},
		{"json", "no amount", incompatible, `violates #/required ["amount"]`},
		{"json", "large", incompatible, "violates #/additionalProperties/type, #/maximum"},
		{"protobuf", "email", compatible, "version 2"},
		{"protobuf", "phone", unchecked, "crm.Customer"},
	} {
		validate, _, err := schemas.Validator(t.Context(), c.format+"-value")
		assert.NilError(t, err)
		payload := unhex(captured.Values[c.format+" "+c.value])
		checkVerdict(t, validate, payload, c.want, c.text)
		checkVerdict(t, validate, payload[:len(payload)-1], incompatible, "")
	}
	validate, _, err := schemas.Validator(t.Context(), "avro-value")
	assert.NilError(t, err)
	checkVerdict(t, validate, nil, compatible, "tombstone")
	checkVerdict(t, validate, []byte{}, incompatible, "wire format")
	checkVerdict(t, validate, []byte(`{"card": "secret"}`), incompatible, "wire format")
	// Another registry does not have the ID, or has another schema for it.
	checkVerdict(t, validate, unhex("000000006302"), unchecked, "schema 99 is not a version")
	checkVerdict(t, validate, unhex(captured.Keys[0].Hex), unchecked, "schema 1 is not a version")

	_, _, err = schemas.Validator(t.Context(), "other")
	assert.ErrorContains(t, err, `subject "other": the Schema Registry has no such subject`)
}

func TestValidatorWithoutWriterSchema(t *testing.T) {
	schemas, captured := registry(t)
	delete(captured.Responses, "/schemas/ids/14")
	validate, _, err := schemas.Validator(t.Context(), "avro-value")
	assert.NilError(t, err)
	checkVerdict(t, validate, unhex(captured.Values["avro int amount"]), unchecked, "no such schema")
}

func TestJSONSchemaValidator(t *testing.T) {
	_, captured := registry(t)
	path := filepath.Join(t.TempDir(), "payment.json")
	_, err := serde.OpenValueSchema(path, remedy.All)
	assert.ErrorContains(t, err, "or JSON Schema file")
	assert.NilError(t, os.WriteFile(path, []byte(`{
		"required": ["amount"], "additionalProperties": false,
		"properties": {"amount": {"maximum": 9007199254740992}, "card": {"pattern": "^[0-9]+$"}}
	}`), 0o644))
	validate := must(serde.OpenValueSchema(path, remedy.All)).Validate
	checkVerdict(t, validate, nil, compatible, "tombstone")
	for _, c := range []struct{ payload, want, text string }{
		{`{"amount": 9007199254740992}`, compatible, `valid against "payment.json"`},
		{`{"amount": 9007199254740993}`, incompatible, "#/properties/amount/maximum"},
		{`{"amount": 1, "card": "secret"}`, incompatible, "#/properties/card/pattern"},
		{`{"amount": 1, "secret": 1}`, incompatible, "#/additionalProperties"},
		{`{"amount": 1} secret`, incompatible, "not JSON"},
		{``, incompatible, "not JSON"},
	} {
		checkVerdict(t, validate, []byte(c.payload), c.want, c.text)
	}
	checkVerdict(t, validate, unhex(captured.Values["json valid"]), compatible, "valid")
	checkVerdict(t, validate, unhex(captured.Values["json no amount"]), incompatible, `#/required ["amount"]`)
	checkVerdict(t, validate, unhex(captured.Values["avro latest"]), unchecked, "schema 15")
}

// The values follow https://protobuf.dev/programming-guides/encoding/ and the Avro specification.
func TestBinaryValueSchemas(t *testing.T) {
	const order, avro = "testdata/order.proto:shop.Order", "testdata/key.avsc"
	old := filepath.Join(t.TempDir(), "old.proto")
	assert.NilError(t, os.WriteFile(old, []byte(`syntax = "proto2"; enum Kind { CARD = 1; }
		message Old { required int64 order_id = 1; repeated Kind kinds = 2; }`), 0o644))
	for _, c := range []struct{ schema, value, want, text string }{
		{order, "\x08\x07\x12\x08\x0a\x06secret", compatible, "order.proto:shop.Order"},
		{order, "\x00\x00\x00\x00\x09\x02\x02\x08\x07", compatible, ""},
		{order, "\x00\x00\x00\x00\x09\x00\x08\x07", unchecked, "another message"},
		{order, "\x0a\x06secret", incompatible, "another number or type"},
		{order, "\x08\x07\x12\x02\x20\x01", incompatible, "another number or type"},
		{order, `{"id": "secret"}`, incompatible, "malformed"},
		{order, "", incompatible, "empty"},
		{old, "\x08\x07\x10\x01", compatible, ""},
		{old, "\x10\x01", incompatible, "required"},
		{old, "\x08\x07\x10\x02", incompatible, "Old.kinds"},
		{avro, "\x0e", compatible, "key.avsc"},
		{avro, "\x0csecret", incompatible, "not Avro"},
		{avro, "\x00\x00\x00\x00\x09\x0e", unchecked, "--subject"},
	} {
		schema := must(serde.OpenValueSchema(c.schema, remedy.All))
		checkVerdict(t, schema.Validate, []byte(c.value), c.want, c.text)
		checkVerdict(t, schema.Validate, nil, compatible, "tombstone")

		selector := must(serde.ParseSelector(map[bool]string{true: "id", false: "order_id"}[c.schema == avro]))
		id, _ := schema.Decoding(selector.Bind(nil, nil, remedy.All))(&kgo.Record{Value: []byte(c.value)})
		assert.Equal(t, string(id) == "7", c.want == compatible, "%q gives %q", c.value, id)
	}
	_, err := serde.OpenValueSchema("testdata/order.proto", remedy.All)
	assert.ErrorContains(t, err, "as in testdata/order.proto:shop.OrderKey")
}
