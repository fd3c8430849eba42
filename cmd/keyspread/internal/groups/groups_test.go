package groups

import (
	"io"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/console"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
)

func TestSavedTable(t *testing.T) {
	const stdin = "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\n" +
		"audit orders 0 90000 90000 0 a /192.0.2.1 a\n" +
		"billing orders 0 10000 90000 80000 b /192.0.2.2 b\n"
	for selected, want := range map[string][]string{"": {"billing", "audit"}, "audit": {"audit"}} {
		r := &source.Reader{Stdin: strings.NewReader(stdin), Console: console.New(io.Discard, "")}
		found, err := Options{Group: selected}.InTables(t.Context(), r, []string{"-"}, 0)
		assert.NilError(t, err)
		var names []string
		for _, g := range found {
			names = append(names, g.Name)
		}
		assert.DeepEqual(t, names, want)
	}
}

func TestTablesThatCannotShowLag(t *testing.T) {
	for _, paths := range [][]string{{"a.txt", "a.txt"}, {"scenario.yaml"}} {
		_, err := Options{}.InTables(t.Context(), new(source.Reader), paths, 0)
		assert.Equal(t, exit.Code(err), exit.Usage, paths)
	}
}
