package config

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
)

// An Option is one alternative of a [Choice].
type Option[T any] struct {
	Name string
	Help string   // one sentence
	New  func() T // returns a pointer to the default parameters
}

// NewOption returns an Option whose parameters start as a shallow copy of *defaults.
func NewOption[T any](name string, defaults T, help string) Option[T] {
	return Option[T]{name, help, func() T {
		v := reflect.New(reflect.TypeOf(defaults).Elem())
		v.Elem().Set(reflect.ValueOf(defaults).Elem())
		return v.Interface().(T)
	}}
}

// Options lists the alternatives of a [Choice].
type Options[T any] []Option[T]

// Names returns the name of each option.
func (options Options[T]) Names() (names []string) {
	for _, o := range options {
		names = append(names, o.Name)
	}
	return names
}

// Selected holds the chosen option and its parameters. Embed it to implement [Choice].
type Selected[T any] struct {
	Name  string
	Value T
	help  string
}

// Select chooses the named option, which must exist, and returns its default parameters.
func (s *Selected[T]) Select(options Options[T], name string) any {
	o := options[slices.Index(options.Names(), name)]
	*s = Selected[T]{name, o.New(), o.Help}
	return s.Value
}

func (s *Selected[T]) description() string { return s.help }

// MarshalJSON encodes the choice in the form that [Load] reads.
func (s Selected[T]) MarshalJSON() ([]byte, error) {
	parameters, err := json.Marshal(s.Value)
	if err != nil {
		return nil, err
	}
	if string(parameters) == "{}" {
		return json.Marshal(s.Name)
	}
	return json.Marshal(map[string]json.RawMessage{s.Name: parameters})
}

// A Choice is one of several named options. In YAML it is a name, or a name with parameters:
//
//	arrivals: poisson
//	arrivals: {bursts: {onShare: 0.2, period: 10s}}
type Choice interface {
	// Names returns the valid option names.
	Names() []string
	// Choose selects an option. It returns a pointer to the default parameters, which the decoder
	// fills.
	Choose(name string) (parameters any)
}

// A Translator is a [Choice] whose parameters are structs of the library, whose errors name Go fields.
type Translator interface {
	// Translate restates the error of a [Checker] in the terms of the file.
	Translate(checker any, invalid *finding.FieldError) *finding.FieldError
}

func (d *Document) choice(n *Node, path string, c Choice) error {
	names := c.Names()
	at, name := n, n.Text
	var parameters *Node
	switch {
	case n.Kind == String:
	case n.Kind == Map && len(n.Fields) == 1:
		f := n.Fields[0]
		at = f.keyNode()
		name = f.Name
		parameters = f.Value
	case n.Kind == Map:
		return d.errorAtNode(n, path, fmt.Sprintf("expected one option, found %d", len(n.Fields)),
			"indent its parameters below it")
	default:
		return d.errorAtNode(n, path, n.describe()+" is not one of "+strings.Join(names, ", "), "")
	}
	if n.Kind == String {
		name = respelled(name, names)
		n.Text = name
	}
	if !slices.Contains(names, name) {
		return d.errorAtNode(at, path, "unknown value "+Quote(name), Suggest(name, names))
	}
	var chosen any
	if present, ok := c.(changeable); ok && n.partial {
		var old string
		if old, chosen = present.own(); old != "" && old != name && parameters.partial {
			return d.errorAtNode(at, path, "is "+old+", and not "+name, "set "+path+" as a whole")
		} else if old != name || !parameters.partial {
			chosen = nil
		}
	}
	if chosen == nil {
		chosen = c.Choose(name)
	}
	to := reflect.ValueOf(chosen)
	if parameters == nil {
		parameters = &Node{Kind: Map, Line: n.Line, Column: n.Column, Origin: n.Origin}
		if takesValue(to) {
			return d.errorAtNode(n, path, name+" has no value", "use {"+name+": …}")
		}
	}
	within := *d
	within.translator, _ = c.(Translator)
	return within.decode(parameters, Join(path, name), to.Elem())
}

// takesValue reports whether an option's parameter is a single value rather than a struct of
// fields.
func takesValue(v reflect.Value) bool {
	switch v.Interface().(type) {
	case encoding.TextUnmarshaler, Entries, Choice:
		return true
	}
	return v.Elem().Kind() != reflect.Struct
}
