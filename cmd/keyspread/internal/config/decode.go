package config

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
)

// An Enum is a string type with a fixed set of values.
type Enum interface{ Names() []string }

// Entries is a mapping with arbitrary keys and scalar values.
type Entries interface {
	// SetEntry stores one entry. The decoder adds the position to any error.
	SetEntry(name, value string) error
}

// A Checker is a struct with constraints that its tags cannot express. Check runs if all fields are valid. It
// returns nil or a [*finding.FieldError], whose field is "" for the whole struct.
type Checker interface{ Check() error }

// A Shorthand is a struct that can also be written as the value of one field, as in tenants: 400.
type Shorthand interface{ ShorthandField() string }

// Join appends a field name to a path. Either may be empty.
func Join(path, field string) string {
	if path == "" || field == "" {
		return path + field
	}
	return path + "." + field
}

// Item appends a list index to a path.
func Item(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

// decode stores n in v, which must be addressable.
func (d *Document) decode(n *Node, path string, v reflect.Value) error {
	if v.Kind() == reflect.Pointer {
		// Decode into a copy, because defaults may be shared.
		copied := reflect.New(v.Type().Elem())
		if !v.IsNil() {
			copied.Elem().Set(v.Elem())
		}
		v.Set(copied)
		return d.decode(n, path, v.Elem())
	}
	if n.Kind == Null {
		return d.errorAtNode(n, path, "has no value", "add a value or remove the field")
	}
	if err := d.checkUTF8(n, path); err != nil {
		return err
	}
	switch to := v.Addr().Interface().(type) {
	case *time.Duration:
		return d.decode(n, path, reflect.ValueOf((*units.Duration)(to)).Elem())
	case Choice:
		return d.choice(n, path, to)
	case Entries:
		return d.entries(n, path, to)
	case encoding.TextUnmarshaler:
		if n.Kind != String && n.Kind != Number {
			return d.errorAtNode(n, path, n.describe()+" is not a single value", "")
		}
		if err := to.UnmarshalText([]byte(n.Text)); err != nil {
			return d.valueError(n, path, err)
		}
		return nil
	}
	switch v.Kind() {
	case reflect.Struct:
		return d.object(n, path, v)
	case reflect.Slice:
		if n.Kind != List {
			return d.errorAtNode(n, path, n.describe()+" is not a list", "use brackets, as in [a, b]")
		}
		if n.partial {
			return d.patchItems(n, path, v)
		}
		v.Set(reflect.MakeSlice(v.Type(), len(n.Items), len(n.Items)))
		var errs Errors
		for i, item := range n.Items {
			errs.Add(d.decode(item, Item(path, i), v.Index(i)))
			if errs.isFull() {
				break
			}
		}
		return errs.Err()
	}
	return d.scalar(n, path, v)
}

// checkUTF8 refuses a value that was saved in a code page, because a key would then hash differently.
func (d *Document) checkUTF8(n *Node, path string) error {
	if d.notUTF8 && strings.ContainsRune(n.Text, utf8.RuneError) {
		return d.errorAtNode(n, path, n.describe()+" is not UTF-8", saveAsUTF8)
	}
	return nil
}

// valueError adds the position of n to a parse error.
func (d *Document) valueError(n *Node, path string, err error) error {
	if e, ok := errors.AsType[*finding.FieldError](err); ok {
		return d.errorAtNode(n, path, e.Problem, e.Fix)
	}
	if e, ok := errors.AsType[*units.Error](err); ok {
		return d.errorAtNode(n, path, e.Problem, e.Fix)
	}
	return d.errorAtNode(n, path, err.Error(), "")
}

// A structField is a field that can be set from YAML.
type structField struct {
	reflect.StructField
	name     string
	required bool
}

// fieldsOf lists the fields of a struct, including the fields of embedded structs.
func fieldsOf(t reflect.Type) (fields []structField) {
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.Anonymous && f.IsExported() && name != "-" && name != "" {
			fields = append(fields, structField{f, name, options == ""})
		}
	}
	return fields
}

// PathOf converts a path of Go fields in the struct v, such as Hot[0].From, to the path in a file, such as hot[0].from.
// The result ends before the first step that a file cannot have.
func PathOf(v any, goPath string) (path string) {
	t := reflect.TypeOf(v)
	for _, step := range parsePath(goPath) {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if step.name == "" && t.Kind() == reflect.Slice {
			path, t = Item(path, step.index), t.Elem()
			continue
		}
		if t.Kind() != reflect.Struct {
			break
		}
		fields := fieldsOf(t)
		i := slices.IndexFunc(fields, func(f structField) bool { return f.Name == step.name })
		if i < 0 {
			break
		}
		path, t = Join(path, fields[i].name), fields[i].Type
	}
	return path
}

