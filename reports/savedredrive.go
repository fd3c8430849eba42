package reports

import (
	"encoding/json"
	"errors"
	"io"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

// Saved results of redrive that are no simulation.
type (
	// SavedRedriveStates are the steps of a dead letter.
	SavedRedriveStates struct{ redriveStates }
	// SavedRedriveAudit is what a journal tells.
	SavedRedriveAudit struct{ *deadletter.Audit }
	// SavedRedriveLint is what policies would do.
	SavedRedriveLint struct{ *deadletter.Lint }
)

// Write renders the states, see [RedriveStates].
func (s SavedRedriveStates) Write(w io.Writer, f Format) error {
	if f == JSON {
		return errOriginal
	}
	return s.write(w, f)
}

// Write renders the audit, see [RedriveAudit].
func (s SavedRedriveAudit) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.Audit, RedriveAudit)
}

// Write renders the policies, see [RedriveLint].
func (s SavedRedriveLint) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.Lint, RedriveLint)
}

func loadRedriveStates(text []byte) (Result, error) {
	var r redriveStates
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, err
	}
	if r.Order == 0 {
		return nil, errors.New("order is missing")
	}
	return SavedRedriveStates{r}, nil
}

func loadRedriveAudit(text []byte) (Result, error) {
	r := new(deadletter.Audit)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, err
	}
	amounts := []amount{{"lines", int64(r.Lines)}, {"bytes", r.Bytes}, {"tornBytes", r.TornBytes}}
	for _, c := range r.Counts {
		amounts = append(amounts, amount{"records of " + c.State.String(), c.Records})
	}
	if err := notNegative(amounts...); err != nil {
		return nil, err
	}
	return SavedRedriveAudit{r}, nil
}

func loadRedriveLint(text []byte) (Result, error) {
	r := new(deadletter.Lint)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, err
	}
	if len(r.Policies) == 0 {
		return nil, errors.New("policies is empty")
	}
	return SavedRedriveLint{r}, nil
}

func (s SavedRedriveStates) heading() string { return "States of a dead letter" }

func (s SavedRedriveStates) facts() []string { return []string{s.Order.String()} }

// summary says nothing: the states are no result.
func (s SavedRedriveStates) summary() []string { return []string{} }

func (s SavedRedriveAudit) heading() string { return "Dead letters: " + or(s.Journal, "journal") }

func (s SavedRedriveAudit) facts() []string { return []string{s.Order.String(), s.Basis} }

func (s SavedRedriveAudit) summary() []string {
	if len(s.Counts) == 0 {
		return nil
	}
	return []string{"dead letters of " + or(s.Journal, "a journal") + ": " + auditSum(s.Audit)}
}

func (s SavedRedriveLint) heading() string { return "Replay policies" }

func (s SavedRedriveLint) facts() []string { return []string{s.Basis} }

func (s SavedRedriveLint) summary() []string {
	var list []string
	for _, p := range s.Policies {
		for _, warning := range p.Warnings {
			list = append(list, "replay policy "+p.Policy.Name+": "+warning)
		}
	}
	return list
}
