package remedy

import (
	"errors"
	"io"
	"testing"

	"gotest.tools/v3/assert"
)

func TestFixKeepsTheRemediesOfTheCommand(t *testing.T) {
	remedies := []Remedy{
		{Text: "give it with --store-name", Flag: "store-name"},
		{Text: "ask with --lookup", Flag: "lookup", Or: true},
		{Text: "archive without --settled", Flag: "settled", Or: true},
	}
	problem := errors.New("no table")
	assert.Error(t, Flags{"store-name": true, "settled": true}.Fix(problem, remedies...),
		"no table; give it with --store-name, or archive without --settled")
	assert.Error(t, Flags{"lookup": true}.Fix(problem, remedies...), "no table; ask with --lookup")
	assert.Error(t, Flags{}.Fix(problem, remedies...), "no table")
	assert.ErrorIs(t, All.Fix(io.EOF, remedies...), io.EOF)
}

func TestSentences(t *testing.T) {
	remedies := []Remedy{
		{Text: "use --peak-window 1s", Flag: "peak-window"},
		{Text: ""},
		{Text: "add --rate 1/s", Flag: "rate"},
		{Text: "wait", Or: true},
		{Text: "try keyspread plan --peak-window 1s", Flag: "peak-window", Command: "keyspread plan"},
	}
	assert.Equal(t, All.Sentences(remedies...), "Use --peak-window 1s. Add --rate 1/s, or wait. Try keyspread plan --peak-window 1s.")
	// The alternative to a remedy that is left out must not join the sentence before.
	assert.Equal(t, Flags{"peak-window": true}.Sentences(remedies...), "Use --peak-window 1s. Wait. Try keyspread plan --peak-window 1s.")
	assert.Equal(t, Flags{}.Text(remedies...), "wait; try keyspread plan --peak-window 1s")
}