// enum returns the valid values of a plain string that has a tag such as enum:"delay,reject", or nil without that tag.
func (f structField) enum() []string {
	if names, ok := f.Tag.Lookup("enum"); ok {
		return strings.Split(names, ",")
	}
	return nil
}

// exampleFix suggests the example from the field's jsonschema tag, if it has one.
func (f structField) exampleFix() string {
	example, found := f.keywords()["example"]
	if !found {
		return ""
	}
	if f.Type.Kind() == reflect.Slice {
		example = "[" + example + "]"
	}
	return "use a value such as " + example
}

// fieldsFix suggests adding the first field of t. It returns "" unless t is a struct or a pointer to one.
func fieldsFix(t reflect.Type) string {
	if names := fieldNames(t); len(names) > 0 {
		return "add fields such as " + names[0]
	}
	return ""
}

func (d *Document) object(n *Node, path string, v reflect.Value) error {
	fields, names := fieldsOf(v.Type()), fieldNames(v.Type())
	if short, ok := v.Addr().Interface().(Shorthand); ok && (n.Kind == Number || n.Kind == String) {
		f := fields[slices.Index(names, short.ShorthandField())]
		return d.checkedField(n, path, f, v.FieldByIndex(f.Index))
	}
	if n.Kind != Map {
		return d.errorAtNode(n, path, n.describe()+" is not a mapping", fieldsFix(v.Type()))
	}
	var errs Errors
	unknown := false
	for _, entry := range n.Fields {
		if errs.isFull() {
			return errs.Err()
		}
		i := slices.Index(names, entry.Name)
		if i < 0 && d.IgnoreUnknown {
			continue
		}
		if i < 0 {
			unknown = true
			errs.Add(d.errorAtNode(entry.keyNode(), path, "unknown field "+Quote(entry.Name), Suggest(entry.Name, names)))
			continue
		}
		field := v.FieldByIndex(fields[i].Index)
		if n.partial {
			clearUnlessPartial(entry.Value, field)
		}
		errs.Add(d.checkedField(entry.Value, Join(path, entry.Name), fields[i], field))
	}
	for _, f := range fields {
		present := n.field(f.name) != nil || n.partial && !v.FieldByIndex(f.Index).IsZero()
		// An unknown field is probably a misspelling of the missing one, so do not report both.
		if f.required && !present && !unknown {
			errs.Add(d.ErrorAt(Join(path, f.name), "is missing", cmp.Or(f.exampleFix(), fieldsFix(f.Type))))
		}
	}
	if len(errs) > 0 {
		return errs.Err()
	}
	if s, ok := v.Addr().Interface().(Checker); ok {
		if invalid, ok := errors.AsType[*finding.FieldError](s.Check()); ok {
			if d.translator != nil {
				invalid = d.translator.Translate(s, invalid)
			}
			return d.ErrorAt(Join(path, invalid.Field), invalid.Problem, invalid.Fix)
		}
	}
	return nil
}

func (d *Document) checkedField(n *Node, path string, f structField, v reflect.Value) error {
	n.Text = respelled(n.Text, f.enum())
	if err := d.field(n, path, f, v); err != nil {
		return err
	}
	if names := f.enum(); names != nil && !slices.Contains(names, n.Text) {
		return d.errorAtNode(n, path, "unknown value "+Quote(n.Text), Suggest(n.Text, names))
	}
	return d.validate(n, path, f, v)
}

// numberUnits holds the other spellings of a number with a unit tag: 500/s for unit:"rate", and 5M for unit:"count".
var numberUnits = map[string]struct {
	parse   func(string) (float64, error)
	pattern string
}{
	"rate":  {units.ParseRecordRate, units.RecordRatePattern},
	"count": {units.ParseQuantity, units.QuantityPattern},
}

// field is like decode, and also reads the numberUnits.
func (d *Document) field(n *Node, path string, f structField, v reflect.Value) error {
	unit, hasUnit := numberUnits[f.Tag.Get("unit")]
	if !hasUnit || n.Kind != String {
		return d.decode(n, path, v)
	}
	x, err := unit.parse(n.Text)
	if err != nil {
		return d.valueError(n, path, err)
	}
	plain := *n
	plain.Kind = Number
	plain.Text = strconv.FormatFloat(x, 'f', -1, 64)
	return d.decode(&plain, path, v)
}

func (d *Document) entries(n *Node, path string, to Entries) error {
	if n.Kind != Map {
		return d.errorAtNode(n, path, n.describe()+" is not a mapping", "use braces, as in {a: b}")
	}
	if len(n.Fields) == 0 {
		return d.errorAtNode(n, path, "must not be empty", "add an entry")
	}
	return d.setEntries(n, path, "", to)
}

