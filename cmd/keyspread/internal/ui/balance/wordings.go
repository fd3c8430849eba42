package balance

import "github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"

func init() { words.Register(wordings) }

var wordings = words.Table{
	degradedCluster: {
		Risk:   `The input has {{plural .Count (printf "%s partition" .Variant)}}, so the loads of the brokers will change.`,
		Advice: "Describe the topics again when all replicas are in sync.",
	},
}
