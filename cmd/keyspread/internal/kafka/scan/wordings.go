package scan

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/wording"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	UnknownPolicy: {
		Risk: "The topic's cleanup.policy could not be read. If it is compacted, no key may move.",
		Remedies: []remedy.Remedy{
			{Text: "ask for the DescribeConfigs ACL"},
			{Text: "add --compacted if it is", Flag: "compacted", Or: true},
		},
	},
	UnreadPeak: {
		Risk: `The plan leaves out a peak on {{.Time.Format "2006-01-02"}}, when the topic received {{rate .Value}} ` +
			"for a minute (measured by offsets), against {{rate .Limit}} recently.",
		Remedies: []remedy.Remedy{
			{Text: "to plan for it, add --since {{time .Time}} --until {{time (.Time.Add .Duration)}}", Flag: "since"},
		},
	},
	StrayTimes: {
		Risk: "Timestamps are {{if not .Variant}}missing or {{end}}out of order, so " +
			wording.If(beforeSince) + `the scan includes {{plural .Count "record"}} from before --since.` +
			wording.ElseIf(beforeUntil) + `the scan misses at least {{plural .Count "record"}} from before --until.` +
			`{{else}}rates and replays leave out {{plural .Count "record"}}.{{end}}`,
		Advice: "Check the clocks of the producers{{if .Variant}}, or choose a later time{{end}}.",
	},
	MissingField: {
		Risk: `The selected {{.Variant}} is missing in {{plural .Count "record"}}, counted as having none.`,
		Remedies: []remedy.Remedy{
			{Text: wording.If(KeyMissing) + "check the field in --key{{end}}", Flag: "key"},
			{Text: wording.If(tenantMissing) + "check the field in --tenant{{end}}", Flag: "tenant"},
		},
	},
	UnrankedTopic: {
		Risk: "{{if .Subject}}Topic {{.Subject}} is left out: {{.Description}}{{else}}Some sizes are unknown, so a topic " +
			"with uneven bytes can rank too low{{end}}.",
		Advice: "Try again when all brokers are reachable{{if not .Subject}}, and the user has the Describe ACL on the " +
			"cluster{{end}}.",
	},
	Aborted: {
		Risk: profile.ByOffsets + "The counts leave out {{share .Count .Total}} of the records, whose transactions were aborted" +
			"{{if eq .Severity 1}} or which compaction has removed{{end}}. A read_committed group never sees aborted " +
			"records, but Java's default is read_uncommitted.",
		Remedies: []remedy.Remedy{
			{Text: "for such a group, add -X isolation.level=read_uncommitted", Flag: "X"},
		},
	},
	OpenTransaction: {
		Risk: profile.ByOffsets + `An open transaction hides the last {{plural .Count "offset"}}{{if .Total}}, mostly on ` +
			"partition {{.Partition}}{{end}}.",
		Remedies: []remedy.Remedy{
			{Text: "run this again when it has ended"},
			{Text: "{{if .Total}}scan with -X isolation.level=read_uncommitted{{end}}", Flag: "X", Or: true},
		},
	},
}
