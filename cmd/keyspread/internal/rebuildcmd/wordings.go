package rebuildcmd

import "github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"

func init() { words.Register(wordings) }

var wordings = words.Table{
	NeverCatchesUp: {
		Risk:   "With live traffic of {{rate .Value}}, the busiest partition never catches up.",
		Advice: "Use more partitions or faster workers.",
	},
}
