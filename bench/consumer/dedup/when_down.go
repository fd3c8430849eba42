package dedup

import "fmt"

// FailurePolicy says what happens to a message while a store cannot be asked. There is no
// default: applying effects twice and not applying them for a while are both damage,
// and only the owner of the effect knows which is less. How that of a guard and that of
// two tiers work together is a table in [Guard].
//
// A store that hangs is not down until somebody stops waiting for it: see [WithTimeout].
type FailurePolicy uint8

const (
	// FailOpen applies the effect without a claim. Redeliveries during the outage
	// are applied again, and after it so are redeliveries of what was first seen
	// during it, since there is no record of that. Of two tiers the one that is up
	// decides alone. A guard passes token 0 to the effect: a receiver that fences by
	// tokens has to know what to do with it.
	FailOpen FailurePolicy = iota + 1
	// FailClosed applies nothing and acknowledges nothing until every store that is
	// needed for an answer is back: messages wait.
	FailClosed
	// DurableOnly goes on without a hot tier that is down, and waits for the durable
	// one as FailClosed does. It is a choice for two tiers whose claims are in the
	// durable one ([ClaimsDurable]): a guard has no second store to go on with, and
	// treats it as FailClosed.
	DurableOnly
)

var whenDownNames = [...]string{FailOpen: "fail-open", FailClosed: "fail-closed", DurableOnly: "durable-only"}

// ParseWhenDown reads fail-open, fail-closed or durable-only.
func ParseWhenDown(text string) (FailurePolicy, error) {
	for policy, name := range whenDownNames {
		if name != "" && name == text {
			return FailurePolicy(policy), nil
		}
	}
	if text == "" {
		return 0, FailurePolicy(0).Validate()
	}
	return 0, fmt.Errorf("when down %q: choose fail-open, fail-closed or durable-only", text)
}

// Validate reports a policy that was not chosen.
func (w FailurePolicy) Validate() error {
	if w >= FailOpen && int(w) < len(whenDownNames) {
		return nil
	}
	if w == 0 {
		return fmt.Errorf("what happens when the store is down is not set, and has no default: " +
			"choose fail-open (effects may happen twice), fail-closed (messages wait) or durable-only (go on without the hot tier)")
	}
	return fmt.Errorf("when down %d: choose fail-open, fail-closed or durable-only", uint8(w))
}

// String returns the name that ParseWhenDown reads.
func (w FailurePolicy) String() string {
	if w.Validate() != nil {
		return fmt.Sprintf("WhenDown(%d)", uint8(w))
	}
	return whenDownNames[w]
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
	read, err := ParseWhenDown(string(text))
	if err != nil {
		return err
	}
	*w = read
	return nil
}
