package config

import (
	"fmt"
	"strconv"
	"strings"
)

// A step of a path goes to a field, or to an item of a list if it has no name.
type step struct {
	name  string
	index int
}

// steps returns the steps of a well-formed path.
func steps(path string) []step {
	list, _ := parsePath(path)
	return list
}

// parsePath reads a path such as strategies[1].salted.salts.
func parsePath(path string) ([]step, *Problem) {
	const fix = "write for example workload.rate or strategies[1].salted.salts"
	if path == "" {
		return nil, nil
	}
	var list []step
	for _, part := range strings.Split(path, ".") {
		name, rest, indexed := strings.Cut(part, "[")
		if name == "" {
			return nil, Problemf(fix, "the path %s has an empty name", Quote(path))
		}
		list = append(list, step{name: name})
		for indexed {
			var digits string
			var closed bool
			digits, rest, closed = strings.Cut(rest, "]")
			index, err := strconv.Atoi(digits)
			if !closed || err != nil || index < 0 {
				return nil, Problemf(fix, "the path %s has no number in its brackets", Quote(path))
			}
			list = append(list, step{index: index})
			if rest == "" {
				break
			}
			if !strings.HasPrefix(rest, "[") {
				return nil, Problemf(fix, "the path %s goes on behind a bracket without a dot", Quote(path))
			}
			rest = rest[1:]
		}
	}
	return list, nil
}

// Set changes a value, or adds one, by its path. The value is YAML, such as
// 80000/s or [12, 24]. Origin says in messages where it comes from, such as --set
// workload.rate=0/s.
func (d *Document) Set(path, value, origin string) error {
	wrong := func(problem, fix string) error { return &Error{Name: origin, Problem: problem, Fix: fix} }
	list, problem := parsePath(path)
	if problem != nil {
		return wrong(problem.Text, problem.Fix)
	}
	if len(list) == 0 {
		return wrong("the path is empty", "write for example workload.rate")
	}
	set := &Node{Origin: origin}
	tokens := documents(value)
	if len(tokens) > 1 {
		return wrong("the value is several documents", "write one value")
	}
	body, err := (&Document{Name: origin}).parse(tokens[0])
	if err != nil {
		e := err.(*Error)
		return wrong(e.Problem, "put quotes around it")
	}
	if body != nil {
		if set, err = d.convert(body, origin); err != nil {
			return err
		}
	}
	at := &d.Root
	walked := ""
	for i, s := range list {
		n := *at
		switch {
		case s.name == "":
			walked += fmt.Sprintf("[%d]", s.index)
			if n.Kind == Null {
				n.Kind, n.Origin = List, origin
			}
			if n.Kind != List || s.index > len(n.Items) {
				return wrong(fmt.Sprintf("there is no %s: %s", walked, countOf(n)), "")
			}
			if s.index == len(n.Items) {
				n.Items = append(n.Items, &Node{Origin: origin})
			}
			at = &n.Items[s.index]
		default:
			walked = strings.TrimPrefix(walked+"."+s.name, ".")
			if n.Kind == Text && n.Text == s.name { // a choice that gets parameters
				*n = Node{Kind: Map, Line: n.Line, Column: n.Column, Origin: n.Origin, Fields: []Field{{
					Name: s.name, Line: n.Line, Column: n.Column, Value: &Node{Line: n.Line, Column: n.Column, Origin: n.Origin},
				}}}
			}
			if n.Kind == Null {
				n.Kind, n.Origin = Map, origin
			}
			if n.Kind != Map {
				return wrong(fmt.Sprintf("there is no %s: what is around it is %s", walked, n.Shown()), "")
			}
			f := n.field(s.name)
			if f == nil {
				n.Fields = append(n.Fields, Field{Name: s.name, Value: &Node{Origin: origin}})
				f = &n.Fields[len(n.Fields)-1]
			}
			at = &f.Value
		}
		if i == len(list)-1 {
			*at = set
		}
	}
	return nil
}

func countOf(n *Node) string {
	if n.Kind != List {
		return "what is around it is " + n.Shown()
	}
	if len(n.Items) == 1 {
		return "the list has 1 item, [0]"
	}
	return fmt.Sprintf("the list has %d items, counted from 0", len(n.Items))
}

// Clone returns a copy that can be changed on its own.
func (d *Document) Clone() *Document {
	c := *d
	c.Root = d.Root.clone()
	return &c
}

func (n *Node) clone() *Node {
	c := *n
	c.Items, c.Fields = nil, nil
	for _, item := range n.Items {
		c.Items = append(c.Items, item.clone())
	}
	for _, f := range n.Fields {
		f.Value = f.Value.clone()
		c.Fields = append(c.Fields, f)
	}
	return &c
}

// At returns a value, nil if there is none.
func (d *Document) At(path string) *Node {
	if at, exact := d.find(path); exact {
		return at
	}
	return nil
}

// TextOf returns the text of a value, empty if there is none.
func (d *Document) TextOf(path string) string {
	if at := d.At(path); at != nil && at.Kind == Text {
		return at.Text
	}
	return ""
}

// Select leaves in a list of choices those of some names, in the order of the names,
// and adds each that is not there as its name alone.
func (d *Document) Select(path string, names []string, origin string) {
	list := &Node{Kind: List, Origin: origin}
	before, exact := d.find(path)
	if exact && before.Kind == List {
		list.Line, list.Column, list.Origin = before.Line, before.Column, before.Origin
	}
	for _, name := range names {
		found := false
		if exact {
			for _, item := range before.Items {
				if item.Kind == Text && item.Text == name || item.Kind == Map && item.field(name) != nil {
					list.Items = append(list.Items, item)
					found = true
				}
			}
		}
		if !found {
			list.Items = append(list.Items, &Node{Kind: Text, Text: name, Origin: origin})
		}
	}
	d.put(path, list)
}

// put sets a field of the document itself.
func (d *Document) put(name string, value *Node) {
	if d.Root.Kind != Map {
		return
	}
	if f := d.Root.field(name); f != nil {
		f.Value = value
		return
	}
	d.Root.Fields = append(d.Root.Fields, Field{Name: name, Value: value})
}
