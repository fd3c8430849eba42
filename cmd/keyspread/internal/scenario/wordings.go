package scenario

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	PropertyIgnored: {
		Risk: "{{if .Subject}}These Kafka properties are not simulated, and so have no effect on the result: {{.Subject}}." +
			"{{else}}With consumers.model: " + string(FIFO) + ", the properties under kafka are not simulated, and so have no effect " +
			"on the result.{{end}}",
		Advice: "{{if .Subject}}If they affect timing, check the result with keyspread verify." +
			"{{else}}If they affect timing, set consumers.model: kafka.{{end}}",
	},
	AssertionSkipped: {
		Risk: `The assertion "{{.Description}}" is not checked, because it matches no result.`,
		Remedies: []remedy.Remedy{
			{Text: "check its strategy, and the values of --strategy and --sweep", Flag: "sweep"},
		},
	},
}
