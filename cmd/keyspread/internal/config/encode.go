package config

import (
	"encoding"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// NewDocument returns the document that decodes to v, so that edits apply to a value as they do to a file. The document
// has no positions, and its errors give only the name and the field.
func NewDocument(name string, v any) *Document { return &Document{Name: name, Root: NewNode(v)} }

// NewNode returns the tree that decodes to v. It panics for a type that [Document.Decode] does not support.
func NewNode(v any) *Node {
	switch v := v.(type) {
	case time.Duration:
		return NewNode(units.Duration(v))
	case partition.Name:
		return &Node{Kind: String, Text: v.Reveal()}
	case interface{ node() *Node }:
		return v.node()
	case encoding.TextMarshaler:
		text, err := v.MarshalText()
		if err != nil {
			panic(err)
		}
		return &Node{Kind: String, Text: string(text)}
	}
	switch v := reflect.ValueOf(v); v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return &Node{Kind: Null}
		}
		return NewNode(v.Elem().Interface())
	case reflect.Struct:
		n := &Node{Kind: Map}
		for _, f := range fieldsOf(v.Type()) {
			if value := v.FieldByIndex(f.Index); f.required || !isEmpty(value) {
				n.Fields = append(n.Fields, Field{Name: f.name, Value: NewNode(value.Interface())})
			}
		}
		return n
	case reflect.Map:
		n := &Node{Kind: Map}
		for key, value := range v.Seq2() {
			n.Fields = append(n.Fields, Field{Name: NewNode(key.Interface()).Text, Value: NewNode(value.Interface())})
		}
		slices.SortFunc(n.Fields, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
		return n
	case reflect.Slice:
		n := &Node{Kind: List}
		for _, item := range v.Seq2() {
			n.Items = append(n.Items, NewNode(item.Interface()))
		}
		return n
	case reflect.String:
		return &Node{Kind: String, Text: v.String()}
	case reflect.Bool:
		return &Node{Kind: Bool, Text: strconv.FormatBool(v.Bool())}
	case reflect.Float64:
		return &Node{Kind: Number, Text: strconv.FormatFloat(v.Float(), 'f', -1, 64)}
	case reflect.Uint64:
		return &Node{Kind: Number, Text: strconv.FormatUint(v.Uint(), 10)}
	case reflect.Int, reflect.Int64:
		return &Node{Kind: Number, Text: strconv.FormatInt(v.Int(), 10)}
	default:
		panic("config: cannot encode " + v.Type().String())
	}
}

// isEmpty reports whether an optional field is left out, as it is by [Marshal].
func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return v.IsNil()
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
	}
	if z, ok := v.Interface().(interface{ IsZero() bool }); ok {
		return z.IsZero()
	}
	return v.IsZero()
}

// node returns the name of the choice, or the name with its parameters.
func (s Selected[T]) node() *Node {
	parameters := NewNode(s.Value)
	if parameters.Kind == Map && parameters.Fields == nil {
		return &Node{Kind: String, Text: s.Name}
	}
	return &Node{Kind: Map, Fields: []Field{{Name: s.Name, Value: parameters}}}
}
