package verify

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	MissedSchedule: {
		Risk: "The {{.Variant}} handled {{percent .Value}} of the records late, by up to {{seconds .Duration}}. The machine or " +
			"the broker could not keep the schedule, so the measured latencies can be too high.",
		Advice: "Lower the rates, or use an idle machine.",
	},
	UnknownGroupSettings: {
		Risk:   "The broker's group settings cannot be read, so they may differ from the scenario.",
		Advice: "Allow DescribeConfigs on the cluster.",
	},
	OtherAssignment: {
		Risk:   "With {{.Subject}}, members may get different partitions from those simulated, so their loads can differ.",
		Advice: "For the same assignment, set consumers.assignor=range.",
	},
	NotDeleted: {
		Risk: "Temporary topics or groups remain on the broker. Could not delete {{.Description}}.",
		Remedies: []remedy.Remedy{
			{
				Text: "use kafka-topics.sh --delete and kafka-consumer-groups.sh --delete",
				Flag: "delete", Command: "kafka-topics.sh",
			},
		},
	},
}
