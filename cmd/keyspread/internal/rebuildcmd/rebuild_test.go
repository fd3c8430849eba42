package rebuildcmd

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

func newRequest(t *testing.T, path string, set ...string) *Request {
	source, _ := cmdtest.Reader(t, "")
	return &Request{Source: source, Path: path, Set: append([]string{"history.entities.count=200"}, set...)}
}

func run(t *testing.T, path string, set ...string) *Result {
	t.Helper()
	r, err := newRequest(t, path, set...).Run(t.Context())
	assert.NilError(t, err)
	return r
}

func TestView(t *testing.T) {
	r := run(t, DefaultScenario, "partitions=3")
	d := View(r)
	cmdtest.Golden(t, "ledger", cmdtest.Transcript(t, d)+cmdtest.Dump(d.Result)+"\n")
}

func TestWordsOfTheAdvice(t *testing.T) {
	var text strings.Builder
	for _, args := range []string{
		"catalog live=4000/s",
		"catalog readModels.changes=0/y readModels.audit=what",
		"catalog readModels.back=30d cdc.snapshot=false",
		"ledger canRunEventStore=false live=40000/s",
		"ledger readModels.count=2 cdc.reasonColumn=true",
		"ledger readModels.changes=0.9/y readModels.audit=none",
		"ledger cdc.retention=5y cdc.snapshot=false canRunEventStore=false readModels.audit=what",
	} {
		fields := strings.Fields(args)
		d := View(run(t, fields[0], fields[1:]...))
		d.Tables = nil
		fmt.Fprintf(&text, "=== %s\n%s\n", args, cmdtest.Encode(t, document.Text, d))
	}
	cmdtest.Golden(t, "advice", text.String())
}

func TestAShownScenarioCanBeReadAgain(t *testing.T) {
	var file strings.Builder
	assert.NilError(t, newRequest(t, "catalog").Show(t.Context(), &ui.Writer{Stdout: &file}))
	assert.DeepEqual(t, run(t, cmdtest.File(t, "mine.yaml", file.String())).Times, run(t, "catalog").Times)
	assert.ErrorContains(t, newRequest(t, "ledgr").Show(t.Context(), nil), `"ledgr"`)
}

func TestMistakesAreUsageErrors(t *testing.T) {
	for want, o := range map[string]*Request{`"ledgr"`: newRequest(t, "ledgr"),
		"--set": newRequest(t, "ledger", "partitions=-1")} {
		_, err := o.Run(t.Context())
		assert.ErrorContains(t, err, want)
		assert.Equal(t, exit.Code(err), exit.Usage)
	}
}

func TestLimitsAreInclusive(t *testing.T) {
	ledger(t, "readModels.count=10000", "history.events=1000000000000", "history.entities.count=20000000", "partitions=10000",
		"readModels.at=7y", "readModels.changes=1000000/y", "history.intents[0].weight=1000000000000")
	for _, set := range []string{
		"readModels.count=10001", "history.events=1000000000001", "history.entities.count=20000001", "partitions=10001",
		"readModels.changes=1000001/y", "history.intents[0].weight=1000000000001", "history.intents[0].weight=0",
	} {
		_, err := newRequest(t, "ledger", set).Run(t.Context())
		path, _, _ := strings.Cut(set, "=")
		assert.ErrorContains(t, err, path)
	}
}
