package bench

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// A Renaming maps private names to pseudonyms.
type Renaming struct {
	Key    func(string) string // also applied to group names
	Tenant func(string) string
}

// Rename redacts key, group and tenant names in the scenario, strategy parameters, labels and
// assertions, and tenant names in results. The caller must redact the results' KeyText fields and
// TenantDelays.
func (o *Outcome) Rename(rename Renaming) {
	o.Scenario = renameJSON(o.Scenario, rename)
	var names []string // old and new pairs for the replacer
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

// renameTenants also renames dedicated topics, which are named after their tenants.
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

// longestFirst returns a replacer that prefers the longest match.
func longestFirst(pairs []string) *strings.Replacer {
	var list [][]string
	for pair := range slices.Chunk(pairs, 2) {
		list = append(list, pair)
	}
	slices.SortStableFunc(list, func(a, b []string) int { return len(b[0]) - len(a[0]) })
	return strings.NewReplacer(slices.Concat(list...)...)
}

// groupName distinguishes groups.name, which prefixes keys, from other fields called name.
const groupName = "groups.name"

// renameJSON redacts key, group and tenant names in JSON and preserves the order of fields.
func renameJSON(text json.RawMessage, rename Renaming) json.RawMessage {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var out bytes.Buffer
	if err := rewrite(d, &out, "", false, rename); err != nil {
		return text
	}
	return out.Bytes()
}

// rewrite copies and redacts the next JSON value, which belongs to the given field.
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
		case inList && (field == "tenants" || field == "of"): // victims.of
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
		panic(err)
	}
	out.Write(text)
}
