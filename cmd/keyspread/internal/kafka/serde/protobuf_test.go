package serde_test

import (
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
)

// firstMessage is the start of the wire format for the first message of schema 1.
const firstMessage = schema1 + "\x00"

// nested returns a field with fewer than 128 bytes.
func nested(number byte, content string) string {
	return string([]byte{number<<3 | 2, byte(len(content))}) + content
}

// The files are those that Confluent's registry bundles. Each value sets the last field of its type.
func TestBundledImports(t *testing.T) {
	const two = "\x00\x00\x00\x00\x00\x00\x00\x40" // as a double
	for _, c := range []struct{ file, kind, field, selector, want string }{
		{"confluent/meta", "string", nested(1, "x"), "a", "x"},
		{"confluent/type/decimal", "confluent.type.Decimal", nested(1, "\x18\x02"), "a.scale", "2"},
		{"confluent/type/variant", "confluent.type.Variant", nested(1, nested(2, "abc")), "a.value", "YWJj"},
		{"google/protobuf/timestamp", "google.protobuf.Timestamp", nested(1, "\x08\x3c"), "a", "1970-01-01T00:01:00Z"},
		{"google/type/calendar_period", "google.type.CalendarPeriod", "\x08\x07", "a", "YEAR"},
		{"google/type/color", "google.type.Color", nested(1, nested(4, "\x0d\x00\x00\x80\x3f")), "a.alpha", "1"},
		{"google/type/date", "google.type.Date", nested(1, "\x18\x1f"), "a.day", "31"},
		{"google/type/datetime", "google.type.DateTime", nested(1, nested(9, nested(2, "x"))), "a.time_zone.version", "x"},
		{"google/type/dayofweek", "google.type.DayOfWeek", "\x08\x07", "a", "SUNDAY"},
		{"google/type/decimal", "google.type.Decimal", nested(1, nested(1, "2.5")), "a.value", "2.5"},
		{"google/type/expr", "google.type.Expr", nested(1, nested(4, "x")), "a.location", "x"},
		{"google/type/fraction", "google.type.Fraction", nested(1, "\x10\x03"), "a.denominator", "3"},
		{"google/type/interval", "google.type.Interval", nested(1, nested(2, "")), "a.end_time", "1970-01-01T00:00:00Z"},
		{"google/type/latlng", "google.type.LatLng", nested(1, "\x11"+two), "a.longitude", "2"},
		{"google/type/money", "google.type.Money", nested(1, "\x18\x05"), "a.nanos", "5"},
		{"google/type/month", "google.type.Month", "\x08\x0c", "a", "DECEMBER"},
		{"google/type/phone_number", "google.type.PhoneNumber", nested(1, nested(3, "12")), "a.extension", "12"},
		{"google/type/postal_address", "google.type.PostalAddress", nested(1, nested(11, "x")), "a.organization", "x"},
		{"google/type/quaternion", "google.type.Quaternion", nested(1, "\x21"+two), "a.w", "2"},
		{"google/type/timeofday", "google.type.TimeOfDay", nested(1, "\x20\x05"), "a.nanos", "5"},
	} {
		schema := fmt.Sprintf(`syntax = "proto3"; import "%s.proto"; message M { %s a = 1; }`, c.file, c.kind)
		for _, schemas := range sources(t, sr.TypeProtobuf, schema) {
			got, err := selectValue(schemas, c.selector, firstMessage+c.field)
			assert.NilError(t, err, c.file)
			assert.Equal(t, got, c.want, c.file)
		}
	}
	_, err := selectValue(subject(t, sr.TypeProtobuf, `syntax = "proto3"; import "google/type/other.proto";`), "a", firstMessage)
	assert.ErrorContains(t, err, "google/type/other.proto")
}

func TestOnlyCustomOptionsAreIgnored(t *testing.T) {
	for _, imports := range []string{"", `import "confluent/meta.proto";`} {
		schema := `syntax = "proto3"; ` + imports + `message M {
			option (confluent.message_meta).doc = "x";
			repeated int32 a = 1 [(confluent.field_meta) = {params: [{key: "connect.type", value: "int16"}]}, packed = false];
		}`
		for _, schemas := range sources(t, sr.TypeProtobuf, schema) {
			e := must(schemas.Resolve(must(partition.ParseKeyEncoding("protobuf:1"))))
			assert.Equal(t, string(must(e.AppendKey(nil, `{"a": [1, 2]}`))), firstMessage+"\x08\x01\x08\x02")
		}
	}
}

const envelope = `syntax = "proto3"; package shop; import "google/protobuf/any.proto";
	message Envelope { string id = 1; google.protobuf.Any event = 2; }
	message Paid { oneof method { string card = 1; } string region = 2; google.protobuf.Any more = 3; }`

func anyOf(kind, content string) string { return nested(1, "t/"+kind) + nested(2, content) }

func TestAny(t *testing.T) {
	with := func(event string) string { return firstMessage + nested(1, "7") + nested(2, event) }
	foreign := anyOf("crm.Moved", nested(1, "secret"))
	paid := with(anyOf("shop.Paid", nested(1, "visa")+nested(2, "eu")))
	for _, schemas := range sources(t, sr.TypeProtobuf, envelope) {
		for _, c := range []struct{ value, selector, want string }{
			{paid, "event.region", "eu"},
			{with(anyOf("google.protobuf.StringValue", nested(1, "x"))), "event.value", "x"},
			{with(foreign), "id", "7"},
			{with(foreign), "event.@type", "t/crm.Moved"},
			{with(foreign), "event", `{"@type":"t/crm.Moved","undecoded_bytes":"CgZzZWNyZXQ="}`},
			{with(anyOf("shop.Paid", nested(2, "eu")+nested(3, foreign))), "event.region+event.more.undecoded_bytes", "eu:CgZzZWNyZXQ="},
		} {
			got, err := selectValue(schemas, c.selector, c.value)
			assert.NilError(t, err, c.selector)
			assert.Equal(t, got, c.want)
		}
		_, err := selectValue(schemas, "event.region", with(foreign))
		assert.ErrorContains(t, err, "inside an Any", "the field must not count as missing")

		e := must(schemas.Encoding([]byte(paid)))
		const text = `{"id":"7","event":{"@type":"t/shop.Paid","card":"visa","region":"eu"}}`
		assert.Equal(t, hex.EncodeToString(must(e.AppendKey(nil, text))), hex.EncodeToString([]byte(paid)))
		assert.Equal(t, e.Text([]byte(paid)), text)
		assert.Equal(t, e.Text([]byte(with(foreign))), with(foreign))
	}
	validate, _, err := subject(t, sr.TypeProtobuf, envelope).Validator(t.Context(), "s")
	assert.NilError(t, err)
	checkVerdict(t, validate, []byte(paid), compatible, "")
	checkVerdict(t, validate, []byte(with(foreign)), compatible, "")
}
