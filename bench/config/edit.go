package config

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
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
		steps, rest = append(steps, step{m[1], index}), rest[len(m[0]):]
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
	set := &Node{Origin: origin}
	tokens := splitDocuments(value)
	if len(tokens) > 1 {
		return fail("the value contains several YAML documents", "pass one value")
	}
	body, err := (&Document{Name: origin}).parse(tokens[0])
	if err != nil {
		e := err.(*Error)
		return fail(e.Problem, "put quotes around it")
	}
	if body != nil {
		if set, err = d.convert(body, origin); err != nil {
			return err
		}
	}
	at := &d.Root
	walked := ""
	for len(list) > 0 {
		n := *at
		var s step
		switch s, list = n.nextStep(list); {
		case s.name == "":
			walked += fmt.Sprintf("[%d]", s.index)
			if n.Kind == Null {
				n.Kind, n.Origin = List, origin
			}
			if n.Kind != List || s.index > len(n.Items) {
				return fail(fmt.Sprintf("cannot set %s: %s", walked, describeLength(n)), "")
			}
			if s.index == len(n.Items) {
				n.Items = append(n.Items, &Node{Origin: origin})
			}
			at = &n.Items[s.index]
		default:
			walked = strings.TrimPrefix(walked+"."+s.name, ".")
			if n.Kind == String && n.Text == s.name { // Expand "salted" to {salted: null}.
				*n = Node{Kind: Map, Line: n.Line, Column: n.Column, Origin: n.Origin, Fields: []Field{{
					Name: s.name, Line: n.Line, Column: n.Column, Value: &Node{Line: n.Line, Column: n.Column, Origin: n.Origin},
				}}}
			}
			if n.Kind == Null {
				n.Kind, n.Origin = Map, origin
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

func describeLength(n *Node) string {
	if n.Kind != List {
		return "its parent is " + n.describe()
	}
	return fmt.Sprintf("the list has length %d, and indexes start at 0", len(n.Items))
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

// Select keeps only the named options in a top-level list of choices, in the order of names.
// Options that are not in the list are added with default parameters.
func (d *Document) Select(path string, names []string, origin string) {
	list := &Node{Kind: List, Origin: origin}
	before, exact := d.find(path)
	if exact && before.Kind == List {
		list.Line, list.Column, list.Origin = before.Line, before.Column, before.Origin
	}
	for _, name := range names {
		items := d.Choices(path, name)
		if items == nil {
			items = []*Node{{Kind: String, Text: name, Origin: origin}}
		}
		list.Items = append(list.Items, items...)
	}
	if f := d.Root.field(path); f != nil {
		f.Value = list
	} else {
		d.Root.Fields = append(d.Root.Fields, Field{Name: path, Value: list})
	}
}

// Variables returns an Edit that replaces $NAME and ${NAME} in values, and $$ with a dollar sign. A substitution
// cannot add fields. Using an unset variable is an error. If lookup is nil, all variables are unset.
func Variables(lookup func(name string) (value string, ok bool)) Edit {
	if lookup == nil {
		lookup = func(string) (string, bool) { return "", false }
	}
	return func(d *Document) error { return d.expand(d.Root, "", lookup) }
}

func (d *Document) expand(n *Node, path string, lookup func(string) (string, bool)) error {
	for i, item := range n.Items {
		if err := d.expand(item, Item(path, i), lookup); err != nil {
			return err
		}
	}
	for _, f := range n.Fields {
		if err := d.expand(f.Value, Join(path, f.Name), lookup); err != nil {
			return err
		}
	}
	if n.Kind != String || !strings.Contains(n.Text, "$") {
		return nil
	}
	text, problem := expandVariables(n.Text, lookup)
	if problem != nil {
		return d.errorAtNode(n, path, problem.Text, problem.Fix)
	}
	n.Text = text
	if n.Quoted {
		return nil
	}
	// An unquoted variable that expands to 12 or true becomes a number or boolean.
	if tokens := splitDocuments(text); len(tokens) == 1 {
		if body, err := d.parse(tokens[0]); err == nil && body != nil {
			if typed, err := d.convert(body, n.Origin); err == nil && typed.Kind < String {
				n.Kind, n.Text = typed.Kind, typed.Text
			}
		}
	}
	return nil
}

var variableRE = regexp.MustCompile(`\$(\$|[A-Za-z_]\w*|\{[A-Za-z_]\w*\})?`)

func expandVariables(text string, lookup func(string) (string, bool)) (expanded string, problem *Problem) {
	expanded = variableRE.ReplaceAllStringFunc(text, func(reference string) string {
		if reference == "$$" {
			return "$"
		}
		name := strings.Trim(reference, "${}")
		value, ok := lookup(name)
		if name == "" {
			problem = Problemf("use ${NAME}, or $$ for a dollar sign", "%s has a $ without a name", Quote(text))
		} else if !ok {
			problem = Problemf("set it in the environment, or use $$ for a dollar sign", "$%s is not set", name)
		}
		return value
	})
	return expanded, problem
}
