package config

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// A Kind is the YAML type of a [Node].
type Kind int

const (
	Null Kind = iota
	Bool
	Number
	String
	List
	Map

	kept // an item of a partial list that no edit names
)

var exponential = regexp.MustCompile(`^-?(0|[1-9][0-9_]*)(\.[0-9]+)?[eE][+-]?[0-9]+$`)

var dividedNumber = regexp.MustCompile(`^[^,]*[0-9],[0-9]`)

// A Node is a YAML value with its position.
type Node struct {
	Kind   Kind
	Text   string  // source text of a scalar
	Items  []*Node // list items
	Fields []Field // mapping entries, in source order

	Line, Column int    // 1-based; 0 if a flag set the value
	Origin       string // the flag that set the value, if any

	partial bool // a list or a mapping of [Patch], which has only what changes
}

// A Field is one entry of a mapping.
type Field struct {
	Name         string
	Line, Column int // position of the name
	Value        *Node
}

// keyNode returns a node with the position of the field name.
func (f *Field) keyNode() *Node { return &Node{Line: f.Line, Column: f.Column, Origin: f.Value.Origin} }

func (n *Node) field(name string) *Field {
	for i := range n.Fields {
		if n.Fields[i].Name == name {
			return &n.Fields[i]
		}
	}
	return nil
}

func (n *Node) describe() string {
	switch n.Kind {
	case Null:
		return "nothing"
	case String:
		return Quote(n.Text)
	case List:
		return "a list"
	case Map:
		return "a mapping"
	}
	return truncate(words.Printable(n.Text), quotedRunes)
}

func (d *Document) convert(v ast.Node, origin string) (*Node, error) {
	n := &Node{Origin: origin}
	if t := v.GetToken(); t != nil && origin == "" {
		n.Line, n.Column = t.Position.Line, t.Position.Column
	}
	var err error
	switch v := v.(type) {
	case *ast.NullNode:
		n.Kind = Null
	case *ast.BoolNode:
		n.Kind, n.Text = Bool, v.Token.Value
	case *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		n.Kind, n.Text = Number, v.GetToken().Value
	case *ast.StringNode:
		n.Kind, n.Text = String, v.Value
		quoted := isQuoted(v.Token)
		if !quoted && exponential.MatchString(n.Text) { // The library reads 1e3 as a string.
			n.Kind = Number
		} else if !quoted {
			n.Text, err = d.uncurled(n, n.Text)
		}
	case *ast.LiteralNode:
		n.Kind, n.Text = String, v.Value.Value
	case *ast.SequenceNode:
		n.Kind, err = List, d.convertList(n, v)
	case *ast.MappingNode:
		n.Kind, err = Map, d.convertMap(n, v.Values)
	case *ast.MappingValueNode:
		n.Kind, err = Map, d.convertMap(n, []*ast.MappingValueNode{v})
	default:
		what := strings.ToLower(v.Type().String())
		return nil, d.errorAtNode(n, "", "unsupported YAML "+what, "use a plain value")
	}
	return n, err
}

func isQuoted(t *token.Token) bool {
	return t.Type == token.SingleQuoteType || t.Type == token.DoubleQuoteType
}

func (d *Document) convertList(n *Node, list *ast.SequenceNode) error {
	for _, v := range list.Values {
		item, err := d.convert(v, n.Origin)
		if err != nil {
			return err
		}
		n.Items = append(n.Items, item)
	}
	return nil
}

func (d *Document) convertMap(n *Node, values []*ast.MappingValueNode) error {
	lines := make(map[string]int, len(values)) // of the fields so far
	for _, v := range values {
		key := v.Key.GetToken()
		f := Field{Name: key.Value}
		if n.Origin == "" {
			f.Line, f.Column = key.Position.Line, key.Position.Column
		}
		at := &Node{Line: f.Line, Column: f.Column, Origin: n.Origin}
		var err error
		switch k := v.Key.(type) {
		case *ast.StringNode:
			if f.Name = k.Value; !isQuoted(key) {
				f.Name, err = d.uncurled(at, f.Name)
			}
			if err != nil {
				return err
			}
		case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.NullNode:
		default:
			return d.errorAtNode(at, "",
				"unsupported field name of type "+strings.ToLower(v.Key.Type().String()), "list the fields explicitly")
		}
		if before, found := lines[f.Name]; found {
			problem := "is set twice"
			if before > 0 {
				problem = "is already set on line " + strconv.Itoa(before)
			}
			return d.errorAtNode(at, f.Name, problem, "remove one")
		}
		lines[f.Name] = f.Line
		if f.Value, err = d.convert(v.Value, n.Origin); err != nil {
			return err
		}
		if f.Value.Kind == Null && len(n.Fields) > 0 {
			last := n.Fields[len(n.Fields)-1]
			if whole := last.Value.Text + "," + f.Name; dividedNumber.MatchString(whole) {
				return d.errorAtNode(last.Value, last.Name, "within braces, the comma divides "+Quote(whole), "put the value in quotes")
			}
		}
		n.Fields = append(n.Fields, f)
	}
	if len(n.Fields) > 0 && n.Origin == "" { // The library positions a mapping at its first colon.
		n.Line, n.Column = n.Fields[0].Line, n.Fields[0].Column
	}
	return nil
}
