package views

import (
	"github.com/keyspread/keyspread/bench/finding"
)

const ignorePartitions = "ignore the measured partitions with --columns partition=-."

// wordings is the only place that turns a code into sentences.
var wordings = map[finding.Code]wording{
	// Traffic and its input.
	finding.Unexplained: {
		"No known partitioner explains the partitions of the input, so simulated loads do not describe this topic. " +
			"At least {{share .Count .Total}} of the records are elsewhere than {{.Subject}} puts them, as with a " +
			"custom partitioner or several clients. The measured imbalance is {{ratio .Value}}.",
		"Make all producers use one partitioner. To simulate that, " + ignorePartitions,
	},
	finding.WrongClient: {
		"The input was written by {{.Other}}, and not by {{.Subject}}, which puts {{share .Count .Total}} of the " +
			"records on other partitions. The measured imbalance is {{ratio .Value}}.",
		"To describe today's topic, set the client to {{.Other}}. To simulate {{.Subject}}, " + ignorePartitions,
	},
	finding.WrongEncoding: {
		"The producers serialise the keys as {{.Other}}, and not as {{.Subject}}, which puts " +
			"{{share .Count .Total}} of the records on other partitions. The measured imbalance is {{ratio .Value}}.",
		"To describe today's topic, set the key encoding to {{.Other}}. To simulate {{.Subject}}, " + ignorePartitions,
	},
	finding.UnevenNullKeys: {
		"Records without a key pile up on partition {{.Partition}}, but simulations spread them evenly. " +
			"The measured imbalance is {{ratio .Value}}.",
		"Give those records a key, or make their producers spread them. To simulate that, " + ignorePartitions,
	},

	// Scans of a topic.

	// Placement.

	// Simulations.

	// Plans.

	// Checks.

	// Other commands.

}
