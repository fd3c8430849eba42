package profile

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	UnevenRetention: {
		Risk: "Retention has left some partitions a shorter history, which can hide a hot partition.",
		Remedies: []remedy.Remedy{
			{Text: "to compare equal periods, scan with --since {{time .Time}}", Flag: "since"},
		},
	},
	DifferentTopics: {
		Risk:   "The scans are of different topics, so the merged file has their keys, but not the partitions that they were on.",
		Advice: "For measured loads, analyse each scan by itself.",
	},
	ScanRemark: {
		Risk:   "An earlier release has noted about its scan: {{.Description}}.",
		Advice: "To see whether that changes the answer, scan the topic again.",
	},
	Compacted: {
		Risk: ByOffsets +
			"{{if .Subject}}In {{.Subject}}, {{share .Count .Total}} of the offsets of partition {{.Partition}} have no record." +
			"{{else}}{{share .Count .Total}} of the offsets have no record.{{end}} " +
			"{{if blocks .}}Compaction, retention or aborted transactions have removed records, so the counts understate the rate " +
			"and the hot keys." +
			"{{else}}If compaction or retention has removed them, the counts understate the rate and the hot keys.{{end}}",
		Remedies: []remedy.Remedy{
			{
				Text: "{{if .Time.IsZero}}read a period that is not compacted yet, as with --since in a scan{{else}}to " +
					"read only the intact part, scan with --since {{time .Time}}{{end}}",
				Flag: "since",
			},
			{Text: "{{if .Time.IsZero}}to keep such a period, raise min.compaction.lag.ms{{end}}"},
		},
	},
}

// ByOffsets begins the wording of a finding about offsets without a record, if those offsets change the imbalance.
const ByOffsets = "{{if and .Value (ne (ratio .Value) (ratio .Limit))}}" +
	"The busiest partition has {{ratio .Value}} the mean load by offsets, but {{ratio .Limit}} by the records read. {{end}}"
