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
		Risk:   "The scans are of different topics, so the profile has their keys but no partitions.",
		Advice: "For measured loads, analyse each scan by itself.",
	},
	Compacted: {
		Risk: ByOffsets + "{{share .Count .Total}} of the offsets{{with .Subject}} of partition {{$.Partition}} in " +
			"{{.}}{{end}} have no record. {{if eq .Severity 1}}Compaction, retention or aborted transactions have " +
			"removed records, so{{else}}If compaction or retention has removed them,{{end}} the counts understate " +
			"the rate and the hot keys.",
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
	"The imbalance is {{ratio .Value}} by offsets, but {{ratio .Limit}} as counted. {{end}}"
