package config

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"time"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// Schema returns the JSON schema of the struct T for use in editors.
func Schema[T any]() *jsonschema.Schema {
	s := generateSchema(reflect.TypeFor[T]())
	s.Version = jsonschema.Version
	allowUnits(s)
	return s
}

var unitPatterns = map[reflect.Type]string{
	reflect.TypeFor[time.Duration]():  units.DurationPattern,
	reflect.TypeFor[units.Duration](): units.DurationPattern,
	reflect.TypeFor[Size]():           units.SizePattern,
	reflect.TypeFor[units.Rate]():     units.RatePattern,
	reflect.TypeFor[RecordRate]():     units.RecordRatePattern,
	reflect.TypeFor[Share]():          units.SharePattern,
	reflect.TypeFor[Factor]():         units.SharePattern,
}

// generateSchema returns the schema of a type. It describes values with units as plain numbers.
func generateSchema(root reflect.Type) *jsonschema.Schema {
	reflector := jsonschema.Reflector{DoNotReference: true, Anonymous: true}
	reflector.Mapper = func(t reflect.Type) *jsonschema.Schema {
		if pattern, ok := unitPatterns[t]; ok {
			return &jsonschema.Schema{Type: "number", Pattern: pattern}
		}
		switch v := reflect.New(t).Interface().(type) {
		case interface{ JSONSchema() *jsonschema.Schema }:
			return v.JSONSchema()
		case interface{ Pattern() string }: // a number with a unit
			return &jsonschema.Schema{Type: "number", Pattern: v.Pattern()}
		case *partition.Name:
			return &jsonschema.Schema{Type: "string"}
		case Choice:
			return choiceSchema(v)
		case Enum:
			return EnumSchema(v.Names())
		}
		if t != root && t.Kind() == reflect.Struct {
			return generateSchema(t)
		}
		return nil
	}
	s := reflector.ReflectFromType(root)
	s.Version = ""
	if s.Properties == nil {
		return s
	}
	for _, f := range fieldsOf(root) {
		property := s.Properties.Value(f.name)
		property.Description = f.Tag.Get("help")
		if unit, ok := numberUnits[f.Tag.Get("unit")]; ok {
			property.Pattern = unit.pattern
		}
		if names := f.enum(); names != nil {
			property.Enum = EnumSchema(names).Enum
		}
		if f.Tag.Get("positive") == "true" {
			property.ExclusiveMinimum = "0"
		}
	}
	if short, ok := reflect.New(root).Interface().(Shorthand); ok {
		return &jsonschema.Schema{AnyOf: []*jsonschema.Schema{s, new(*s.Properties.Value(short.ShorthandField()))}}
	}
	return s
}

// EnumSchema returns the schema of a string that must be one of names.
func EnumSchema(names []string) *jsonschema.Schema {
	s := &jsonschema.Schema{Type: "string"}
	for _, name := range names {
		s.Enum = append(s.Enum, name)
	}
	return s
}

func choiceSchema(c Choice) *jsonschema.Schema {
	s := new(jsonschema.Schema)
	var bare []string // options that can be written without parameters
	for _, name := range c.Names() {
		parameters := generateSchema(reflect.TypeOf(c.Choose(name)).Elem())
		if parameters.Properties != nil && len(parameters.Required) == 0 {
			bare = append(bare, name)
		}
		option := &jsonschema.Schema{
			Type: "object", Required: []string{name},
			Properties: jsonschema.NewProperties(), AdditionalProperties: jsonschema.FalseSchema,
		}
		option.Properties.Set(name, parameters)
		if selected, ok := c.(interface{ description() string }); ok {
			option.Description = selected.description()
		}
		s.AnyOf = append(s.AnyOf, option)
	}
	if bare != nil {
		s.AnyOf = append(s.AnyOf, EnumSchema(bare))
	}
	return s
}

// allowUnits makes every number with a unit in s also accept a string such as "10s".
func allowUnits(s *jsonschema.Schema) {
	if s == nil {
		return
	}
	allowUnits(s.Items)
	for _, child := range slices.AppendSeq(s.AnyOf, maps.Values(s.PatternProperties)) {
		allowUnits(child)
	}
	for p := s.Properties.Oldest(); p != nil; p = p.Next() {
		allowUnits(p.Value)
	}
	if s.Type != "number" && s.Type != "integer" || s.Pattern == "" {
		return
	}
	plain, withUnit := *s, &jsonschema.Schema{Type: "string", Pattern: s.Pattern}
	plain.Description, plain.Pattern = "", ""
	if s.ExclusiveMinimum == "0" {
		withUnit.Not = &jsonschema.Schema{Pattern: `^[^1-9]*$`}
	}
	if s.Type == "number" && !regexp.MustCompile(s.Pattern).MatchString("1") { // Only 0 may omit the unit.
		plain.Const = 0
	}
	*s = jsonschema.Schema{Description: s.Description, AnyOf: []*jsonschema.Schema{&plain, withUnit}}
}
