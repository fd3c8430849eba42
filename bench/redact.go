package bench

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// A Renaming says what stands for names.
type Renaming struct {
	Key    func(string) string // of keys and groups
	Tenant func(string) string
}

// Rename replaces the names of keys, groups and tenants that the scenario, the
// parameters of strategies, swept values and assertions hold, and those of tenants in
// the results.
func (o *Outcome) Rename(rename Renaming) {
	o.Scenario = renameJSON(o.Scenario, rename)
	var names []string // what was swept and its new name, in turn
	for _, r := range o.Results {
		r.Parameters = renameJSON(r.Parameters, rename)
		r.renameTenants(rename.Tenant)
		for i, s := range r.Sweep {
			if s.Private() {
				r.Sweep[i].Value = rename.Key(s.Value)
				names = append(names, "="+s.Value, "="+r.Sweep[i].Value)
			}
		}
	}
	swept := longestFirst(names)
	for _, r := range o.Results {
		r.Label = swept.Replace(r.Label)
	}
	for i, b := range o.Violations {
		o.Violations[i].Label, o.Violations[i].Assertion = swept.Replace(b.Label), swept.Replace(b.Assertion)
	}
}

// renameTenants replaces the names of tenants, also where topics have them.
func (r *Result) renameTenants(rename func(string) string) {
	for i := range r.NoisyTenants {
		r.NoisyTenants[i].Tenant = rename(r.NoisyTenants[i].Tenant)
	}
	for i := range r.TenantLoads {
		t := &r.TenantLoads[i]
		if t.Tenant = rename(t.Tenant); t.Noisy != "" {
			t.Noisy = rename(t.Noisy)
		}
	}
	for i := range r.Load {
		if l := &r.Load[i]; r.Strategy == "dedicated" && l.Topic != "" {
			l.Topic = rename(l.Topic)
		}
	}
}

// longestFirst returns a replacer of pairs that takes the longest name where one
// begins with another.
func longestFirst(pairs []string) *strings.Replacer {
	var list [][]string
	for pair := range slices.Chunk(pairs, 2) {
		list = append(list, pair)
	}
	slices.SortStableFunc(list, func(a, b []string) int { return len(b[0]) - len(a[0]) })
	return strings.NewReplacer(slices.Concat(list...)...)
}

// groupName stands for the field name of groups while JSON is rewritten: keys begin
// with it.
const groupName = "groups.name"

// renameJSON returns JSON in which the texts of lists named keys, and of key within a
// list, are replaced, and those of lists of tenants. Fields keep their order.
func renameJSON(text json.RawMessage, rename Renaming) json.RawMessage {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var out bytes.Buffer
	if err := rewrite(d, &out, "", false, rename); err != nil {
		return text // it is no JSON, and holds nothing of ours
	}
	return out.Bytes()
}

// rewrite copies a value that stands in a field, or in a list of that field.
func rewrite(d *json.Decoder, out *bytes.Buffer, field string, inList bool, rename Renaming) error {
	t, err := d.Token()
	if err != nil {
		return err
	}
	switch t := t.(type) {
	case json.Delim:
		out.WriteByte(byte(t))
		for first := true; d.More(); first = false {
			if !first {
				out.WriteByte(',')
			}
			name := field
			if t == '{' {
				key, err := d.Token()
				if err != nil {
					return err
				}
				name, _ = key.(string)
				writeJSON(out, name)
				out.WriteByte(':')
				if field == "groups" && name == "name" {
					name = groupName
				}
			}
			if err := rewrite(d, out, name, inList || t == '[', rename); err != nil {
				return err
			}
		}
		end, err := d.Token()
		if err != nil {
			return err
		}
		out.WriteByte(byte(end.(json.Delim)))
		return nil
	case string:
		switch {
		case inList && (field == "keys" || field == "key") || field == groupName:
			t = rename.Key(t)
		case inList && (field == "tenants" || field == "of"): // of victims
			t = rename.Tenant(t)
		}
		writeJSON(out, t)
		return nil
	}
	writeJSON(out, t)
	return nil
}

func writeJSON(out *bytes.Buffer, v any) {
	text, err := marshalUnescaped(v)
	if err != nil {
		panic(err) // it came from JSON
	}
	out.Write(text)
}
