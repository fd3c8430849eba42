package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
)

// An Outcome is what a scenario gave.
type Outcome struct {
	Schema     string          `json:"schema"`
	Scenario   json.RawMessage `json:"scenario"` // with its defaults; it can be run again
	RandomSeed uint64          `json:"randomSeed"`
	Results    []*Result       `json:"results"`
	Violations []Violation     `json:"breaches"` // of assertions
}

// RunAll runs scenarios that a sweep has made of one file and joins their results.
func RunAll(ctx context.Context, scs []*Scenario, o RunOptions) (*Outcome, error) {
	first := scs[0]
	text, err := marshalUnescaped(first)
	if err != nil {
		return nil, fmt.Errorf("scenario %s: %w", first.Name, err)
	}
	text = bytes.ReplaceAll(text, []byte("$"), []byte("$$")) // as a scenario writes it: $NAME is a variable there
	out := &Outcome{Schema: ResultSchema, Scenario: text, RandomSeed: uint64(first.RandomSeed), Results: []*Result{}, Violations: []Violation{}}
	o.estimate(scs...)
	o.Estimate = nil
	for _, s := range scs {
		results, err := Run(ctx, s, o)
		if err != nil {
			return nil, err
		}
		out.Results = append(out.Results, results...)
		out.Violations = append(out.Violations, s.Breaches(results)...)
	}
	return out, nil
}

// marshalUnescaped is JSON in which <= stays as it is.
func marshalUnescaped(v any) (json.RawMessage, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSpace(b.Bytes()), nil
}

// A ScenarioInfo is what reports say of a scenario.
type ScenarioInfo struct {
	Name     string `json:"name"`
	Question string `json:"question"`
	Workload struct {
		Duration string `json:"duration"`
		Rate     string `json:"rate"`
		Key      string `json:"key"`
		Order    string `json:"order"`
	} `json:"workload"`
	Topic struct {
		Client string `json:"client"`
	} `json:"topic"`
	Consumers struct {
		Members int    `json:"members"`
		Threads string `json:"threads"`
	} `json:"consumers"`
}

// Info returns the most important fields of the scenario, as far as they are there.
func (o *Outcome) Info() ScenarioInfo {
	var h ScenarioInfo
	_ = json.Unmarshal(bytes.ReplaceAll(o.Scenario, []byte("$$"), []byte("$")), &h) // a file edited by hand: what is readable
	return h
}

// Entity returns what has an order: key, user, or tenant.
func (h ScenarioInfo) Entity() string {
	switch {
	case h.Workload.Order != "":
		return h.Workload.Order
	case h.Workload.Key == "session":
		return "user"
	}
	return "key"
}