// setEntries joins the names of nested mappings with dots, because an override such as a.b=1 creates them.
func (d *Document) setEntries(n *Node, path, prefix string, to Entries) error {
	for _, f := range n.Fields {
		switch name := Join(prefix, f.Name); {
		case f.Value.Kind == Map && len(f.Value.Fields) > 0:
			if err := d.setEntries(f.Value, path, name, to); err != nil {
				return err
			}
		case f.Value.Kind != String && f.Value.Kind != Number && f.Value.Kind != Bool:
			return d.errorAtNode(f.Value, Join(path, name), f.Value.describe()+" is not a single value", "")
		default:
			entry := f.keyNode()
			entry.Kind, entry.Text = String, name
			if err := cmp.Or(d.checkUTF8(entry, path), d.checkUTF8(f.Value, Join(path, name))); err != nil {
				return err
			}
			if err := to.SetEntry(name, f.Value.Text); err != nil {
				return d.valueError(f.Value, path, err)
			}
		}
	}
	return nil
}

func (d *Document) scalar(n *Node, path string, v reflect.Value) error {
	switch v.Kind() {
	case reflect.String:
		if n.Kind != String && n.Kind != Number { // Accept numbers, because a topic may be named 2024.
			return d.errorAtNode(n, path, n.describe()+" is not a string", "put it in quotes")
		}
		if e, ok := v.Addr().Interface().(Enum); ok {
			if n.Text = respelled(n.Text, e.Names()); !slices.Contains(e.Names(), n.Text) {
				return d.errorAtNode(n, path, "unknown value "+Quote(n.Text), Suggest(n.Text, e.Names()))
			}
		}
		v.SetString(n.Text)
		return nil
	case reflect.Bool:
		if n.Kind != Bool {
			return d.errorAtNode(n, path, n.describe()+" is not a boolean", "use true or false without quotes")
		}
		v.SetBool(strings.EqualFold(n.Text, "true"))
		return nil
	}
	const fix = "use a number without quotes"
	x, plain := parseNumber(n.Text)
	hasComma := n.Kind == String && commaInNumber.MatchString(n.Text)
	switch {
	case hasComma && (!plain || v.Kind() == reflect.Float64): // In a whole number, 1,500 has only one meaning.
		return d.valueError(n, path, commaError(n.Text))
	case spaceInNumber.MatchString(n.Text):
		return d.errorAtNode(n, path, n.describe()+" is not one number", "remove the spaces")
	case n.Kind != Number && !hasComma:
		return d.errorAtNode(n, path, n.describe()+" is not a number", fix)
	}
	if !plain {
		return d.errorAtNode(n, path, n.describe()+" is not a finite decimal number", fix)
	}
	if v.Kind() == reflect.Float64 {
		v.SetFloat(x)
		return nil
	}
	if x != math.Trunc(x) {
		return d.errorAtNode(n, path, n.describe()+" is not a whole number", fmt.Sprintf("use %.0f", x))
	}
	digits := strings.NewReplacer("_", "", ",", "").Replace(n.Text)
	if strings.ContainsAny(digits, ".eE") {
		digits = strconv.FormatFloat(x, 'f', 0, 64)
	}
	switch v.Kind() {
	case reflect.Uint64:
		u, err := strconv.ParseUint(digits, 10, 64)
		if err != nil {
			return d.errorAtNode(n, path, n.describe()+" is out of range", "use a whole number from 0 to 18446744073709551615")
		}
		v.SetUint(u)
	case reflect.Int, reflect.Int64:
		i, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return d.errorAtNode(n, path, n.describe()+" is out of range", "use a smaller number")
		}
		v.SetInt(i)
	default:
		panic("config: cannot decode into " + v.Type().String())
	}
	return nil
}

var (
	commaInNumber = regexp.MustCompile(`^-?[0-9]+(,[0-9]+)+$`)
	spaceInNumber = regexp.MustCompile(`^-?[0-9]+( [0-9]+)+$`)
)

// commaError is for a number such as 1,500, which is 1.5 in much of Europe.
func commaError(text string) error {
	return &units.Error{
		Problem: "the comma in " + Quote(text) + " can separate decimals, thousands or values",
		Fix:     "write one number, with a point for any decimals and without commas",
	}
}

// parseNumber rejects leading zeros, because YAML 1.1 reads 012 as octal and YAML 1.2 as decimal.
func parseNumber(text string) (float64, bool) {
	digits := strings.TrimPrefix(text, "-")
	x, err := units.ParseNumber(text)
	return x, err == nil && !(len(digits) > 1 && digits[0] == '0' && digits[1] >= '0' && digits[1] <= '9')
}

// Fields returns the YAML field names of a struct or struct pointer, and nil for other types.
func Fields(v any) []string { return fieldNames(reflect.TypeOf(v)) }

func fieldNames(t reflect.Type) (names []string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() == reflect.Struct {
		for _, f := range fieldsOf(t) {
			names = append(names, f.name)
		}
	}
	return names
}
