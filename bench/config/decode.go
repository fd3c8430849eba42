package config

import (
	"encoding"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// A Choice is one of several named things: written as its name alone, or as a
// mapping of its name to its parameters.
//
//	arrivals: poisson
//	arrivals: {bursts: {onShare: 0.2, period: 10s}}
type Choice interface {
	// Names returns what there is to choose from.
	Names() []string
	// Choose chooses one of the names and returns what its parameters are decoded
	// into: a pointer, which holds the defaults.
	Choose(name string) (parameters any)
}

// An Enum is a text that is one of several.
type Enum interface{ Names() []string }

// Entries are a mapping whose names are values, too.
type Entries interface {
	// SetEntry takes an entry. Neither text is quoted. A [*Problem] about the name
	// or the value is told with its place.
	SetEntry(name, value string) error
}

// OrNumber marks an [encoding.TextUnmarshaler] of kind float64 that may be written
// as a plain number, too.
type OrNumber interface{ OrNumber() }

// A Checker is a struct that says what is wrong with its fields together, after
// each of them is right: a field, empty for the whole, and a problem, or nil.
type Checker interface {
	Check() (field string, problem *Problem)
}

// Decode fills v, a pointer to a struct, which may hold defaults. The error is an
// [*Error], or [Errors] if there are several mistakes that have nothing to do with
// each other.
func (d *Document) Decode(v any) error {
	return d.decode(d.Root, "", reflect.ValueOf(v).Elem())
}

// Join returns the path of a field of what has a path.
func Join(path, field string) string {
	if path == "" {
		return field
	}
	return path + "." + field
}

// Item returns the path of an item of a list.
func Item(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

// decode fills a value by its type. The value can be addressed.
func (d *Document) decode(n *Node, path string, v reflect.Value) error {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		return d.decode(n, path, v.Elem())
	}
	if n.Kind == Null {
		return d.ErrorAtNode(n, path, "has no value", "write one, or leave the field out")
	}
	switch to := v.Addr().Interface().(type) {
	case Choice:
		return d.choice(n, path, to)
	case Entries:
		return d.entries(n, path, to)
	case encoding.TextUnmarshaler:
		if _, too := to.(OrNumber); too && n.Kind == Number {
			return d.scalar(n, path, v)
		}
		if n.Kind != Text && n.Kind != Number {
			return d.ErrorAtNode(n, path, n.Shown()+" is not a value with a unit", "")
		}
		if err := to.UnmarshalText([]byte(n.Text)); err != nil {
			return d.problem(n, path, err)
		}
		if n.Kind == Number && v.Kind() == reflect.String {
			return d.ErrorAtNode(n, path, n.Shown()+" is a number", "put it in quotes")
		}
		return nil
	}
	switch v.Kind() {
	case reflect.Struct:
		return d.object(n, path, v)
	case reflect.Slice:
		if n.Kind != List {
			return d.ErrorAtNode(n, path, n.Shown()+" is not a list", "write it in brackets, as in [a, b]")
		}
		v.Set(reflect.MakeSlice(v.Type(), len(n.Items), len(n.Items)))
		var wrong Errors
		for i, item := range n.Items {
			wrong.Add(d.decode(item, Item(path, i), v.Index(i)))
		}
		return wrong.Err()
	}
	return d.scalar(n, path, v)
}

// problem gives the error of a type its place.
func (d *Document) problem(n *Node, path string, err error) error {
	if p := (*Problem)(nil); errors.As(err, &p) {
		return d.ErrorAtNode(n, path, p.Text, p.Fix)
	}
	if e, ok := errors.AsType[*units.Error](err); ok {
		return d.ErrorAtNode(n, path, e.Problem, e.Fix)
	}
	return d.ErrorAtNode(n, path, err.Error(), "")
}

// fieldsOf returns the names of the fields of a struct with their indices, those of
// embedded structs included.
func fieldsOf(t reflect.Type) (names []string, index map[string][]int, required []string) {
	index = map[string][]int{}
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous || !f.IsExported() || name == "-" || name == "" {
			continue
		}
		names = append(names, name)
		index[name] = f.Index
		if options == "" {
			required = append(required, name)
		}
	}
	return names, index, required
}

func (d *Document) object(n *Node, path string, v reflect.Value) error {
	names, index, required := fieldsOf(v.Type())
	var wrong Errors
	unknown := false
	if n.Kind != Map {
		fix := "it takes none"
		if len(names) > 0 {
			fix = "write fields below it, such as " + names[0]
		}
		return d.ErrorAtNode(n, path, n.Shown()+" is not a mapping of fields", fix)
	}
	for _, f := range n.Fields {
		at, known := index[f.Name]
		if !known {
			unknown = true
			wrong.Add(d.ErrorAtNode(f.Key(), path, "unknown field "+Quote(f.Name), Suggest(f.Name, names)))
			continue
		}
		err := d.decode(f.Value, Join(path, f.Name), v.FieldByIndex(at))
		if err == nil {
			err = d.limit(f.Value, Join(path, f.Name), LimitsOf(v.Type().FieldByIndex(at)), v.FieldByIndex(at))
		}
		wrong.Add(err)
	}
	for _, name := range required {
		if n.field(name) == nil && !unknown { // else it may be the one with another name
			wrong.Add(d.ErrorAt(Join(path, name), "is missing", missingFix(name, v.Type().FieldByIndex(index[name]))))
		}
	}
	if c, ok := v.Addr().Interface().(Checker); ok && len(wrong) == 0 {
		if field, problem := c.Check(); problem != nil {
			if field != "" {
				path = Join(path, field)
			}
			return d.ErrorAt(path, problem.Text, problem.Fix)
		}
	}
	return wrong.Err()
}

