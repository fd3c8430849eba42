package bench

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
)

// ScenarioSchema returns the JSON schema of scenarios, for editors. What depends on
// several fields, such as hot keys within the run, only [ReadScenario] checks.
func ScenarioSchema() json.RawMessage {
	s := schemaOf(&Scenario{})
	s.Version = jsonschema.Version
	s.ID = "https://github.com/keyspread/keyspread/scenario/v1"
	s.Title = "keyspread scenario"
	withVariables(s)
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		panic(err) // it is made of constants
	}
	return text
}

// schemaOf returns the schema of what v points to, all in one piece.
func schemaOf(v any) *jsonschema.Schema {
	r := &jsonschema.Reflector{DoNotReference: true, ExpandedStruct: true, Anonymous: true}
	s := r.Reflect(v)
	s.Version = ""
	limitFields(s, reflect.TypeOf(v))
	return s
}

// limitFields adds what the tags of fields say and the reflector does not know.
func limitFields(s *jsonschema.Schema, t reflect.Type) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		if t.Kind() == reflect.Slice && s != nil {
			s = s.Items
		}
		t = t.Elem()
	}
	if s == nil || s.Properties == nil || t.Kind() != reflect.Struct {
		return
	}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		field, ok := s.Properties.Get(name)
		if !ok || f.Anonymous {
			continue
		}
		limits := config.LimitsOf(f)
		if limits.Positive {
			field.Pattern = positivePattern(field.Pattern)
		}
		if limits.MinLength > 0 {
			field.Pattern = `\S`
		}
		for _, one := range field.AnyOf {
			switch {
			case one.Type == "number":
				one.Minimum, one.Maximum, one.ExclusiveMinimum = json.Number(limits.Minimum), json.Number(limits.Maximum), json.Number(limits.ExclusiveMinimum)
			case one.Pattern == percentPattern && limits.Maximum == "1" && limits.ExclusiveMinimum == "":
				one.Pattern = `^(?:100(?:\.0+)?|[1-9]?[0-9](?:\.[0-9]+)?) ?%$`
			case one.Pattern == percentPattern && limits.Maximum == "1":
				one.Pattern = `^(?:100(?:\.0+)?|[1-9][0-9]?(?:\.[0-9]+)?|0\.[0-9]*[1-9][0-9]*) ?%$`
			case one.Pattern == percentPattern && limits.ExclusiveMinimum == "0":
				one.Pattern = positivePattern(one.Pattern)
			}
		}
		limitFields(field, f.Type)
	}
}

// positiveNumber is what numberPattern matches, but 0.
const positiveNumber = `(?:[1-9][0-9_]*(?:\.[0-9]+)?|0\.[0-9]*[1-9][0-9]*)`

// positivePattern returns the pattern of a value with a unit without zeros.
func positivePattern(pattern string) string {
	if pattern == durationPattern { // of several parts one is enough
		const units = `(?:ns|us|ms|s|m|h|d)`
		return `^(?:` + numberPattern + units + `)*` + positiveNumber + units + `(?:` + numberPattern + units + `)*$`
	}
	return strings.Replace(pattern, numberPattern, positiveNumber, 1)
}

// withVariables allows $NAME in the place of every value that is no list or mapping.
func withVariables(s *jsonschema.Schema) {
	for _, list := range [][]*jsonschema.Schema{s.AnyOf, {s.Items}} {
		for _, below := range list {
			if below != nil {
				withVariables(below)
			}
		}
	}
	for _, below := range s.PatternProperties {
		withVariables(below)
	}
	if s.Properties != nil {
		for p := s.Properties.Oldest(); p != nil; p = p.Next() {
			withVariables(p.Value)
		}
	}
	if slices.Contains([]string{"integer", "number", "boolean"}, s.Type) || s.Type == "string" && (s.Pattern != "" || s.Enum != nil) {
		own := *s
		own.Description, own.Title, own.Default = "", "", nil
		*s = jsonschema.Schema{Description: s.Description, Title: s.Title, Default: s.Default, AnyOf: []*jsonschema.Schema{&own, {Type: "string", Pattern: `\$(?:[A-Za-z_]|\{)`}}}
	}
}
