package config

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// A Kind is what a [Node] is.
type Kind int

const (
	Null Kind = iota
	Bool
	Number
	String
	List
	Map
)

var exponential = regexp.MustCompile(`^-?(0|[1-9][0-9_]*)(\.[0-9]+)?[eE][+-]?[0-9]+$`)

// A Node is a value of a document.
type Node struct {
	Kind   Kind
	Text   string  // of Bool, Number and Text; a number as it was written
	Quoted bool    // a Text in quotes, or a block
	Items  []*Node // of a List
	Fields []Field // of a Map, in order

	Line, Column int    // of the value, from 1; 0 if it is not from the file
	Origin       string // how the value was set, if it is not from the file
}

// A Field is an entry of a map.
type Field struct {
	Name         string
	Line, Column int // of the name
	Value        *Node
}

// keyNode returns where the name of a field stands, for errors.
func (f *Field) keyNode() *Node { return &Node{Line: f.Line, Column: f.Column, Origin: f.Value.Origin} }

// field returns a field of a map, nil if there is none.
func (n *Node) field(name string) *Field {
	for i := range n.Fields {
		if n.Fields[i].Name == name {
			return &n.Fields[i]
		}
	}
	return nil
}

// describe returns a value for a message: quoted if it is a text.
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
	return truncate(printable(n.Text), quotedRunes)
}

// convert makes a Node of what the YAML parser found.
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
	case *ast.IntegerNode:
		n.Kind, n.Text = Number, v.Token.Value
	case *ast.FloatNode:
		n.Kind, n.Text = Number, v.Token.Value
	case *ast.InfinityNode, *ast.NanNode:
		n.Kind, n.Text = Number, v.GetToken().Value
	case *ast.StringNode:
		n.Kind, n.Text = String, v.Value
		n.Quoted = v.Token.Type == token.SingleQuoteType || v.Token.Type == token.DoubleQuoteType
		if !n.Quoted && exponential.MatchString(n.Text) { // a number in JSON and YAML 1.2
			n.Kind = Number
		}
	case *ast.LiteralNode:
		n.Kind, n.Text, n.Quoted = String, v.Value.Value, true
	case *ast.SequenceNode:
		n.Kind, err = List, d.convertList(n, v)
	case *ast.MappingNode:
		n.Kind, err = Map, d.convertMap(n, v.Values)
	case *ast.MappingValueNode:
		n.Kind, err = Map, d.convertMap(n, []*ast.MappingValueNode{v})
	default:
		what := strings.ToLower(v.Type().String())
		return nil, d.errorAtNode(n, "", "a YAML "+what+", which is not read", "write the value itself")
	}
	return n, err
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
	for _, v := range values {
		key := v.Key.GetToken()
		f := Field{Name: key.Value}
		if n.Origin == "" {
			f.Line, f.Column = key.Position.Line, key.Position.Column
		}
		at := &Node{Line: f.Line, Column: f.Column, Origin: n.Origin}
		switch k := v.Key.(type) {
		case *ast.StringNode:
			f.Name = k.Value
		case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.NullNode:
		default:
			return d.errorAtNode(at, "", "the name of a field is "+strings.ToLower(v.Key.Type().String()), "write the fields themselves")
		}
		if before := n.field(f.Name); before != nil {
			problem := "given twice"
			if before.Line > 0 {
				problem = "given on line " + strconv.Itoa(before.Line) + " already"
			}
			return d.errorAtNode(at, f.Name, problem, "keep one of them")
		}
		var err error
		if f.Value, err = d.convert(v.Value, n.Origin); err != nil {
			return err
		}
		n.Fields = append(n.Fields, f)
	}
	if len(n.Fields) > 0 && n.Origin == "" { // the token of a map is its first colon
		n.Line, n.Column = n.Fields[0].Line, n.Fields[0].Column
	}
	return nil
}
