package rebuild

import (
	"io"
	"strings"
	"testing"
)

func TestInvalidScenarios(t *testing.T) {
	content, _, err := Embedded("ledger")
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(content)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct{ old, new, want string }{
		{"back: 7y, ", "", "readModels.back"},
		{"count: 3, ", "", "readModels.count"},
		{"changes: 1/y, ", "", "readModels.changes"},
		{"changes: 1/y, ", "changes: often, ", `"often"`},
		{"readModels:", "models:", `unknown field "models"`},
		{"back: 7y", "back: 7", "7"},
		{"at: 5y", "at: 8y", "readModels.at"},
		{"growTo: 18", "growTo: 6", "growTo: 6 is not above"},
		{"amount=0", "amount=none", "the default of amount"},
		{"[id, amount]", "[a, b, c, d, e, f, g, h, i]", "versions[2].fields: has 9"},
		{"[id, amount]", "[id, id]", `version 3 has "id" twice`},
		{"change: rename", "change: renamed", `"renamed"`},
		{"zipf:1", "zipf:0", "zipf"},
	} {
		changed := strings.Replace(string(text), row.old, row.new, 1)
		if changed == string(text) {
			t.Fatalf("the ledger has no %q", row.old)
		}
		_, err := Read(strings.NewReader(changed), "ledger.yaml", nil)
		if err == nil || !strings.Contains(err.Error(), row.want) || !strings.Contains(err.Error(), "ledger.yaml:") {
			t.Errorf("%q instead of %q: %v", row.new, row.old, err)
		}
	}
}

func TestDays(t *testing.T) {
	for text, want := range map[string]Days{"7y": 2555, "0.5y": 182.5, "30d": 30, "12h": 0.5, "1d12h": 1.5} {
		var d Days
		if err := d.UnmarshalText([]byte(text)); err != nil || d != want {
			t.Errorf("%s: %v days, %v", text, float64(d), err)
		}
	}
	for d, want := range map[Days]string{2555: "7y", 30: "30d", 0.5: "0.5d", 400: "400d"} {
		if got := d.String(); got != want {
			t.Errorf("%v is written %s, want %s", float64(d), got, want)
		}
	}
}
