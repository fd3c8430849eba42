package config

import (
	"fmt"
	"reflect"
)

// Patch applies edits to the struct that v points to, as if they had been made to a file that decodes to it. What they do
// not name keeps its value. The name appears in errors, which are those of [Load].
func Patch(v any, name string, edits ...Edit) (*Document, error) {
	d := Empty(name)
	return d, d.Decode(v, edits...)
}

// Empty returns a document that changes nothing, for the errors of a value that has no file.
func Empty(name string) *Document {
	return &Document{Name: name, Root: &Node{Kind: Map, partial: true}}
}

// clearUnlessPartial prepares v for a child of a partial node. A child that an edit has given as a whole replaces all of v.
func clearUnlessPartial(child *Node, v reflect.Value) {
	if !child.partial {
		v.SetZero()
	}
}

// patchItems changes the items of a list that a partial node has. The list is copied first, because it may be shared.
func (d *Document) patchItems(n *Node, path string, v reflect.Value) error {
	v.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
	var errs Errors
	for i, item := range n.Items {
		switch {
		case item.Kind == kept:
			continue
		case i > v.Len():
			return d.errorAtNode(item, "", fmt.Sprintf("cannot set %s: the list has length %d, and indexes start at 0", Item(path, i), v.Len()), "")
		case i == v.Len():
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
		}
		clearUnlessPartial(item, v.Index(i))
		errs.Add(d.decode(item, Item(path, i), v.Index(i)))
	}
	return errs.Err()
}

// A changeable is a [Choice] that embeds [Selected].
type changeable interface {
	// own gives the choice a copy of its parameters, and returns its name with that copy. The name is "" if nothing is chosen.
	own() (name string, parameters any)
}

func (s *Selected[T]) own() (string, any) {
	if s.Name == "" {
		return "", nil
	}
	s.Value = NewOption(s.Name, s.Value, s.help).New()
	return s.Name, s.Value
}
