package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
)

// A step selects a field by name, or a list item by index if name is empty.
type step struct {
	name  string
	index int
}

// stepRE matches one step of a path, such as ".salts" or "[1]".
var stepRE = regexp.MustCompile(`^(?:\.([^.\[\]]+)|\[([0-9]{1,9})\])`)

// parsePath parses a path such as strategies[1].salted.salts. It returns nil for an invalid path.
func parsePath(path string) (steps []step) {
	for rest := "." + path; rest != ""; {
		m := stepRE.FindStringSubmatch(rest)
		if m == nil {
			return nil
		}
		index, _ := strconv.Atoi(m[2])
		steps = append(steps, step{m[1], index})
		rest = rest[len(m[0]):]
	}
	return steps
}

// Set adds or replaces the value at a path. The value is YAML, such as 80000/s or [12, 24]. The
// origin, usually a flag, replaces the file name in errors about this value.
func (d *Document) Set(path, value, origin string) error {
	fail := func(problem, fix string) error { return &Error{Name: origin, Problem: problem, Fix: fix} }
	list := parsePath(path)
	if list == nil {
		return fail("invalid path "+Quote(path), "use a path such as workload.rate or strategies[1].salted.salts")
	}
	set, err := ParseValue(value, origin)
	if err != nil {
		return err
	}

	at := &d.Root
	walked := ""
	for len(list) > 0 {
		n := *at
		var s step
		s, list = n.nextStep(list)
		switch {
		case s.name == "":
			walked = Item(walked, s.index)
			if n.Kind == Null {
				n.Kind, n.Origin, n.partial = List, origin, d.Root.partial
			}
			if n.Kind != List {
				return fail(fmt.Sprintf("cannot set %s: its parent is %s", walked, n.describe()), "")
			}
			for n.partial && len(n.Items) < min(s.index, maxKeptItems) {
				n.Items = append(n.Items, &Node{Kind: kept})
			}
			if s.index > len(n.Items) {
				return fail(fmt.Sprintf("cannot set %s: the list has length %d, and indexes start at 0", walked, len(n.Items)), "")
			}
			if s.index == len(n.Items) {
				n.Items = append(n.Items, &Node{Origin: origin})
			}
			at = &n.Items[s.index]
		default:
			walked = Join(walked, s.name)
			if n.Kind == String && n.Text == s.name { // Expand "salted" to {salted: null}.
				*n = Node{Kind: Map, Line: n.Line, Column: n.Column, Origin: n.Origin, Fields: []Field{{
					Name: s.name, Line: n.Line, Column: n.Column, Value: &Node{Line: n.Line, Column: n.Column, Origin: n.Origin},
				}}}
			}
			if n.Kind == Null || n.Kind == kept {
				n.Kind, n.Origin, n.partial = Map, origin, d.Root.partial
			}
			if n.Kind != Map {
				fix := ""
				if n.Kind == List {
					fix = "select an item with brackets, as in changes[0].at"
				}
				return fail(fmt.Sprintf("cannot set %s: its parent is %s", walked, n.describe()), fix)
			}
			f := n.field(s.name)
			if f == nil {
				n.Fields = append(n.Fields, Field{Name: s.name, Value: &Node{Origin: origin}})
				f = &n.Fields[len(n.Fields)-1]
			}
			at = &f.Value
		}
	}
	*at = set
	return nil
}

// maxKeptItems keeps a mistyped index from exhausting the memory. No list that people edit is nearly as long.
const maxKeptItems = 100_000

// ParseValue parses one YAML value. The origin is as for [Document.Set].
func ParseValue(value, origin string) (*Node, error) {
	tokens := splitDocuments(value)
	if len(tokens) > 1 {
		return nil, &Error{Name: origin, Problem: "the value contains several YAML documents", Fix: "pass one value"}
	}
	d := &Document{Name: origin}
	body, err := d.parse(tokens[0])
	if e, ok := errors.AsType[*Error](err); ok {
		return nil, &Error{Name: origin, Problem: e.Problem, Fix: "put quotes around it"}
	}
	if body == nil {
		return &Node{Origin: origin}, nil
	}
	return d.convert(body, origin)
}

// nextStep returns the first step and the others. It joins steps that together name a field of n,
// such as linger.ms.
func (n *Node) nextStep(steps []step) (step, []step) {
	name := ""
	for i, s := range steps {
		if name = Join(name, s.name); s.name == "" {
			break
		} else if n.field(name) != nil {
			return step{name: name}, steps[i+1:]
		}
	}
	return steps[0], steps[1:]
}

// At returns the node at a path, or nil.
func (d *Document) At(path string) *Node {
	if at, exact := d.find(path); exact {
		return at
	}
	return nil
}

// StringAt returns the string at a path, or "" if the value is absent or not a string.
func (d *Document) StringAt(path string) string {
	if at := d.At(path); at != nil && at.Kind == String {
		return at.Text
	}
	return ""
}

// Choices returns the items of the list at path that select the named option.
func (d *Document) Choices(path, name string) (items []*Node) {
	if list := d.At(path); list != nil {
		for _, item := range list.Items {
			if item.Text == name || item.field(name) != nil {
				items = append(items, item)
			}
		}
	}
	return items
}

// Select replaces the items of a top-level list. An error about the list keeps its place in the file, if it has one.
func (d *Document) Select(path string, items []*Node, origin string) {
	list := &Node{Kind: List, Origin: origin, Items: items}
	if before, exact := d.find(path); exact && before.Kind == List {
		list.Line, list.Column, list.Origin = before.Line, before.Column, before.Origin
	}
	if f := d.Root.field(path); f != nil {
		f.Value = list
	} else {
		d.Root.Fields = append(d.Root.Fields, Field{Name: path, Value: list})
	}
}
