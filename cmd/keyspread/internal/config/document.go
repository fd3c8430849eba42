package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/textfile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// A Document is a parsed YAML document with source positions.
type Document struct {
	Name string // file name, for errors
	Root *Node
	// IgnoreUnknown makes Decode skip the fields that the struct does not have, instead of reporting them.
	IgnoreUnknown bool

	text       []byte
	notUTF8    bool       // the parser has then replaced some bytes, which is harmless in a comment
	translator Translator // set while the parameters of such a choice are decoded
}

const (
	saveAsUTF8 = "save the file as UTF-8"
	divideFile = "check that this is the right file, or divide it"
)

// ParseDocuments parses a file and skips documents that contain only comments.
func ParseDocuments(r io.Reader, name string) ([]*Document, error) {
	text, err := textfile.ReadAll(r, limits.Document)
	switch {
	case len(text) > limits.Document:
		return nil, &Error{Name: name, Problem: err.Error(), Fix: divideFile}
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", name, err)
	case bytes.IndexByte(text, 0) >= 0:
		return nil, &Error{Name: name, Problem: "this is not UTF-8 text, because it has zero bytes", Fix: saveAsUTF8}
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n")) // YAML also treats CR as a line break.
	text = withPlainSpaces(text)
	if n := countWords(text); n > limits.Words {
		return nil, &Error{Name: name, Problem: "has " + limits.Over(float64(n), "words and punctuation marks", limits.Words), Fix: divideFile}
	}
	notUTF8 := !utf8.Valid(text)
	var list []*Document
	for _, tokens := range splitDocuments(string(text)) {
		d := &Document{Name: name, text: text, notUTF8: notUTF8}
		if err := d.checkShape(tokens); err != nil {
			return nil, err
		}
		body, err := d.parse(tokens)
		if err != nil {
			return nil, err
		}
		switch body.(type) {
		case nil, *ast.NullNode, *ast.CommentGroupNode:
			continue
		}
		if d.Root, err = d.convert(body, ""); err != nil {
			return nil, err
		}
		list = append(list, d)
	}
	return list, nil
}

// splitDocuments returns the tokens of each document. Documents are parsed separately because the
// YAML library drops everything after an empty document.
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

// parse returns the syntax tree of a document, or nil if it is empty.
func (d *Document) parse(tokens token.Tokens) (ast.Node, error) {
	if len(tokens) == 0 {
		return nil, nil
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey()) // convertMap reports duplicates.
	if err != nil {
		return nil, d.syntaxError(err)
	}
	if len(file.Docs) == 0 {
		return nil, nil
	}
	return file.Docs[0].Body, nil
}

// syntaxError converts an error from the YAML library to an [Error] with a position and a fix.
func (d *Document) syntaxError(err error) *Error {
	if syntax, ok := errors.AsType[yaml.Error](err); ok {
		at := &Node{}
		if t := syntax.GetToken(); t != nil && t.Position != nil {
			at.Line, at.Column = t.Position.Line, t.Position.Column
		}
		if column := d.tabIndent(at.Line); column > 0 {
			at.Column = column
			return d.errorAtNode(at, "", "invalid YAML: the line is indented with a tab", "indent with spaces")
		}
		if slip := d.slipAt(at); slip != nil {
			return slip
		}
		return d.errorAtNode(at, "", "invalid YAML: "+words.Printable(syntax.GetMessage()), syntaxFix(syntax.GetMessage()))
	}
	problem, _, _ := strings.Cut(err.Error(), "\n")
	return &Error{Name: d.Name, Problem: "invalid YAML: " + words.Printable(problem)}
}

// syntaxFix suggests a fix for common parser errors.
func syntaxFix(message string) string {
	switch {
	case strings.Contains(message, "value is not allowed in this context"):
		return "check the indentation, and quote strings that contain a colon"
	case strings.Contains(message, "must be specified"), strings.Contains(message, "not found"):
		return "add the closing bracket or brace"
	case strings.Contains(message, "could not find end character"):
		return "close the quotes"
	}
	return ""
}

// tabIndent returns the column of the first tab in a line's indentation, or 0.
func (d *Document) tabIndent(line int) int {
	lines := bytes.Split(d.text, []byte("\n"))
	if line < 1 || line > len(lines) {
		return 0
	}
	indent, _, _ := bytes.Cut(lines[line-1], bytes.TrimLeft(lines[line-1], " \t"))
	return bytes.IndexByte(indent, '\t') + 1
}

// ErrorAt returns an error for the value at a path such as workload.hot[0].from. If the value is
// absent, the error points to its closest ancestor.
func (d *Document) ErrorAt(path, problem, fix string) *Error {
	at, exact := d.find(path)
	e := d.errorAtNode(at, path, problem, fix)
	if !exact && e.Line > 0 { // A missing field has no column.
		e.Column = 0
		e.Excerpt = excerpt(d.text, e.Line, 0)
	}
	return e
}

// find returns the node at a path, or its closest existing ancestor.
func (d *Document) find(path string) (at *Node, exact bool) {
	at = d.Root
	for steps := parsePath(path); len(steps) > 0; {
		var step step
		var next *Node
		step, steps = at.nextStep(steps)
		switch {
		case step.name == "" && at.Kind == List && step.index < len(at.Items):
			next = at.Items[step.index]
		case step.name != "" && at.Kind == Map:
			if f := at.field(step.name); f != nil {
				if next = f.Value; f.Line > 0 && (next.Kind == Map || next.Kind == List) {
					copied := *next // Report mappings and lists at their field name.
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

func (d *Document) errorAtNode(at *Node, field, problem, fix string) *Error {
	e := &Error{Name: cmp.Or(at.Origin, d.Name), Field: field, Problem: problem, Fix: fix}
	if at.Origin == "" && at.Line > 0 {
		e.Line, e.Column = at.Line, at.Column
		e.Excerpt = excerpt(d.text, e.Line, e.Column)
	}
	return e
}
