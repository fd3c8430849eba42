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
	unexplainedPairs: {
		"{{number .Count}} of {{plural .Total \"key-partition pair\"}} match no detected client.",
		"Look for another producer, or for one that sets the partition itself.",
	},
	wrongPartitionCount: {
		"These records were not written for {{plural .Partitions \"partition\"}}.",
		"Check the count, and whether partitions were added since.",
	},
	outlyingPairs: {
		"Ignored {{plural .Count \"key-partition pair\"}} beyond the given partition count.",
		"If the topic has more partitions, run this without -p.",
	},
	tiedClients: {
		"{{.Subject}} and {{.Other}} agree on " +
			"{{if .Partitions}}every key, but would differ with {{.Partitions}} partitions{{else}}these keys{{end}}.",
		"{{if .Partitions}}Find out which one the producer uses before you add partitions." +
			"{{else}}Use a larger sample to tell them apart.{{end}}",
	},
	otherSignRule: {
		"Only keys with non-negative hashes match {{.Subject}}.",
		"Check how the producer removes the sign of the hash; it may use abs().",
	},

	// Simulations.

	// Plans.

	// Checks.

	// Other commands.

}
