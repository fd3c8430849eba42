package lag

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/wording"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	OtherTopics: {
		Risk: "The members of group {{.Subject}} also work on topic {{.Other}}, which this plan leaves out." +
			"{{if eq .Severity 1}} They are overloaded, and that topic may be the reason.{{end}}",
		Advice: "Plan for each topic with its own rates, and add up the consumers.",
		Remedies: []remedy.Remedy{
			{Text: "{{if eq .Severity 1}}to do so, add --observe 0s{{end}}", Flag: "observe"},
		},
	},
	ParallelPartitions: {
		Risk: "The partitions of a member of group {{.Subject}} advance side by side, as with sarama, Decaton or " +
			"other threads. None was faster than {{rate .Value}}, but the plan needs {{rate .Limit}} on one. With" +
			" threads, more consumers or partitions may not help.",
		Remedies: []remedy.Remedy{
			{Text: "if there are threads, give the time for one record with --processing-time", Flag: "processing-time"},
		},
	},
	RoughRate: {
		Risk: "Group {{.Subject}} commits so rarely or irregularly that its measured throughput can be wrong by " +
			"over 10%.",
		Remedies: []remedy.Remedy{
			{Text: "measure again with --observe {{duration .Duration}}", Flag: "observe"},
		},
	},
	SlowerThanStated: {
		Risk: "A consumer of group {{.Subject}} processed only {{rate .Value}}, but the plan assumes {{rate " +
			".Limit}}, and is too small for that.",
		Remedies: []remedy.Remedy{
			{Text: "unless the handler will become faster, remove --consumer-rate or --processing-time", Flag: "consumer-rate"},
		},
	},
	BusierThanPlanned: {
		Risk: "The topic received {{rate .Value}} while group {{.Subject}} was watched, but the plan is for a peak " +
			"of {{rate .Limit}}.",
		Remedies: []remedy.Remedy{
			{
				Text: `if that can last, add --rate {{printf "%.0f" .Value}}/s` +
					wording.If(peakFromMean) + " without --peak-factor{{end}}",
				Flag: "rate",
			},
		},
	},
	Unserved: {
		Risk: "The plan is too small for group {{.Subject}}, whose consumers process {{rate .Value}}.",
		Remedies: []remedy.Remedy{
			{Text: "plan for that group with --group, and take the higher partition count", Flag: "group"},
		},
	},
}
