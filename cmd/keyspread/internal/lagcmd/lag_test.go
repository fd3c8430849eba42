package lagcmd

import (
	"io"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

func TestSavedTable(t *testing.T) {
	const stdin = "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\n" +
		"audit orders 0 90000 90000 0 a /192.0.2.1 a\n" +
		"billing orders 0 10000 90000 80000 b /192.0.2.2 b\n"
	for selected, want := range map[string][]string{"": {"billing", "audit"}, "audit": {"audit"}} {
		r := &input.Reader{Stdin: strings.NewReader(stdin), Console: ui.NewConsole(io.Discard, "")}
		o := Request{Source: r, Sources: []string{"-"}, Groups: input.Groups{Group: selected}}
		found, err := o.Run(t.Context())
		assert.NilError(t, err)
		var names []string
		for _, g := range found.Groups {
			names = append(names, g.Name)
		}
		assert.DeepEqual(t, names, want)
	}
}

func TestTablesThatCannotShowLag(t *testing.T) {
	for _, paths := range [][]string{{"a.txt", "a.txt"}, {"scenario.yaml"}} {
		o := Request{Source: new(input.Reader), Sources: paths}
		_, err := o.Run(t.Context())
		assert.Equal(t, exit.Code(err), exit.Usage, paths)
	}
}
