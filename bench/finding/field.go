package finding

import (
	"fmt"
)

// A FieldError reports an invalid field of a value that was passed to the library.
type FieldError struct {
	Field   string // path in lower camel case, such as users.count or hot[0].from; empty for the whole value
	Other   string // a field that Field contradicts; may be empty
	Problem string // what is wrong, usually with the value
	Fix     string // may be empty
	Err     error  // underlying error, if any
}

// Invalid returns a FieldError whose problem is formatted in the manner of fmt.Sprintf.
func Invalid(field, fix, problem string, args ...any) *FieldError {
	return &FieldError{Field: field, Problem: fmt.Sprintf(problem, args...), Fix: fix}
}

// Conflict is like [Invalid] for a field that is valid by itself, but contradicts another.
func Conflict(field, other, fix, problem string, args ...any) *FieldError {
	e := Invalid(field, fix, problem, args...)
	e.Other = other
	return e
}

// Error returns one line with the field, the problem and the fix.
func (e *FieldError) Error() string {
	text := e.Problem
	if e.Other != "" {
		text = e.Field + " with " + e.Other + ": " + text
	} else if e.Field != "" {
		text = e.Field + ": " + text
	}
	if e.Fix != "" {
		text += "; " + e.Fix
	}
	return text
}

// Unwrap returns e.Err.
func (e *FieldError) Unwrap() error { return e.Err }
