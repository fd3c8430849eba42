package dedupcmd

import "github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"

func init() { words.Register(wordings) }

var wordings = words.Table{
	ShortTTL: {
		Risk:   "The TTL is too short, so a late redelivery can be applied twice.",
		Advice: "Use a TTL of {{duration .Duration}}.",
	},
	SharedKey: {
		Risk: "{{with .Subject}}The key is unsafe, because a second effect for the same {{.}} would be " +
			"skipped{{else}}{{number .Count}} lost, because another message had the same key{{end}}.",
		Advice: "Use a unique business ID.",
	},
	ChangingKey: {
		Risk: "{{with .Subject}}The key is unsafe, because a retry may have another {{.}}{{else}}{{number .Count}} " +
			"duplicated, because the redelivery had another key{{end}}.",
		Advice: "Use a stable business ID.",
	},
	DuplicatedInOutage: {
		Risk: "{{number .Total}} duplicated ({{number .Count}} during the outage), because fail-open checks and " +
			"records nothing.",
		Advice: "Use fail-closed if a delay does less harm.",
	},
	ForgottenKey: {
		Risk: "{{number .Total}} duplicated after {{if .Count}}the TTL{{if lt .Count .Total}} ({{number .Count}}) or " +
			"after {{end}}{{end}}{{if lt .Count .Total}}the hot tier lost its data{{end}}.",
		Advice: "Add a durable tier{{if .Count}}, or raise the TTL{{end}}.",
	},
}
