package serde

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/types/descriptorpb"
)

// asRegistry finds files as a Schema Registry does. After the given ones, it has those that a registry bundles, and for
// which a schema therefore lists no reference.
func asRegistry(files *protocompile.SourceResolver) protocompile.Resolver {
	return protocompile.WithStandardImports(protocompile.ResolverFunc(func(path string) (protocompile.SearchResult, error) {
		found, err := files.FindFileByPath(path)
		if declarations, isBundled := bundled[path]; err != nil && isBundled {
			directory := path[:strings.LastIndex(path, "/")]
			text := fmt.Sprintf(`syntax = "proto3"; package %s; %s`, strings.ReplaceAll(directory, "/", "."), declarations)
			found.Source, err = strings.NewReader(text), nil
		}
		if err != nil {
			return found, err
		}
		if file, ok := found.Source.(io.Closer); ok {
			defer file.Close()
		}
		parsed, err := parseWithoutCustomOptions(path, found.Source)
		return protocompile.SearchResult{ParseResult: parsed}, err
	}))
}

// parseWithoutCustomOptions drops options such as (confluent.field_meta), which do not change the encoding. A registry
// accepts them without the import that declares them.
func parseWithoutCustomOptions(path string, source io.Reader) (parser.Result, error) {
	failures := reporter.NewHandler(nil)
	tree, err := parser.Parse(path, source, failures)
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ResultFromAST(tree, true, failures)
	if err != nil {
		return nil, err
	}
	return parsed, protorange.Range(parsed.FileDescriptorProto().ProtoReflect(), func(path protopath.Values) error {
		last := path.Index(-1)
		if field := last.Step.FieldDescriptor(); field == nil || field.Name() != "uninterpreted_option" {
			return nil
		}
		options, kept := last.Value.List(), 0
		for i := range options.Len() {
			option := options.Get(i)
			name := option.Message().Interface().(*descriptorpb.UninterpretedOption).Name
			if !slices.ContainsFunc(name, (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension) {
				options.Set(kept, option)
				kept++
			}
		}
		options.Truncate(kept)
		return nil
	})
}

// bundled has the types of each file, whose package is its directory. The compiler itself has google/protobuf.
// Google publishes these types for Go only in a module that requires gRPC and twenty cloud libraries.
var bundled = map[string]string{
	"confluent/meta.proto":         ``, // It declares custom options.
	"confluent/type/decimal.proto": declareMessage("Decimal", "bytes value", "uint32 precision", "int32 scale"),
	"confluent/type/variant.proto": declareMessage("Variant", "bytes metadata", "bytes value"),

	"google/type/calendar_period.proto": declareEnum("CalendarPeriod",
		"CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR"),
	"google/type/color.proto": `import "google/protobuf/wrappers.proto";` +
		declareMessage("Color", "float red", "float green", "float blue", "google.protobuf.FloatValue alpha"),
	"google/type/date.proto": declareMessage("Date", "int32 year", "int32 month", "int32 day"),
	"google/type/datetime.proto": `import "google/protobuf/duration.proto";
		message DateTime {` +
		declareFields("int32 year", "int32 month", "int32 day", "int32 hours", "int32 minutes", "int32 seconds", "int32 nanos") + `
			oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }
		}` + declareMessage("TimeZone", "string id", "string version"),
	"google/type/dayofweek.proto": declareEnum("DayOfWeek",
		"DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY"),
	"google/type/decimal.proto":  declareMessage("Decimal", "string value"),
	"google/type/expr.proto":     declareMessage("Expr", "string expression", "string title", "string description", "string location"),
	"google/type/fraction.proto": declareMessage("Fraction", "int64 numerator", "int64 denominator"),
	"google/type/interval.proto": `import "google/protobuf/timestamp.proto";` +
		declareMessage("Interval", "google.protobuf.Timestamp start_time", "google.protobuf.Timestamp end_time"),
	"google/type/latlng.proto":         declareMessage("LatLng", "double latitude", "double longitude"),
	"google/type/localized_text.proto": declareMessage("LocalizedText", "string text", "string language_code"),
	"google/type/money.proto":          declareMessage("Money", "string currency_code", "int64 units", "int32 nanos"),
	"google/type/month.proto": declareEnum("Month",
		"MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER"),
	"google/type/phone_number.proto": `message PhoneNumber {
			oneof kind { string e164_number = 1; ShortCode short_code = 2; }
			string extension = 3;` + declareMessage("ShortCode", "string region_code", "string number") + `}`,
	"google/type/postal_address.proto": declareMessage("PostalAddress", "int32 revision", "string region_code",
		"string language_code", "string postal_code", "string sorting_code", "string administrative_area", "string locality",
		"string sublocality", "repeated string address_lines", "repeated string recipients", "string organization"),
	"google/type/quaternion.proto": declareMessage("Quaternion", "double x", "double y", "double z", "double w"),
	"google/type/timeofday.proto":  declareMessage("TimeOfDay", "int32 hours", "int32 minutes", "int32 seconds", "int32 nanos"),
}

func declareMessage(name string, declarations ...string) string {
	return fmt.Sprintf("message %s { %s}", name, declareFields(declarations...))
}

// declareFields numbers the fields from 1.
func declareFields(declarations ...string) (text string) {
	for i, declaration := range declarations {
		text += fmt.Sprintf("%s = %d; ", declaration, i+1)
	}
	return text
}

// declareEnum numbers the values from 0.
func declareEnum(name, values string) (text string) {
	for i, value := range strings.Fields(values) {
		text += fmt.Sprintf("%s = %d; ", value, i)
	}
	return fmt.Sprintf("enum %s { %s}", name, text)
}
