package lag

import "github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"

func init() { words.Register(wordings) }

var wordings = words.Table{
	OtherTopics: {
		Risk: "The members of group {{.Subject}} also work on topic {{.Other}}, which this plan leaves out." +
			"{{if eq .Severity 1}} They are overloaded, and that topic may be the reason.{{end}}",
		Remedy: "Plan for each topic with its own rates, and add up the consumers{{if eq .Severity 1}}. To do so, add " +
			"--observe 0s{{end}}.",
	},
	ParallelPartitions: {
		Risk: "The partitions of a member of group {{.Subject}} advance side by side, as with sarama, Decaton or " +
			"other threads. None was faster than {{rate .Value}}, but the plan needs {{rate .Limit}} on one. With" +
			" threads, more consumers or partitions may not help.",
		Remedy: "If there are threads, give the time for one record with --processing-time.",
	},
	RoughRate: {
		Risk: "Group {{.Subject}} commits so rarely or irregularly that its measured throughput can be wrong by " +
			"over 10%.",
		Remedy: "Measure again with --observe {{duration .Duration}}.",
	},
	SlowerThanStated: {
		Risk: "A consumer of group {{.Subject}} processed only {{rate .Value}}, but the plan assumes {{rate " +
			".Limit}}, and is too small for that.",
		Remedy: "Unless the handler will become faster, remove --consumer-rate or --processing-time.",
	},
	BusierThanPlanned: {
		Risk: "The topic received {{rate .Value}} while group {{.Subject}} was watched, but the plan is for a peak " +
			"of {{rate .Limit}}.",
		Remedy: `If that can last, add --rate {{printf "%.0f" .Value}}/s.`,
	},
	Unserved: {
		Risk:   "The plan is too small for group {{.Subject}}, whose consumers process {{rate .Value}}.",
		Remedy: "Plan for that group with --group, and take the higher partition count.",
	},
}
