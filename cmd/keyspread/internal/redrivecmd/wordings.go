package redrivecmd

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	UnsafeTopic: {
		Harm:   document.Loss,
		Risk:   "Records may be missing: {{.Description}}.",
		Advice: "Correct the configuration before more records arrive.",
	},
	DeletedLetters: {
		Harm:   document.Loss,
		Risk:   `The dead-letter topic has deleted up to {{plural .Count "unresolved record"}}, which can no longer be replayed from it.`,
		Advice: "Raise its retention.ms, and recover the records from their original topic.",
	},
	ExpiringLetters: {
		Harm:   document.Loss,
		Risk:   "Kafka can delete unresolved records in less than two days, and they can then no longer be replayed.",
		Advice: "Raise {{with .Subject}}the retention.ms of topic {{.}}{{else}}the topic's retention.ms{{end}} now, or resolve them.",
	},
	FullTopic: {
		Harm: document.Loss,
		Risk: "Kafka may delete unresolved records in less than two days. If records arrive as in the last two days, " +
			"a partition will have {{bytes .Value}} before compression, and retention.bytes is {{bytes .Limit}}.",
		Advice: "Raise that limit now, or resolve the records.",
	},
	UnknownRetention: {
		Harm: document.Loss,
		Risk: "{{with .Subject}}Some dead letters are only references to records in topic {{.}}. That{{else}}The{{end}} " +
			"topic's configuration cannot be read, so Kafka may delete unresolved records at any time.",
		Advice: "{{if .Subject}}Check that it exists, and ask for the DescribeConfigs ACL on it." +
			"{{else}}Ask for the DescribeConfigs ACL on the dead-letter topic.{{end}}",
	},
	UnknownFailureTime: {
		Risk: `The time of the failure is unknown for {{plural .Count "record"}}, as with Kafka Connect and Streams, ` +
			"so the ages and the arrival rate use their own timestamps.",
		Advice: "Allow for that in the window of a policy.",
	},
	UnsafeStore: {
		Harm:   document.Disruption,
		Risk:   "Redis has {{.Subject}} {{.Other}}, so it can forget a settlement, and the record can then reach the handler:",
		Advice: "{{.Description}}.",
	},
	UnreadableHeaders: {
		Risk: `The headers of {{plural .Count "record"}} do not name the original topic, which a replay needs.`,
		Remedies: []remedy.Remedy{
			{Text: "for the class unknown-format, name that topic with redrive run --original-topic", Flag: "original-topic"},
		},
	},
	IdleGroup: {
		Risk:   "The replays are for group {{.Other}}, which has no visible member on topic {{.Subject}}, so they may not be processed.",
		Advice: "Start it. If it is running, you lack the Describe ACL on that group.",
	},
	UnverifiedStore: {
		Harm: document.Disruption,
		Risk: "{{if .Count}}The dedup store says that all records are already done." +
			"{{else if .Name.IsZero}}The dead letters do not name their dedup store." +
			"{{else}}The lookup found none of the keys, such as {{name .Name}}.{{end}} " +
			"If this is another consumer's store, records can be skipped or applied twice.",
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
		Risk: `{{with .Duration}}The policy selects records from {{printf "%.0f" .Hours}} hours.` +
			"{{else}}The policy selects records by age.{{end}} So it can include some whose cause is not fixed.",
		Advice: "Narrow it to one outage, with service, class, from and to.",
	},
	UnmatchedPolicy: {
		Risk:   `No record has {{.Variant}} {{printf "%q" .Subject}}, so that part of the policy selects nothing.`,
		Advice: `The journal contains: {{or .Other "none"}}.`,
	},
}
