package serde_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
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
	_, err := serde.JSONSchemaValidator(path)
	assert.ErrorContains(t, err, "give a JSON Schema file")
	assert.NilError(t, os.WriteFile(path, []byte(`{
		"required": ["amount"], "additionalProperties": false,
		"properties": {"amount": {"maximum": 9007199254740992}, "card": {"pattern": "^[0-9]+$"}}
	}`), 0o644))
	validate := must(serde.JSONSchemaValidator(path))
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
