package scenario

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// flowOf writes a tree in YAML's flow style.
func flowOf(n *config.Node) string {
	var parts []string
	for _, item := range n.Items {
		parts = append(parts, flowOf(item))
	}
	for _, f := range n.Fields {
		parts = append(parts, f.Name+": "+flowOf(f.Value))
	}
	switch n.Kind {
	case config.List:
		return "[" + strings.Join(parts, ", ") + "]"
	case config.Map:
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return n.Text
}

// The frozen samples of the command cover each new name. These are the cases in which a migration could change a meaning.
func TestMigrationKeepsTheMeaning(t *testing.T) {
	const unchanged = ""
	for text, want := range map[string]string{
		"{randomSeed: 1, strategies: [{dedicated: {top: 2, partitions: 3, fair: true}}]}": "{seed: 1, strategies: " +
			"[{per-tenant: {fair: true, pools: [{top: 1, partitions: 3}, {top: 1, partitions: 3}]}}]}",
		"{strategies: [shared, {shared: {fair: true, quota: {rate: 1/s}}}]}": "{strategies: [key-hash, {fair-queue: {quota: {rate: 1/s}}}]}",

		"{seed: 1, strategies: [{dedicated: {top: 2}}]}":                    unchanged,
		"{randomSeed: 1, seed: 2}":                                          unchanged,
		"{consumers: {threads: 4}}":                                         unchanged,
		"{victims: {of: [a], above: 10}}":                                   unchanged,
		"{strategies: [{salted: {place: placed}}, {isolated: {salts: 2}}]}": unchanged,
		"{strategies: [{shared: {quota: {rate: 1/s}, salted: {top: 1}}}]}":  unchanged,
		"{consumers: 3, changes: 4, strategies: [[a], {dedicated: 5}]}":     unchanged,
	} {
		d, err := config.Parse(strings.NewReader(text), "s.yaml")
		assert.NilError(t, err)
		migrate(d)
		if want == unchanged {
			want = text
		}
		assert.Equal(t, flowOf(d.Root), want)
	}
}

func TestErrorInAMigratedFieldHasItsLine(t *testing.T) {
	const text = "name: a\nworkload: {duration: 1s, rate: 9/s, keys: 9}\nconsumers:\n  service: {rate: 9/s}\n  members: many\n"
	_, err := Read(strings.NewReader(text), "s.yaml", Options{})
	assert.ErrorContains(t, err, "s.yaml:5:")
}
