package spreadcmd

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	UnusedLag: {
		Risk: `The input also shows a lag of {{plural .Total "record"}}, with {{number .Count}} on partition {{.Partition}}. ` +
			"{{with .Subject}}That is the lag of group {{.}}. {{end}}This result does not show it.",
		Advice: "To analyse it, run keyspread lag {{path .Other}}",
	},
	unexplainedPairs: {
		Risk: "{{with .Subject}}Only keys with non-negative hashes match {{.}}." +
			`{{else}}No detected client explains {{number .Count}} of {{plural .Total "key-partition pair"}}.{{end}} ` +
			"So the partitions of some keys cannot be predicted.",
		Advice: "Look for another producer, or for one that sets the partition itself." +
			"{{if .Subject}} It may apply abs() to the hash.{{end}}",
	},
	wrongPartitionCount: {
		Risk: `{{with .Count}}The result ignores {{plural . "key-partition pair"}} beyond the given partition count.` +
			`{{else}}These records were not written for {{plural .Partitions "partition"}}.{{end}}`,
		Remedies: []remedy.Remedy{
			{Text: "check whether partitions were added"},
			{Text: "run this without -p", Flag: "p", Or: true},
		},
	},
}
