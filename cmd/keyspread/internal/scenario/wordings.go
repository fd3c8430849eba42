package scenario

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	PropertyIgnored: {
		Risk: "Not simulated{{if not .Subject}} with consumers.model: " + string(FIFO) + "{{end}}, and therefore ignored: " +
			`{{or .Subject "kafka.*"}}.`,
		Advice: "If they affect timing, {{if not .Subject}}set consumers.model: kafka{{else}}check the result with " +
			"keyspread verify{{end}}.",
	},
	AssertionSkipped: {
		Risk: `The assertion "{{.Description}}" is not checked, because it matches no result.`,
		Remedies: []remedy.Remedy{
			{Text: "check its strategy, and the values of --strategy and --sweep", Flag: "sweep"},
		},
	},
}
