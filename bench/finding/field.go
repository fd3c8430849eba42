package finding

import "fmt"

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
