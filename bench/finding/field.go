package finding

import (
	"errors"
	"fmt"
	"strings"
)

// A FieldError reports an invalid field of a value that was passed to the library.
//
// Field is a path of exported Go fields. For a method, the path starts at the receiver, as Hot[0].From does for a
// Traffic. An error about an argument starts with the name of its struct type, as in Demand.ConsumerRate, or else with
// the name of the parameter. Paths in an experiment always start at the experiment, as in Traffic.Users.Count.
type FieldError struct {
	Field   string // empty for the whole value
	Other   string // a field that Field contradicts or needs; may be empty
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

// ErrExclusive is the underlying error if two fields are set of which at most one may be.
var ErrExclusive = errors.New("cannot be combined")

// Exclusive returns a FieldError that wraps [ErrExclusive].
func Exclusive(field, other string) *FieldError {
	return &FieldError{Field: field, Other: other, Problem: ErrExclusive.Error(), Fix: "remove one", Err: ErrExclusive}
}

// Within prefixes the fields of a [*FieldError] with the path of their parent. Other errors, and nil, are unchanged.
func Within(parent string, err error) error {
	invalid, ok := errors.AsType[*FieldError](err)
	if !ok {
		return err
	}
	nested := *invalid
	nested.Field = strings.TrimSuffix(parent+"."+invalid.Field, ".")
	if invalid.Other != "" {
		nested.Other = parent + "." + invalid.Other
	}
	return &nested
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
