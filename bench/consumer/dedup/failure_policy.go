package dedup

import "fmt"

// A FailurePolicy selects what happens while a store is unavailable. It has no default, because
// only the application knows whether duplicates or delays are worse. See [Guard] for how policies
// combine, and [WithTimeout] for hung stores.
type FailurePolicy uint8

const (
	// FailOpen applies effects without a claim, using token 0. They are not recorded, so
	// duplicates can also occur after the outage. A [TwoTier] continues with whichever tier is up.
	FailOpen FailurePolicy = iota + 1
	// FailClosed makes messages wait until the required stores recover.
	FailClosed
	// DurableOnly tolerates a hot tier failure but waits for the durable tier. It requires
	// [ClaimsDurable]. A [Guard] treats it as FailClosed.
	DurableOnly
)

var policyNames = [...]string{FailOpen: "fail-open", FailClosed: "fail-closed", DurableOnly: "durable-only"}

// ParseFailurePolicy parses fail-open, fail-closed or durable-only.
func ParseFailurePolicy(text string) (FailurePolicy, error) {
	for policy, name := range policyNames {
		if name != "" && name == text {
			return FailurePolicy(policy), nil
		}
	}
	if text == "" {
		return 0, FailurePolicy(0).Validate()
	}
	return 0, fmt.Errorf("failure policy %q: choose fail-open, fail-closed or durable-only", text)
}

// Validate returns an error if the policy is unset or unknown.
func (w FailurePolicy) Validate() error {
	if w >= FailOpen && int(w) < len(policyNames) {
		return nil
	}
	if w == 0 {
		return fmt.Errorf("the failure policy has no default: choose fail-open, fail-closed or durable-only")
	}
	return fmt.Errorf("failure policy %d: choose fail-open, fail-closed or durable-only", uint8(w))
}

// String returns the name accepted by [ParseFailurePolicy].
func (w FailurePolicy) String() string {
	if w.Validate() != nil {
		return fmt.Sprintf("FailurePolicy(%d)", uint8(w))
	}
	return policyNames[w]
}

// MarshalText implements encoding.TextMarshaler.
func (w FailurePolicy) MarshalText() ([]byte, error) {
	if err := w.Validate(); err != nil {
		return nil, err
	}
	return []byte(w.String()), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (w *FailurePolicy) UnmarshalText(text []byte) error {
	read, err := ParseFailurePolicy(string(text))
	if err != nil {
		return err
	}
	*w = read
	return nil
}
