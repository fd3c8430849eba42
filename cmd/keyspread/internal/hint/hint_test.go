package hint

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

func fitterOf(words ...string) Fitter {
	root := &Command{Subcommands: []*Command{
		{Names: []string{"plan", "review"}, Flags: []string{"rate", "peak", "key"}},
		{Names: []string{"check"}, Flags: []string{"key"}},
		{Names: []string{"lag"}},
		{Names: []string{"redrive"}, Subcommands: []*Command{
			{Names: []string{"archive"}, Flags: []string{"store-name", "settled"}},
			{Names: []string{"run"}, Flags: []string{"store-name", "lookup"}},
		}},
	}}
	return Fitter{root, root.Find(words)}
}

func TestHintsFitTheCommand(t *testing.T) {
	unused := exit.Usagef("no table; give it with --store-name, or ask with --lookup 'x', or archive without --settled")
	archive, replay := fitterOf("redrive", "archive").FitError(unused), fitterOf("redrive", "run").FitError(unused)
	assert.Error(t, archive, "no table; give it with --store-name, or archive without --settled")
	assert.Error(t, replay, "no table; give it with --store-name, or ask with --lookup 'x'")
	assert.Equal(t, exit.Code(archive), exit.Usage)
	assert.Error(t, fitterOf("lag").FitError(errors.New("bad; use --key 1; fix it")), "bad; fix it")

	const text = "Key --x is 1.5 times too large. Add --rate 1/s, or wait. Use --peak 1s. Try keyspread plan --peak 1s."
	assert.Equal(t, fitterOf("plan").Finding(text), text)
	assert.Equal(t, fitterOf("check").Finding(text), "Key --x is 1.5 times too large. Wait. Try keyspread plan --peak 1s.")
}
