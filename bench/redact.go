package bench

import (
	"bytes"
	"encoding/json"
	"regexp"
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

// renameJSON redacts key, group and tenant names in a scenario or in strategy parameters.
func renameJSON(text json.RawMessage, rename Renaming) json.RawMessage {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var tree any
	if d.Decode(&tree) != nil {
		return text
	}
	text, _ = marshalUnescaped(rename.value(tree, ""))
	return text
}

// These patterns match the JSON paths that hold key or tenant names, such as ".workload.hot[].key".
var (
	keyPathRE    = regexp.MustCompile(`(\.keys\[\]|\[\].*\.key(s|Hex)?|\.groups\.name)$`)
	tenantPathRE = regexp.MustCompile(`\.(tenants|of)\[\]$`)
)

// value redacts the decoded JSON value at a path.
func (rename Renaming) value(v any, path string) any {
	switch v := v.(type) {
	case map[string]any:
		for name, field := range v {
			v[name] = rename.value(field, path+"."+name)
		}
	case []any:
		for i, item := range v {
			v[i] = rename.value(item, path+"[]")
		}
	case string:
		if keyPathRE.MatchString(path) {
			return rename.Key(v)
		}
		if tenantPathRE.MatchString(path) {
			return rename.Tenant(v)
		}
	}
	return v
}
