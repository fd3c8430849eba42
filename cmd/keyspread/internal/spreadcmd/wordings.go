package spreadcmd

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	UnusedLag: {
		Risk: `{{with .Subject}}Group {{.}} has{{else}}The consumers have{{end}} a lag of {{plural .Total "record"}}, with ` +
			"{{number .Count}} on partition {{.Partition}}. This result does not show it.",
		Advice: "To analyse it, run keyspread lag {{shell .Other}}",
	},
	unexplainedPairs: {
		Risk: "{{with .Subject}}Only keys with non-negative hashes match {{.}}{{else}}{{number .Count}} of " +
			`{{plural .Total "key-partition pair"}} match no detected client{{end}}.`,
		Advice: "Look for another producer, or for one that sets the partition itself{{if .Subject}}, perhaps with " +
			"abs(){{end}}.",
	},
	wrongPartitionCount: {
		Risk: `{{with .Count}}Ignored {{plural . "key-partition pair"}} beyond the given partition count{{else}}These ` +
			`records were not written for {{plural .Partitions "partition"}}{{end}}.`,
		Remedies: []remedy.Remedy{
			{Text: "check whether partitions were added"},
			{Text: "run this without -p", Flag: "p", Or: true},
		},
	},
}
