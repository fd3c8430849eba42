package config

import (
	"errors"
	"strings"
	"testing"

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
