package redrivecmd

import (
	"errors"
	"io"
	"slices"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// ReadPolicies parses and validates the policies of a file. name is the file name for errors, and unsafe
// allows a policy that selects by age. An invalid policy gives a [*config.Error] that wraps
// [journal.ErrBroad].
//
// Each YAML document is one policy:
//
//	name: payments-down
//	approvedBy: on-call lead
//	service: payments
//	class: dependency-down
//	from: 2026-03-01T10:00:00Z
//	to: 2026-03-01T11:30:00Z
//	max: 500
func ReadPolicies(r io.Reader, name string, unsafe bool) (policies []*journal.Policy, _ error) {
	docs, err := config.ParseDocuments(r, name)
	if err != nil {
		return nil, err
	}
	if len(docs) == 0 {
		return nil, &config.Error{Name: name, Problem: "the file is empty", Fix: "add a YAML document"}
	}
	for _, doc := range docs {
		p := &journal.Policy{Unsafe: unsafe}
		if err := doc.Decode(p); err != nil {
			return nil, err
		}
		if invalid, ok := errors.AsType[*journal.PolicyError](p.Validate()); ok {
			e := doc.ErrorAt(invalid.Field, invalid.Problem, invalid.Fix)
			e.Err = invalid
			return nil, e
		}
		if slices.ContainsFunc(policies, func(other *journal.Policy) bool { return other.Name == p.Name }) {
			return nil, doc.ErrorAt("name", config.Quote(p.Name)+" is used twice", "the journal counts approvals by name, so choose another")
		}
		policies = append(policies, p)
	}
	return policies, nil
}
