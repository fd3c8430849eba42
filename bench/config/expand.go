package config

import (
	"strings"
)

// Expand replaces $NAME and ${NAME} in values by what lookup returns, and $$ by a
// dollar. Names of fields stay as they are, and what is put in cannot add fields:
// it is taken as one value. A name without a value is an error.
func (d *Document) Expand(lookup func(name string) (value string, ok bool)) error {
	return d.expand(d.Root, "", lookup)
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
	if n.Kind != Text || !strings.Contains(n.Text, "$") {
		return nil
	}
	text, problem := expanded(n.Text, lookup)
	if problem != nil {
		return d.ErrorAtNode(n, path, problem.Text, problem.Fix)
	}
	n.Text = text
	if n.Quoted {
		return nil
	}
	// Without quotes 12 is a number, whoever wrote it.
	if tokens := documents(text); len(tokens) == 1 {
		if body, err := d.parse(tokens[0]); err == nil && body != nil {
			if typed, err := d.convert(body, n.Origin); err == nil && typed.Kind < Text {
				n.Kind, n.Text = typed.Kind, typed.Text
			}
		}
	}
	return nil
}

func expanded(text string, lookup func(string) (string, bool)) (string, *Problem) {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(text, "$")
		b.WriteString(before)
		if !found {
			return b.String(), nil
		}
		var name string
		switch {
		case strings.HasPrefix(rest, "$"):
			b.WriteByte('$')
			text = rest[1:]
			continue
		case strings.HasPrefix(rest, "{"):
			var closed bool
			if name, rest, closed = strings.Cut(rest[1:], "}"); !closed || nameLength(name) != len(name) || name == "" {
				return "", Problemf("write ${NAME}, or $$ for a dollar", "%s has a $ without a name", Quote(text))
			}
		default:
			n := nameLength(rest)
			if n == 0 {
				return "", Problemf("write $NAME, or $$ for a dollar", "%s has a $ without a name", Quote(text))
			}
			name, rest = rest[:n], rest[n:]
		}
		value, ok := lookup(name)
		if !ok {
			return "", Problemf("set it in the environment, or write $$ for a dollar", "$%s is not set", name)
		}
		b.WriteString(value)
		text = rest
	}
}

// nameLength returns how long the name of a variable is that a text begins with.
func nameLength(text string) int {
	for i := range len(text) {
		c := text[i]
		if c != '_' && (c|0x20 < 'a' || c|0x20 > 'z') && (i == 0 || c < '0' || c > '9') {
			return i
		}
	}
	return len(text)
}
