package finding

import (
	"errors"
	"fmt"
	"strings"
)

// A FieldError reports an invalid field of a value that was passed to the library.
type FieldError struct {
	Field   string // path in lower camel case, such as users.count or hot[0].from; empty for the whole value
	Problem string
	Fix     string // may be empty
	Err     error  // underlying error, if any
}

// Invalid returns a FieldError whose problem is formatted in the manner of fmt.Sprintf.
func Invalid(field, fix, problem string, args ...any) *FieldError {
	return &FieldError{Field: field, Problem: fmt.Sprintf(problem, args...), Fix: fix}
}

// Error returns one line with the field, the problem and the fix.
func (e *FieldError) Error() string {
	text := e.Problem
	if e.Field != "" {
		text = e.Field + ": " + text
	}
	if e.Fix != "" {
		text += "; " + e.Fix
	}
	return text
}

// Unwrap returns e.Err.
func (e *FieldError) Unwrap() error { return e.Err }

// Within prefixes the field of a [*FieldError] with the name of its parent. It returns other errors unchanged.
func Within(parent string, err error) error {
	invalid, ok := errors.AsType[*FieldError](err)
	if !ok {
		return err
	}
	nested := *invalid
	nested.Field = strings.TrimSuffix(parent+"."+invalid.Field, ".")
	return &nested
}
