package dedup

import (
	"errors"
	"fmt"
)

// A FailurePolicy selects what a [Guard] does while its store is unavailable. It has no default,
// because only the application knows whether duplicates or delays are worse. See [WithTimeout] for
// hung stores.
type FailurePolicy uint8

const (
	// FailOpen applies effects without a claim, using token 0. They are not recorded, so
	// duplicates can also occur after the outage.
	FailOpen FailurePolicy = iota + 1
	// FailClosed makes messages wait until the store recovers.
	FailClosed
)

// Validate returns an error if the policy is unset or unknown.
func (p FailurePolicy) Validate() error {
	switch p {
	case FailOpen, FailClosed:
		return nil
	case 0:
		return errors.New("the failure policy has no default: choose fail-open or fail-closed")
	}
	return fmt.Errorf("failure policy %d: choose fail-open or fail-closed", uint8(p))
}

// String returns "fail-open" or "fail-closed".
func (p FailurePolicy) String() string {
	switch p {
	case FailOpen:
		return "fail-open"
	case FailClosed:
		return "fail-closed"
	}
	return fmt.Sprintf("FailurePolicy(%d)", uint8(p))
}

// MarshalText implements encoding.TextMarshaler.
func (p FailurePolicy) MarshalText() ([]byte, error) {
	if err := p.Validate(); err != nil {
		return nil, err
	}
	return []byte(p.String()), nil
}
