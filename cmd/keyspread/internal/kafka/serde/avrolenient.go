package serde

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// A lenientAvro parses what the Java library parses for a Schema Registry, which checks neither the defaults nor the
// namespaces of a stored schema. The Go library holds a schema to the specification. So it gets a copy with only the
// attributes that are valid, and that matter for reading and writing data.
type lenientAvro struct {
	documents []any             // the copies, in the order of the texts
	shapes    map[string]string // of the named types, by full name
	defaults  []*avroDefault    // those of a type's own fields before those of a field with that type
	byMeaning map[string]*avroDefault
	err       error // for what Java refuses too

	lostDefault, lostAlias bool // the copies lack one that Java might use
}

// An avroDefault is one default value for one type. A generated schema repeats the same in hundreds of fields.
type avroDefault struct {
	value  any
	fields []object
}

type object = map[string]any

var stringOrComment = regexp.MustCompile(`(?s)"(?:\\.|[^"\\])*"|/\*.*?\*/|//[^\n]*`)

// add copies a schema, which can refer to the types of earlier ones.
func (l *lenientAvro) add(text string) error {
	text = stringOrComment.ReplaceAllStringFunc(strings.TrimPrefix(text, "\ufeff"), func(match string) string {
		if match[0] == '"' {
			return match
		}
		return " "
	})
	var whole json.RawMessage // Unlike a decoder, this refuses text after the schema.
	if err := json.Unmarshal([]byte(text), &whole); err != nil {
		return fmt.Errorf("invalid schema: %w", err)
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var document any
	if err := decoder.Decode(&document); err != nil {
		return err
	}
	document, _ = l.copyType(document, "")
	l.documents = append(l.documents, document)
	return l.err
}

// copyType also returns the shape of the type, in which a named type is only its full name. It leaves what makes no
// sense as it is, for the library to report.
func (l *lenientAvro) copyType(node any, namespace string) (_ any, shape string) {
	switch node := node.(type) {
	case string:
		if full := namespace + "." + node; l.shapes[full] != "" {
			return node, full
		}
		return node, node
	case []any:
		branches := make([]any, len(node))
		shapes := make([]string, len(node))
		for i, branch := range node {
			branches[i], shapes[i] = l.copyType(branch, namespace)
		}
		return branches, fmt.Sprintf("%q", shapes)
	case object:
		switch kind, _ := node["type"].(string); kind {
		case "record", "error", "enum", "fixed":
			return l.copyNamed(node, namespace)
		case "array", "map":
			attribute := map[string]string{"array": "items", "map": "values"}[kind]
			element, shape := l.copyType(node[attribute], namespace)
			return object{"type": kind, attribute: element}, kind + "<" + shape + ">"
		case "null", "boolean", "int", "long", "float", "double", "bytes", "string":
			if out := withLogicalType(object{"type": kind}, node); len(out) > 1 {
				return out, fmt.Sprint(out)
			}
			return kind, kind
		case "":
		default: // Java ignores the other attributes of a reference.
			return l.copyType(kind, namespace)
		}
	}
	return node, ""
}

// copyNamed copies a record, an enum or a fixed. Java takes a second, equal definition for a reference to the first.
func (l *lenientAvro) copyNamed(node object, namespace string) (_ any, fullName string) {
	name, _ := node["name"].(string)
	if dot := strings.LastIndex(name, "."); dot >= 0 {
		namespace, name = name[:dot], name[dot+1:]
	} else if own, ok := node["namespace"].(string); ok {
		namespace = own
	}
	fullName = strings.TrimPrefix(namespace+"."+name, ".")
	if name == "" {
		return node, ""
	}
	out := object{"type": node["type"], "name": name, "namespace": namespace}
	if aliases, ok := node["aliases"].([]any); ok {
		out["aliases"] = aliases
	}
	earlier := l.shapes[fullName]
	l.shapes[fullName] = cmp.Or(earlier, "incomplete") // A record can refer to itself.
	var shape string
	switch node["type"] {
	case "enum":
		out["symbols"] = node["symbols"]
		if symbol, ok := node["default"].(string); ok {
			out["default"] = symbol
		}
		shape = fmt.Sprintf("enum%q", node["symbols"])
	case "fixed":
		out["size"] = node["size"]
		out = withLogicalType(out, node)
		shape = fmt.Sprint(out)
	default:
		out["fields"], shape = l.copyFields(node["fields"], namespace)
	}
	if earlier == "" {
		l.shapes[fullName] = shape
		return out, fullName
	}
	if shape != earlier {
		l.err = fmt.Errorf("the type %q has two different definitions", fullName)
	}
	return fullName, fullName
}

// copyFields leaves out the defaults, which parse tries later.
func (l *lenientAvro) copyFields(node any, namespace string) (_ any, shape string) {
	list, ok := node.([]any)
	taken := map[string]bool{}
	for _, field := range list {
		field, _ := field.(object)
		name, _ := field["name"].(string)
		taken[name] = true
	}
	if !ok || taken[""] {
		l.err = errors.New("a record needs a list of fields, each with a name")
		return nil, ""
	}
	fields := make([]object, len(list))
	shapes := make([]string, len(list))
	for i, field := range list {
		field := field.(object)
		fieldType, shape := l.copyType(field["type"], namespace)
		fields[i] = object{"name": field["name"], "type": fieldType}
		shapes[i] = fmt.Sprint(field["name"], ":", shape)
		if aliases, ok := field["aliases"].([]any); ok {
			fields[i]["aliases"] = l.freeAliases(aliases, field["name"], taken)
		}
		if value, ok := field["default"]; ok {
			meaning := fmt.Sprintf("%s=%#v", shape, value)
			if l.byMeaning[meaning] == nil {
				l.byMeaning[meaning] = &avroDefault{value: value}
				l.defaults = append(l.defaults, l.byMeaning[meaning])
			}
			l.byMeaning[meaning].fields = append(l.byMeaning[meaning].fields, fields[i])
		}
	}
	return fields, fmt.Sprintf("record%q", shapes)
}

// freeAliases returns the aliases of a field that are not taken, and takes them.
func (l *lenientAvro) freeAliases(aliases []any, field any, taken map[string]bool) []string {
	free := []string{}
	for _, alias := range aliases {
		switch name, ok := alias.(string); {
		case !ok, name == field, slices.Contains(free, name):
		case taken[name]:
			l.lostAlias = true
		default:
			taken[name] = true
			free = append(free, name)
		}
	}
	return free
}

// These are the limits of the Go library for a decimal.
const maxPrecision, maxScale = 78_912, 16_384

// withLogicalType adds the logical type of node to out, unless that is invalid. Java then uses the underlying type.
func withLogicalType(out, node object) object {
	logical, ok := node["logicalType"].(string)
	if !ok {
		return out
	}
	if logical == "decimal" {
		precision, scale := integer(node["precision"]), integer(cmp.Or[any](node["scale"], json.Number("0")))
		fits := out["type"] == "bytes" || float64(precision) <= math.Log10(2)*float64(8*integer(out["size"])-1)
		if !fits || precision < 1 || scale < 0 || scale > min(precision, maxScale) {
			return out
		}
		// The precision does not change the encoding. Schemas for unbounded SQL numbers state a huge one.
		out["precision"], out["scale"] = min(precision, maxPrecision), scale
	}
	out["logicalType"] = logical
	return out
}

// integer returns -1 for any other value than a whole number.
func integer(value any) int64 {
	number, _ := value.(json.Number)
	n, err := number.Int64()
	if err != nil {
		return -1
	}
	return n
}

// parse returns the last schema, with all defaults that fit their types.
func (l *lenientAvro) parse() (*avro.Schema, error) {
	if _, err := l.parseCopies(); err != nil {
		return nil, err
	}
	l.restore(l.defaults)
	return l.parseCopies()
}

// restore puts back the defaults that the library accepts, and finds the others by bisection.
func (l *lenientAvro) restore(defaults []*avroDefault) {
	for _, d := range defaults {
		for _, field := range d.fields {
			field["default"] = d.value
		}
	}
	if _, err := l.parseCopies(); err == nil {
		return
	}
	for _, d := range defaults {
		for _, field := range d.fields {
			delete(field, "default")
		}
	}
	if len(defaults) <= 1 {
		l.lostDefault = true
		return
	}
	l.restore(defaults[:len(defaults)/2])
	l.restore(defaults[len(defaults)/2:])
}

func (l *lenientAvro) parseCopies() (last *avro.Schema, _ error) {
	anyName := avro.WithLaxNames(func(string) error { return nil })
	var cache avro.SchemaCache
	for _, document := range l.documents {
		text, err := json.Marshal(document)
		if err != nil {
			return nil, err
		}
		if last, err = cache.Parse(string(text), anyName); err != nil {
			return nil, err
		}
	}
	return last, nil
}
