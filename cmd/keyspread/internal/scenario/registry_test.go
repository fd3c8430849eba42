package scenario_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// Every strategy needs a description that also appears in the schema.
func TestStrategiesAreRegistered(t *testing.T) {
	schema := string(scenario.Schema())
	var names []string
	for _, s := range scenario.Strategies() {
		names = append(names, s.Name)
		if !strings.HasSuffix(s.Help, ".") || !strings.Contains(schema, s.Help) {
			t.Errorf("%s: description %q is not a sentence or is missing from the schema", s.Name, s.Help)
		}
		var spec scenario.Spec
		spec.Choose(s.Name)
		if spec.Name != s.Name || spec.Label() != s.Name || !json.Valid(spec.Parameters()) {
			t.Errorf("%s: label %s, parameters %s", s.Name, spec.Label(), spec.Parameters())
		}
	}
	if got, want := strings.Join(names,
		" "), "key-hash no-key round-robin sticky salted pinned isolated overflow two-choices w-choices d-choices threads share-group quota fair-queue dedicated per-tenant shuffle-shard"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
