package scan

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

func init() { words.Register(wordings) }

const planForIt = "to plan for it, add --since {{time .Time}} --until {{time (.Time.Add .Duration)}}"

var wordings = words.Table{
	UnknownPolicy: {
		Harm: document.Disruption,
		Risk: "The topic's cleanup.policy could not be read. If it is compacted, no key may move, because the key's old value " +
			"would stay on the old partition.",
		Remedies: []remedy.Remedy{
			{Text: "ask for the DescribeConfigs ACL"},
			{Text: "add --compacted if it is, and --compacted=false if not", Flag: "compacted", Or: true},
		},
	},
	UnreadPeak: {
		Harm: document.Disruption,
		Risk: `The plan leaves out a peak on {{.Time.Format "2006-01-02"}}, when the topic received {{rate .Value}} ` +
			"for a minute (measured by offsets), against {{rate .Limit}} recently. It can be too small for such a peak.",
		Remedies: []remedy.Remedy{
			{Text: planForIt, Flag: "since"},
			{Text: "{{if blocks .}}state the peak with --rate{{end}}", Flag: "rate", Or: true},
		},
	},
	UnreadHotKey: {
		Harm: document.Disruption,
		Risk: `The plan leaves out a minute on {{.Time.Format "2006-01-02"}} in which one key may have sent {{rate .Value}} ` +
			"(measured by offsets).{{if blocks .}} Such a key would overload its consumer.{{end}}",
		Remedies: []remedy.Remedy{
			{Text: planForIt, Flag: "since"},
			{Text: "read the whole day with --since 1d", Flag: "since", Or: true},
		},
	},
	StrayTimes: {
		Risk: wording.If(beforeSince) + `Timestamps are out of order, so the scan includes {{plural .Count "record"}} from before --since.` +
			wording.ElseIf(beforeUntil) + `Timestamps are out of order, so the scan misses at least {{plural .Count "record"}} from ` +
			"before --until." +
			`{{else}}Timestamps are missing or out of order, so rates and replays leave out {{plural .Count "record"}}.{{end}}`,
		Advice: "{{if .Variant}}Check the clocks of the producers, or choose a later time." +
			"{{else}}Check the clocks of the producers.{{end}}",
	},
	MissingField: {
		Risk: `The selected {{.Variant}} is missing in {{plural .Count "record"}}. Such a record counts as having no {{.Variant}}.`,
		Remedies: []remedy.Remedy{
			{Text: wording.If(KeyMissing) + "check the field in --key{{end}}", Flag: "key"},
			{Text: wording.If(tenantMissing) + "check the field in --tenant{{end}}", Flag: "tenant"},
		},
	},
	UnrankedTopic: {
		Risk: "{{if .Subject}}Topic {{.Subject}} is left out: {{.Description}}." +
			"{{else}}Some sizes are unknown, so a topic with uneven bytes can rank too low.{{end}}",
		Advice: "{{if .Subject}}Try again when all brokers are reachable." +
			"{{else}}Try again when all brokers are reachable, and the user has the Describe ACL on the cluster.{{end}}",
	},
	Aborted: {
		Risk: profile.ByOffsets +
			"{{if blocks .}}The counts leave out {{share .Count .Total}} of the records, whose transactions were aborted or which " +
			"compaction has removed." +
			"{{else}}The counts leave out {{share .Count .Total}} of the records, whose transactions were aborted.{{end}} " +
			"A read_committed group never sees aborted records, but Java's default is read_uncommitted.",
		Remedies: []remedy.Remedy{
			{Text: "for such a group, add -X isolation.level=read_uncommitted", Flag: "X"},
		},
	},
	OpenTransaction: {
		Risk: profile.ByOffsets + `An open transaction hides the last {{plural .Count "offset"}}, so the counts are too low.` +
			"{{if .Total}} The hidden offsets are mostly on partition {{.Partition}}.{{end}}",
		Remedies: []remedy.Remedy{
			{Text: "run this again when it has ended"},
			{Text: "{{if .Total}}scan with -X isolation.level=read_uncommitted{{end}}", Flag: "X", Or: true},
		},
	},
}
