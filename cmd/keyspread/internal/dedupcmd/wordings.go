package dedupcmd

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	ShortTTL: {
		Harm:   document.Disruption,
		Risk:   "The TTL is too short, so a late redelivery can be applied twice.",
		Advice: "Use a TTL of {{duration .Duration}}.",
	},
	SharedKey: {
		Harm: document.Loss,
		Risk: "{{with .Subject}}The key is unsafe, because a second effect for the same {{.}} would be skipped." +
			`{{else}}The consumer lost {{plural .Count "message"}}, because another message had the same key.{{end}}`,
		Advice: "Use a unique business ID.",
	},
	ChangingKey: {
		Harm: document.Disruption,
		Risk: "{{with .Subject}}The key is unsafe, because a retry may have another {{.}}, and would then be applied twice." +
			`{{else}}The consumer applied {{plural .Count "message"}} twice, because the redelivery had another key.{{end}}`,
		Advice: "Use a stable business ID.",
	},
	DuplicatedInOutage: {
		Harm: document.Disruption,
		Risk: `The consumer applied {{plural .Total "message"}} twice ({{number .Count}} during the outage), because with ` +
			"fail-open it neither checks nor records a message while the store is down.",
		Advice: "Use fail-closed if a delay does less harm.",
	},
	ForgottenKey: {
		Harm: document.Disruption,
		Risk: `The consumer applied {{plural .Total "message"}} twice, because the hot tier no longer had the key. ` +
			"{{if not .Count}}The hot tier had lost its data." +
			"{{else if lt .Count .Total}}For {{number .Count}}, the TTL had expired, and for the others the hot tier had lost its data." +
			"{{else}}The TTL had expired.{{end}}",
		Advice: "{{if .Count}}Add a durable tier, or raise the TTL.{{else}}Add a durable tier.{{end}}",
	},
}