// missingFix says how to write a field that is required.
func missingFix(name string, f reflect.StructField) string {
	if example := LimitsOf(f).example(); example != "" {
		return "write for example " + name + ": " + example
	}
	t := f.Type
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return ""
	}
	names, _, required := fieldsOf(t)
	if names = append(required, names...); len(names) == 0 {
		return ""
	}
	return "write it with fields below it, such as " + names[0]
}

func (d *Document) choice(n *Node, path string, c Choice) error {
	names := c.Names()
	at, name := n, n.Text
	var parameters *Node
	switch {
	case n.Kind == Text:
	case n.Kind == Map && len(n.Fields) == 1:
		f := n.Fields[0]
		at, name, parameters = f.Key(), f.Name, f.Value
	case n.Kind == Map:
		return d.ErrorAtNode(n, path, fmt.Sprintf("%d names where one is chosen", len(n.Fields)), "write one, with its parameters below it")
	default:
		return d.ErrorAtNode(n, path, n.Shown()+" is none of "+strings.Join(names, ", "), "")
	}
	if !slices.Contains(names, name) {
		return d.ErrorAtNode(at, path, "unknown "+Quote(name), Suggest(name, names))
	}
	to := reflect.ValueOf(c.Choose(name))
	if parameters == nil {
		parameters = &Node{Kind: Map, Line: n.Line, Column: n.Column, Origin: n.Origin}
		if takesValue(to) {
			return d.ErrorAtNode(n, path, name+" has no value", "write it behind the name, as in {"+name+": …}")
		}
	}
	return d.decode(parameters, Join(path, name), to.Elem())
}

// takesValue reports whether what v points to is not a struct of fields.
func takesValue(v reflect.Value) bool {
	switch v.Interface().(type) {
	case encoding.TextUnmarshaler, Entries, Choice:
		return true
	}
	return v.Elem().Kind() != reflect.Struct
}

func (d *Document) entries(n *Node, path string, to Entries) error {
	if n.Kind != Map {
		return d.ErrorAtNode(n, path, n.Shown()+" is not a mapping", "write it in braces")
	}
	if len(n.Fields) == 0 {
		return d.ErrorAtNode(n, path, "the mapping is empty", "")
	}
	for _, f := range n.Fields {
		if f.Value.Kind != Text && f.Value.Kind != Number {
			return d.ErrorAtNode(f.Value, Join(path, f.Name), f.Value.Shown()+" is not a value with a unit", "")
		}
		if err := to.SetEntry(f.Name, f.Value.Text); err != nil {
			return d.problem(f.Value, path, err)
		}
	}
	return nil
}

// scalar decodes texts, numbers and truths.
func (d *Document) scalar(n *Node, path string, v reflect.Value) error {
	switch v.Kind() {
	case reflect.String:
		if n.Kind != Text {
			return d.ErrorAtNode(n, path, n.Shown()+" is not a text", "put it in quotes")
		}
		if e, ok := v.Addr().Interface().(Enum); ok {
			if names := e.Names(); !slices.Contains(names, n.Text) {
				return d.ErrorAtNode(n, path, "unknown "+Quote(n.Text), Suggest(n.Text, names))
			}
		}
		v.SetString(n.Text)
		return nil
	case reflect.Bool:
		if n.Kind != Bool || n.Text != "true" && n.Text != "false" {
			return d.ErrorAtNode(n, path, n.Shown()+" is neither true nor false", "write true or false, without quotes")
		}
		v.SetBool(n.Text == "true")
		return nil
	}
	const fix = "write a number, without quotes"
	if n.Kind != Number {
		return d.ErrorAtNode(n, path, n.Shown()+" is not a number", fix)
	}
	x, plain := parseNumber(n.Text)
	if !plain {
		return d.ErrorAtNode(n, path, n.Shown()+" is not a finite number in plain digits", fix)
	}
	if v.Kind() == reflect.Float64 {
		v.SetFloat(x)
		return nil
	}
	if x != math.Trunc(x) {
		return d.ErrorAtNode(n, path, n.Shown()+" is not a whole number", fmt.Sprintf("write %.0f", x))
	}
	digits := strings.ReplaceAll(n.Text, "_", "")
	if strings.ContainsAny(digits, ".eE") {
		digits = strconv.FormatFloat(x, 'f', 0, 64)
	}
	switch v.Kind() {
	case reflect.Uint64:
		u, err := strconv.ParseUint(digits, 10, 64)
		if err != nil {
			return d.ErrorAtNode(n, path, n.Shown()+" is out of range", "write a whole number from 0 to 18446744073709551615")
		}
		v.SetUint(u)
	case reflect.Int, reflect.Int64:
		i, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return d.ErrorAtNode(n, path, n.Shown()+" is out of range", "write a smaller number")
		}
		v.SetInt(i)
	default:
		panic("config: cannot decode into " + v.Type().String())
	}
	return nil
}

// parseNumber reads decimal digits, with underscores between them, a fraction and an
// exponent: 012 and 0x1f mean different things to different readers.
func parseNumber(text string) (float64, bool) {
	digits := strings.TrimPrefix(text, "-")
	if len(digits) > 1 && digits[0] == '0' && digits[1] >= '0' && digits[1] <= '9' {
		return 0, false
	}
	for _, c := range []byte(digits) {
		if (c < '0' || c > '9') && !strings.ContainsRune(".eE+-_", rune(c)) {
			return 0, false
		}
	}
	x, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	return x, err == nil && !math.IsInf(x, 0)
}

// Fields returns the names of the fields of the struct that v is or points to.
func Fields(v any) []string {
	t := reflect.TypeOf(v)
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	names, _, _ := fieldsOf(t)
	return names
}
