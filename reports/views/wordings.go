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
	finding.KeysIgnored: {
		"Client {{.Subject}} ignores keys ({{.Other}}), so the records of a key do not stay in order.",
		`If they must, choose a partitioner that hashes the key; see "keyspread map --clients".`,
	},
	finding.UnhashedRecords: {
		`The result leaves out {{plural .Count "record"}} ({{share .Count .Total}}) without a fixed partition, ` +
			"such as those with a null key. They add to the load, and have no order.",
		"If they need one, give them a key.",
	},
	finding.RejectedKeys: {
		`Client {{.Subject}} rejects the keys of {{plural .Count "record"}}, which the result leaves out.`,
		"Check the client and the key encoding.",
	},
	finding.WeakHash: {
		"Java's hashCode spreads short numbered keys unevenly over {{.Partitions}} partitions " +
			`(about {{printf "%.1f" .Value}}×).`,
		"Avoid multiples of 30, 31 and 32.",
	},
	finding.UnevenBytes: {
		"By bytes, the busiest of {{.Partitions}} partitions has {{ratio .Value}} the mean, against {{ratio .Limit}} " +
			"by records. Its consumer and broker can be overloaded although the records fit.",
		"To see the keys, use spread with --by bytes. To plan in bytes, give the rates in MB/s.",
	},
	finding.SampledBytes: {
		"A sample cannot show the balance in bytes. It can miss a few large records that hold most of them.",
		"Scan without --sample, and shorten the period with --since.",
	},
	finding.AddsPartitions: {
		"Adding partitions can lose records. With auto.offset.reset=latest (Java's default), a group skips " +
			"what reaches a new partition before the group discovers it, which can take 5 minutes.",
		"First check that every partition has a committed offset, then restart the consumers with " +
			`auto.offset.reset=earliest, and only then add partitions. See "keyspread guide add-partitions".`,
	},
	finding.NeedsNewTopic: {
		"{{if .Other}}{{.Subject}} and {{.Other}} are different systems.{{else}}" +
			"{{.Subject}} cannot reduce a partition count.{{end}}",
		"Create a new topic, and migrate the data.",
	},
	finding.ClientCaveat: {
		"{{.Subject}}: {{caveats .Subject}}",
		"Confirm the partitioner on real records with map --detect.",
	},
	finding.KeyGroupsChange: {
		"Flink's default number of key groups changes. A job that is restored from a savepoint keeps its number, " +
			"so fewer keys move.",
		"Set the maximum parallelism explicitly.",
	},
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
