package deadletter

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/keyspread/keyspread/bench/config"
)

// A policyFile is a policy as files and results have it.
type policyFile struct {
	Name       string    `json:"name,omitempty"`
	ApprovedBy string    `json:"approvedBy,omitempty"`
	Service    string    `json:"service,omitempty"`
	Class      Class     `json:"class,omitempty"`
	From       Timestamp `json:"from,omitzero"`
	To         Timestamp `json:"to,omitzero"`
	Max        int       `json:"max,omitempty"`
	OlderThan  duration  `json:"olderThan,omitempty"`
}

// A duration is written as Go does: 90m, 36h.
type duration time.Duration

func (d duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

func (d *duration) UnmarshalText(text []byte) error {
	read, err := time.ParseDuration(string(text))
	if err != nil || read <= 0 {
		return fmt.Errorf("%q is not a time: want one as in 36h or 90m", text)
	}
	*d = duration(read)
	return nil
}

// MarshalJSON writes the policy with the fields of its file.
func (p Policy) MarshalJSON() ([]byte, error) {
	return json.Marshal(policyFile{p.Name, p.ApprovedBy, p.Service, p.Class, Timestamp(p.From), Timestamp(p.To), p.Max, duration(p.OlderThan)})
}

// UnmarshalJSON reads what MarshalJSON writes. Unsafe is not in it: whoever applies a
// policy has to insist anew.
func (p *Policy) UnmarshalJSON(text []byte) error {
	var f policyFile
	err := json.Unmarshal(text, &f)
	*p = f.policy()
	return err
}

func (f policyFile) policy() Policy {
	return Policy{
		Name: f.Name, ApprovedBy: f.ApprovedBy, Service: f.Service, Class: f.Class,
		From: Time(f.From), To: Time(f.To), Max: f.Max, OlderThan: time.Duration(f.OlderThan),
	}
}

// ReadPolicies reads the policies of a YAML file, one a document:
//
//	name: payments-down
//	approvedBy: on-call lead
//	service: payments
//	class: dependency-down
//	from: 2026-03-01T10:00:00Z
//	to: 2026-03-01T11:30:00Z
//	max: 500
//
// Each is valid, else the error is a [*config.Error] that names its line; if it is a
// policy that says too little it wraps [ErrBroad], too. Unsafe is that of all policies,
// see [Policy]. Name is the file's, for messages.
func ReadPolicies(r io.Reader, name string, unsafe bool) ([]*Policy, error) {
	documents, err := config.Parse(r, name)
	if err != nil {
		return nil, err
	}
	if len(documents) == 0 {
		return nil, &config.Error{Name: name, Problem: "no policy in it", Fix: "write name, approvedBy, service, class, from, to and max"}
	}
	var policies []*Policy
	names := map[string]bool{}
	for _, d := range documents {
		var f policyFile
		if err := d.Decode(&f); err != nil {
			return nil, err
		}
		p := f.policy()
		p.Unsafe = unsafe
		if wrong := (*PolicyError)(nil); errors.As(p.Validate(), &wrong) {
			e := d.ErrorAt(wrong.Field, wrong.Problem, wrong.Fix)
			e.Err = wrong
			return nil, e
		}
		if names[p.Name] {
			return nil, d.ErrorAt("name", config.Quote(p.Name)+" is there twice", "the journal tells policies apart by it: choose another")
		}
		names[p.Name] = true
		policies = append(policies, &p)
	}
	return policies, nil
}
