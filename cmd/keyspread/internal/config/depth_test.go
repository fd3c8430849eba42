package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
)

// Deep nesting must be rejected before parsing, which needs quadratic memory.
func TestDepth(t *testing.T) {
	brackets := func(n int) string { return "a: " + strings.Repeat("[", n) + strings.Repeat("]", n) + "\n" }
	braces := func(n int) string { return "a: " + strings.Repeat("{b: ", n) + "1" + strings.Repeat("}", n) + "\n" }
	dashes := func(n int) string { return "a:\n  " + strings.Repeat("- ", n) + "x\n" }
	for _, row := range []struct {
		text string
		deep bool
	}{
		{brackets(limits.Depth), false}, {brackets(limits.Depth + 1), true}, {brackets(50_000), true},
		{braces(limits.Depth), false}, {braces(limits.Depth + 1), true}, {braces(50_000), true},
		{dashes(limits.Depth), false}, {dashes(50_000), true},
	} {
		_, err := ParseDocuments(strings.NewReader(row.text), "deep.yaml")
		var configErr *Error
		if deep := errors.As(err, &configErr) && strings.Contains(configErr.Problem, "nested more than"); deep != row.deep {
			t.Errorf("%.20s…, %d bytes: %v", row.text, len(row.text), err)
		}
		if row.deep && configErr != nil && (configErr.Line == 0 || configErr.Column == 0 || configErr.Fix == "") {
			t.Errorf("%.20s…: missing position or fix in %v", row.text, configErr)
		}
	}
}

func TestLongMappings(t *testing.T) {
	var fields strings.Builder
	for i := range limits.Fields + 1 {
		fmt.Fprintf(&fields, "a%d: 1\n", i)
	}
	_, err := ParseDocuments(strings.NewReader(fields.String()), "long.yaml")
	assert.ErrorContains(t, err, "more than 10,000 fields")
	// The fix of that error works, and the items of a list do not add up.
	for _, text := range []string{"{" + strings.ReplaceAll(fields.String(), "\n", ",") + "}", strings.Repeat("- a: 1\n", limits.Fields+1)} {
		_, err = ParseDocuments(strings.NewReader(text), "long.yaml")
		assert.NilError(t, err)
	}
}

func TestManyWords(t *testing.T) {
	_, err := ParseDocuments(strings.NewReader("["+strings.Repeat("1,", limits.Words/2)), "long.yaml")
	assert.ErrorContains(t, err, "1,500,001 words and punctuation marks, and the limit is 1,500,000")
}
