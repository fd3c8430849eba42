package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// MaxFileSize is how large a file may be.
const MaxFileSize = 1 << 20

// A Document is one document of a file.
type Document struct {
	Name string // of the file, for messages
	Root *Node
	text []byte
}

// parseDocuments reads the documents of a file that hold more than comments; they are
// separated by lines of three dashes. Name is the file's, for messages. The error
// is an [*Error] unless reading fails.
func parseDocuments(r io.Reader, name string) ([]*Document, error) {
	text, err := io.ReadAll(io.LimitReader(r, MaxFileSize+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	text = bytes.TrimPrefix(text, []byte("\ufeff")) // a byte-order mark
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n")) // a line break in YAML, too
	if len(text) > MaxFileSize {
		return nil, &Error{Name: name, Problem: "larger than 1 MiB", Fix: "name a file with a few lines of YAML"}
	}
	var list []*Document
	for _, tokens := range splitDocuments(string(text)) {
		d := &Document{Name: name, text: text}
		if deep := tooDeep(tokens); deep != nil {
			return nil, d.errorAtNode(&Node{Line: deep.Position.Line, Column: deep.Position.Column}, "",
				fmt.Sprintf("nested more than %d deep", maxDepth), "close the brackets before it, or indent less")
		}
		body, err := d.parse(tokens)
		if err != nil {
			return nil, err
		}
		if isEmpty(body) {
			continue
		}
		if d.Root, err = d.convert(body, ""); err != nil {
			return nil, err
		}
		list = append(list, d)
	}
	return list, nil
}

// splitDocuments returns the tokens of each document. The parser is given one after the
// other: of several it would drop all that follow an empty one.
func splitDocuments(text string) []token.Tokens {
	list := []token.Tokens{nil}
	for _, t := range lexer.Tokenize(text) {
		switch t.Type {
		case token.DocumentHeaderType, token.DocumentEndType:
			list = append(list, nil)
		default:
			list[len(list)-1] = append(list[len(list)-1], t)
		}
	}
	return list
}

// maxDepth is how deep values may be nested; what the parser needs grows with the
// square of it.
const maxDepth = 100

// tooDeep returns the first token that is nested too deep, nil if none is. Brackets
// count one each; what is nested by indentation cannot be deeper than its column.
func tooDeep(tokens token.Tokens) *token.Token {
	brackets := 0
	for _, t := range tokens {
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			brackets++
		case token.SequenceEndType, token.MappingEndType:
			brackets--
		case token.SequenceEntryType, token.MappingKeyType:
			if t.Position.Column > 10*maxDepth {
				return t
			}
		}
		if brackets > maxDepth {
			return t
		}
	}
	return nil
}

// parse returns the body of a document, nil if there is none.
func (d *Document) parse(tokens token.Tokens) (ast.Node, error) {
	if len(tokens) == 0 {
		return nil, nil
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey()) // convert tells of duplicates
	if err != nil {
		return nil, d.syntaxError(err)
	}
	if len(file.Docs) == 0 {
		return nil, nil
	}
	return file.Docs[0].Body, nil
}

// isEmpty reports whether a document holds nothing but comments.
func isEmpty(body ast.Node) bool {
	switch body.(type) {
	case nil, *ast.NullNode, *ast.CommentGroupNode:
		return true
	}
	return false
}

// syntaxError returns what the YAML parser found, in the form of the other errors.
func (d *Document) syntaxError(err error) *Error {
	var syntax yaml.Error
	if errors.As(err, &syntax) {
		at := &Node{}
		if t := syntax.GetToken(); t != nil && t.Position != nil {
			at.Line, at.Column = t.Position.Line, t.Position.Column
		}
		if column := d.tabIndent(at.Line); column > 0 {
			at.Column = column
			return d.errorAtNode(at, "", "not YAML: the line is indented with a tab", "indent with spaces")
		}
		return d.errorAtNode(at, "", "not YAML: "+printable(syntax.GetMessage()), syntaxFix(syntax.GetMessage()))
	}
	problem, _, _ := strings.Cut(err.Error(), "\n")
	return &Error{Name: d.Name, Problem: "not YAML: " + printable(problem)}
}

// syntaxFix says what to do about messages of the YAML parser that many mistakes
// lead to.
func syntaxFix(message string) string {
	switch {
	case strings.Contains(message, "value is not allowed in this context"):
		return "indent the fields of one level alike, with spaces, and put a text that has a colon in quotes"
	case strings.Contains(message, "must be specified"), strings.Contains(message, "not found"):
		return "close what a bracket or brace opens"
	case strings.Contains(message, "could not find end character"):
		return "close the quotes"
	}
	return ""
}

// tabIndent returns the column of the first tab before the text of a line, 0 if
// there is none.
func (d *Document) tabIndent(line int) int {
	lines := bytes.Split(d.text, []byte("\n"))
	if line < 1 || line > len(lines) {
		return 0
	}
	indent, _, _ := bytes.Cut(lines[line-1], bytes.TrimLeft(lines[line-1], " \t"))
	return bytes.IndexByte(indent, '\t') + 1
}

// ErrorAt returns an error about a value, which is named by its path, such as
// workload.hot[0].from, or about the nearest value around it if it is not there.
func (d *Document) ErrorAt(path, problem, fix string) *Error {
	at, exact := d.find(path)
	e := d.errorAtNode(at, path, problem, fix)
	if !exact && e.Line > 0 { // it is about something that is missing there
		e.Column = 0
		e.Excerpt = excerpt(d.text, e.Line, 0)
	}
	return e
}

// find returns the value of a path, or the nearest around it.
func (d *Document) find(path string) (at *Node, exact bool) {
	at = d.Root
	for _, step := range parsePath(path) {
		var next *Node
		switch {
		case step.name == "" && at.Kind == List && step.index < len(at.Items):
			next = at.Items[step.index]
		case step.name != "" && at.Kind == Map:
			if f := at.field(step.name); f != nil {
				if next = f.Value; f.Line > 0 && (next.Kind == Map || next.Kind == List) {
					copied := *next // a map is where its name is
					copied.Line, copied.Column = f.Line, f.Column
					next = &copied
				}
			}
		case step.name != "" && at.Kind == String && at.Text == step.name:
			next = at // a choice without parameters
		}
		if next == nil {
			return at, false
		}
		at = next
	}
	return at, true
}

// errorAtNode returns an error about a node.
func (d *Document) errorAtNode(at *Node, field, problem, fix string) *Error {
	if at.Origin != "" {
		return &Error{Name: at.Origin, Field: field, Problem: problem, Fix: fix}
	}
	e := &Error{Name: d.Name, Field: field, Problem: problem, Fix: fix}
	if at.Line > 0 {
		e.Line, e.Column = at.Line, at.Column
		e.Excerpt = excerpt(d.text, e.Line, e.Column)
	}
	return e
}
