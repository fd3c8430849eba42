package rebuildcmd

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	NeverCatchesUp: {
		Harm:   document.Disruption,
		Risk:   "With live traffic of {{rate .Value}}, the busiest partition never catches up, so the rebuild never ends.",
		Advice: "Use more partitions or faster workers.",
	},
}
