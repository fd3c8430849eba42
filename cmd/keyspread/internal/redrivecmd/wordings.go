package redrivecmd

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	UnsafeTopic: {
		Risk:   "Records may be missing: {{.Description}}.",
		Advice: "Correct the configuration before more records arrive.",
	},
	DeletedLetters: {
		Risk:   `The topic deleted up to {{plural .Count "unresolved record"}}.`,
		Advice: "Raise its retention.ms, and recover the records from their original topic.",
	},
	UnknownFailureTime: {
		Risk: `The time of the failure is unknown for {{plural .Count "record"}}, as with Kafka Connect and Streams, ` +
			"so the ages and the arrival rate use their own timestamps.",
		Advice: "Allow for that in the window of a policy.",
	},
	UnsafeStore: {
		Risk:   "Redis has {{.Subject}} {{.Other}}:",
		Advice: "{{.Description}}.",
	},
	UnreadableHeaders: {
		Risk: `The headers of {{plural .Count "record"}} do not say where to replay to.`,
		Remedies: []remedy.Remedy{
			{Text: "for the class unknown-format, give run the topic with --original-topic", Flag: "original-topic"},
		},
	},
	OtherGroups: {
		Risk: "These groups read topic {{.Subject}} and receive the replays too: {{.Other}}.",
		Advice: "Check that each group that did not fail is idempotent, or skips the replays; see keyspread guide " +
			"redrive.",
	},
	IdleGroup: {
		Risk:   "The replays are for group {{.Other}}, which has no visible member on topic {{.Subject}}.",
		Advice: "Start it. If it is running, you lack the Describe ACL on groups, and other groups may be hidden too.",
	},
	UnverifiedStore: {
		Risk: "{{if .Count}}All records are already done{{else if .Name.IsZero}}The dead letters do not name their " +
			"dedup store{{else}}The lookup found none of the keys, such as {{name .Name}}{{end}}.",
		Advice: "{{if .Name.IsZero}}Check that the store is this consumer's.{{end}}",
		Remedies: []remedy.Remedy{
			{
				Text: "{{if not .Name.IsZero}}check that the store is this consumer's, and that --key selects the ID that " +
					"it stores{{end}}",
				Flag: "key",
			},
		},
	},
	BroadPolicy: {
		Risk: `The policy selects records {{with .Duration}}from {{printf "%.0f" .Hours}} hours{{else}}by age{{end}}, ` +
			"so it can include some whose cause is not fixed.",
		Advice: "Narrow it to one outage, with service, class, from and to.",
	},
	UnmatchedPolicy: {
		Risk:   `No record has {{.Variant}} {{printf "%q" .Subject}}.`,
		Advice: `The journal contains: {{or .Other "none"}}.`,
	},
}
