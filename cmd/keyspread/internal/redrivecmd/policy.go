package redrivecmd

import (
	"errors"
	"io"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// ReadPolicy parses and validates the policy of a file. name is the file name for errors, and unsafe
// allows a policy that selects by age. An invalid policy gives a [*config.Error] that wraps
// [journal.ErrBroad].
//
// A file has one policy in YAML:
//
//	name: payments-down
//	approvedBy: on-call lead
//	service: payments
//	class: dependency-down
//	from: 2026-03-01T10:00:00Z
//	to: 2026-03-01T11:30:00Z
//	max: 500
func ReadPolicy(r io.Reader, name string, unsafe bool) (*journal.Policy, error) {
	p, doc, err := config.Load(r, name, journal.Policy{})
	if err != nil {
		return nil, err
	}
	p.Unsafe = unsafe
	if invalid, ok := errors.AsType[*journal.PolicyError](p.Validate()); ok {
		e := doc.ErrorAt(invalid.Field, invalid.Problem, invalid.Fix)
		e.Err = invalid
		return nil, e
	}
	return p, nil
}
