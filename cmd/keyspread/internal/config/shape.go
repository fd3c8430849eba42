package config

import (
	"fmt"

	"github.com/goccy/go-yaml/token"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
)

// This file refuses YAML on which the parser would spend minutes or gigabytes.

// countWords returns the number of words and punctuation marks, which bounds the tokens before any is allocated.
func countWords(text []byte) (n int) {
	inWord := false
	for _, c := range text {
		switch c {
		case ' ', '\t', '\n':
			inWord = false
		case ',', ':', '[', ']', '{', '}':
			inWord = false
			n++
		default:
			if !inWord {
				n++
			}
			inWord = true
		}
	}
	return n
}

// checkShape refuses a document that is nested too deeply, or whose mapping is too long. For indented blocks, it estimates the
// depth from the column.
func (d *Document) checkShape(tokens token.Tokens) error {
	type mapping struct{ column, fields int }
	var open []mapping // the indented ones around the token
	brackets := 0
	for i, t := range tokens {
		depth := 0
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			brackets++
		case token.SequenceEndType, token.MappingEndType:
			brackets--
		case token.SequenceEntryType, token.MappingKeyType:
			depth = (t.Position.Column + 9) / 10
			for len(open) > 0 && open[len(open)-1].column > t.Position.Column {
				open = open[:len(open)-1]
			}
		case token.MappingValueType:
			if brackets > 0 || i == 0 {
				continue
			}
			column := tokens[i-1].Position.Column
			for len(open) > 0 && open[len(open)-1].column > column {
				open = open[:len(open)-1]
			}
			if len(open) == 0 || open[len(open)-1].column < column {
				open = append(open, mapping{column: column})
			}
			open[len(open)-1].fields++
		}
		at := Node{Line: t.Position.Line, Column: t.Position.Column}
		if max(depth, brackets, len(open)-1) > limits.Depth {
			return d.errorAtNode(&at, "", fmt.Sprintf("nested more than %d deep", limits.Depth), "check for unclosed brackets")
		}
		if len(open) > 0 && open[len(open)-1].fields > limits.Fields {
			problem := "the mapping has more than " + units.FormatCount(limits.Fields) + " fields, which is the limit " + limits.Guide
			return d.errorAtNode(&at, "", problem, "write it in braces, as in {a: 1, b: 2}")
		}
	}
	return nil
}
