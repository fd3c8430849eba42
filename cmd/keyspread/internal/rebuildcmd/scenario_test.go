package rebuildcmd

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

func TestInvalidScenarios(t *testing.T) {
	content, _, err := library.Open("ledger")
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(content)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct{ old, new, want string }{
		// How far back, how many read models and how often they change must be stated.
		{"back: 7y", "", "readModels.back: is missing"},
		{"count: 3", "", "readModels.count: is missing"},
		{"changes: 1/y", "", "readModels.changes: is missing"},

		{"changes: 1/y", "changes: often", `readModels.changes: "often"`},
		{"count: 3", "count: -3", "readModels.count: -3"},
		{"readModels:", "models:", `unknown field "models"`},
		{"back: 7y", "back: 7", "readModels.back"},
		{"at: 5y", "at: 8y", "readModels.at: 8y"},
		{"at: 5y", "at: 1s", "no event to replay"},
		{"audit: why", "audit: who", `readModels.audit: unknown value "who"`},
		{"events: 40000000", "events: 0", "history.events"},
		{"length: 7y", "", "history.length"},
		{"count: 100000", "count: 1e9", "history.entities.count: 1000000000"},
		{"zipf:1", "zipf:0", "history.entities.distribution"},
		{"weight: 0.5", "weight: 0", "history.intents[5].weight: 0"},
		{"retention: 30d", "retention: 0d", "cdc.retention"},
		{"partitions: 12", "partitions: 10001", "partitions: 10001"},
		{"rate: 5000/s", "", "rate: is missing"},
	} {
		changed := strings.Replace(string(text), row.old, row.new, 1)
		if changed == string(text) {
			t.Fatalf("the ledger has no %q", row.old)
		}
		_, err := readScenario(strings.NewReader(changed), "ledger.yaml", nil)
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
	for d, want := range map[Days]string{2555: "7y", 30: "30d", 0.5: "12h", 400: "400d"} {
		if got := d.String(); got != want {
			t.Errorf("%v is written %s, want %s", float64(d), got, want)
		}
	}
}

func FuzzReadScenario(f *testing.F) {
	ledger, err := os.ReadFile("ledger.yaml")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(ledger))
	f.Fuzz(func(t *testing.T, text string) {
		s, err := readScenario(strings.NewReader(text), "fuzz.yaml", nil)
		if _, placed := errors.AsType[*config.Error](err); !placed && (err != nil || s.History.Entities.Count < 1) {
			t.Errorf("got %+v, %v", s, err)
		}
	})
}
