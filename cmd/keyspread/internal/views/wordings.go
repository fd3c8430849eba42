package views

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/dedupsize"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/redrive"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/rebuild"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/regression"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

const ignorePartitions = "state the client and the partition count, and ignore the input's partitions with " +
	"--columns partition=-."

// wordings is the only place that turns a code into sentences.
var wordings = map[finding.Code]wording{
	// Live topics and their consumer groups.
	scan.UnknownPolicy: {
		"The topic's cleanup.policy could not be read. If it is compacted, no key may move.",
		"Ask for the DescribeConfigs ACL, or add --compacted if it is.",
	},
	lag.OtherTopics: {
		"The members of group {{.Subject}} also work on topic {{.Other}}, which this plan leaves out." +
			"{{if eq .Severity 1}} They are overloaded, and that topic may be the reason.{{end}}",
		"Plan for each topic with its own rates, and add up the consumers{{if eq .Severity 1}}. To do so, add " +
			"--observe 0s{{end}}.",
	},
	lag.ParallelPartitions: {
		"The partitions of a member of group {{.Subject}} advance side by side, as with sarama, Decaton or " +
			"other threads. None was faster than {{rate .Value}}, but the plan needs {{rate .Limit}} on one. With" +
			" threads, more consumers or partitions may not help.",
		"If there are threads, give the time for one record with --processing-time.",
	},
	lag.RoughRate: {
		"Group {{.Subject}} commits so rarely or irregularly that its measured throughput can be wrong by " +
			"over 10%.",
		"Measure again with --observe {{duration .Duration}}.",
	},
	lag.SlowerThanStated: {
		"A consumer of group {{.Subject}} processed only {{rate .Value}}, but the plan assumes {{rate " +
			".Limit}}, and is too small for that.",
		"Unless the handler will become faster, remove --consumer-rate or --processing-time.",
	},
	lag.BusierThanPlanned: {
		"The topic received {{rate .Value}} while group {{.Subject}} was watched, but the plan is for a peak " +
			"of {{rate .Limit}}.",
		`If that can last, add --rate {{printf "%.0f" .Value}}/s.`,
	},
	lag.Unserved: {
		"The plan is too small for group {{.Subject}}, whose consumers process {{rate .Value}}.",
		"Plan for that group with --group, and take the higher partition count.",
	},

	// Traffic and its input.
	finding.Unexplained: {
		"The input matches neither {{.Subject}} nor another identifiable partitioner, so simulated loads do not describe " +
			"this topic. At least {{share .Count .Total}} of the records or bytes are on other partitions, as with a " +
			"custom partitioner, several clients or an outdated partition count. The measured imbalance is {{ratio .Value}}.",
		"If a deployed plan routes these keys, check it, or give it to keyspread plan --base. If nothing moves them on " +
			"purpose, make all producers use one partitioner. To plan or simulate afresh from the keys, " + ignorePartitions,
	},
	finding.WrongClient: {
		"The input was written by {{.Other}}, and not by {{.Subject}}, which puts {{share .Count .Total}} of the " +
			"records on other partitions. The measured imbalance is {{ratio .Value}}.",
		"To describe today's topic, set the client to {{.Other}} (for check, edit the contract's client or plan " +
			"again). To simulate {{.Subject}}, " + ignorePartitions,
	},
	finding.WrongEncoding: {
		"The producers serialise the keys as {{.Other}}, and not as {{.Subject}}, which puts " +
			"{{share .Count .Total}} of the records on other partitions. The measured imbalance is {{ratio .Value}}.",
		"To describe today's topic, set the key encoding to {{.Other}} (for check, edit the contract's keyEncoding " +
			"or plan again). To simulate {{.Subject}}, " + ignorePartitions,
	},
	finding.SampledKeys: {
		`Only the heavy keys and a sample of the others were kept, out of about {{plural .Total "key"}}. Numbers of keys ` +
			`and simulated loads are estimates, and a key's count can be up to {{plural .Count "record"}} too low. ` +
			`Other warnings count only the kept keys.`,
		"For exact results, read the original data with a higher --memory (max-keys in Spark).",
	},
	finding.SharedKeys: {
		`{{if eq .Count 0}}Records without a key belong to several tenants, so the load of each pool is unknown.` +
			`{{else}}{{plural .Count "key"}} belong{{if eq .Count 1}}s{{end}} to several tenants. Routing by tenant would ` +
			`reorder their records. The input has {{number .Total}} tenants.{{end}}`,
		"{{if eq .Severity 1}}Plan without --per-tenant. {{end}}If order matters only within a tenant, join the tenant " +
			"and the key fields with + in --key.",
	},
	finding.SampledRecords: {
		`The counts are estimated from a sample of about 1 in {{number .Count}} records. Counts below ` +
			`{{printf "%.0f" .Limit}} are unreliable, and rare keys, rare large records and bursts can be missing.`,
		"Before you change the topic, scan a busy period without --sample, as with --since 1d.",
	},
	finding.PartialScan: {
		"The scan {{if .Partitions}}covers only {{.Count}} of {{.Partitions}} partitions{{else if .Count}}lacks " +
			`{{plural .Count "offset"}} between its parts{{else}}ended early{{end}}, so its counts and balance do ` +
			"not represent the topic.",
		"{{if .Count}}Scan the rest, and combine the profiles with keyspread merge{{else}}Scan again. For a " +
			"shorter scan, use --since 1h or --sample 1%{{end}}.",
	},
	profile.UnevenRetention: {
		"Retention has left some partitions a shorter history, which can hide a hot partition.",
		"To compare equal periods, scan with --since {{time .Time}}.",
	},
	profile.DifferentTopics: {
		"The scans are of different topics, so the profile has their keys but no partitions.",
		"For measured loads, analyse each scan by itself.",
	},
	input.SkippedLines: {
		`{{.Subject}}: {{plural .Count "bad line"}} skipped{{if eq .Severity 1}}, with a count that could be that of ` +
			`a hot key.{{else}}. The results are wrong if a hot key is among them.{{end}}`,
		"Correct the lines, and remove --skip-bad.",
	},
	input.TotalRow: {
		"Row {{name .Name}} of {{.Subject}} is either a total of other rows, or the hottest key.",
		"If it is a total, use --totals {{totals .Other .Name}}. If it is a key, use --totals none.",
	},
	input.RoundedKeys: {
		"{{share .Count .Total}} of the records in {{.Subject}} have a key such as 4.00002E+15, which a spreadsheet has " +
			"rounded. These are not the real keys, and the real ones have other partitions.",
		"Export the keys again as text, and do not save the file from a spreadsheet.",
	},
	input.CappedPartitions: {
		"{{.Partitions}} partitions have exactly {{number .Count}} records each, which hides their skew. {{.Subject}} " +
			"seems to hold only the first or last records of each partition.",
		"Export the same period of all partitions, as with kcat -o s@MILLISECONDS, or scan the topic with --since 1h.",
	},
	finding.SparseRecords: {
		"Only {{share .Count .Total}} of the offsets have a record, so the times understate the rate. {{.Subject}} is " +
			"a sample, or compaction has removed records, which can also hide hot keys.",
		"For a random sample, give the peak rate to keyspread plan --rate. Otherwise export a complete period.",
	},
	input.UncountedLines: {
		`{{.Subject}}: {{plural .Count (print .Other " line")}} not counted.`,
		`If they are records, {{if eq .Other "blank"}}write an empty key as two double quotes{{else}}and not ` +
			"parts of multi-line values, export the topic without its values{{end}}.",
	},
	input.MissingValues: {
		`{{.Subject}} has {{plural .Count "row"}} with no {{.Other}}, ` +
			`{{if eq .Other "key"}}read as the null key. rpk also omits empty keys` +
			`{{else if eq .Other "count"}}counted as 1 record each` +
			`{{else if eq .Other "partition"}}so it cannot show the real load of each partition` +
			`{{else}}counted as 0{{end}}.`,
		"If that is wrong, export the input again with every {{.Other}}.",
	},
	input.MaybeNull: {
		`{{.Subject}}: {{.Other}} is read as a key on {{plural .Count "line"}}, so those records share a partition.`,
		"If it means no key, use --null-marker {{.Other}}.",
	},
	input.QuotedNull: {
		`{{.Subject}}: a quoted null marker is read as a key on {{plural .Count "line"}}.`,
		"If it means no key, remove the quotes.",
	},
	input.NotPartitions: {
		"The partition column is ignored, because {{.Count}} is too large for a Kafka partition. All loads are simulated.",
		"If another column has the partitions, choose it with --columns partition=NAME.",
	},
	input.DecoratedKeys: {
		"{{.Subject}}: the {{.Other}} around each key are read as part of it, and change its partition.",
		`If the producers do not send them, remove them{{if ne .Other "spaces"}}, as jq -r does{{end}}.`,
	},
	input.WholeLines: {
		"{{.Subject}}: each whole line is read as one key, which can hide a hot key.",
		"If the key is only a part of the line, use {{.Other}}.",
	},
	finding.UnusedCount: {
		"Each row counts as 1 record, but a column may say how many records it stands for. That would give " +
			"{{if eq .Severity 1}}another answer{{else}}the same shares at another rate{{end}}.",
		"If the column is a count, a rate or a share, use {{.Other}}. If each row is one record, use {{.Subject}}.",
	},
	finding.RelativeWeights: {
		"{{.Subject}} has rates or shares, and not counts. They are scaled to whole numbers of records, of which " +
			"only the proportions matter.",
		"",
	},
	finding.Coverage: {
		`{{if not .Value}}This assumes that the input lists every key.` +
			`{{else if and .Limit (ne .Other "stated")}}` +
			`{{if not .Name.IsZero}}Row {{name .Name}} of {{.Subject}} is either the sum of unlisted keys, or a key.` +
			`{{else if eq .Other "rates"}}The rates in {{.Subject}} add up to {{percent .Value}} of the topic's rate.` +
			`{{else}}The shares in {{.Subject}} are either percentages or fractions.{{end}}` +
			`{{if ne .Severity 1}} The figures are for a complete list.{{end}}` +
			`{{else}}The {{plural .Count "listed key"}} {{if eq .Count 1}}has{{else}}have{{end}} ` +
			`{{if eq .Other "stated"}}{{limit .Value}}{{else}}{{percent .Value}}{{end}} of the traffic, ` +
			`{{if eq .Other "stated"}}as stated{{if .Limit}}, although {{.Subject}} shows {{against .Limit .Value}}{{end}}` +
			`{{else if eq .Other "row"}}by the row {{name .Name}}{{else}}by the {{.Other}} in the file{{end}}. ` +
			`The rest counts as many small keys{{if .Total}}, but any of them could have {{share 1 .Total}}, so the load may be ` +
			`far less even. List more keys before you act{{end}}.{{end}}`,
		`{{if not .Value}}If not, give their share, as in --coverage 30%.` +
			`{{else if eq .Other "stated"}}` +
			`{{else if and .Limit (lt .Limit 1.0)}}For percentages, use --coverage {{coverage .Value}}. For fractions, use ` +
			`--coverage {{coverage .Limit}}.` +
			`{{else if .Limit}}If it lists only the largest keys, use --coverage {{coverage .Value}}. If it lists every key, ` +
			`use --coverage 100%.` +
			`{{else if not .Name.IsZero}}If {{name .Name}} is a key, use --coverage 100%.{{end}}`,
	},
	input.NoRepeats: {
		"{{.Subject}}: few or no keys repeat and each row counts 1, so this input cannot show a hot key.",
		"Check that the keys include no values. If a column holds counts, choose it with --columns count=NAME.",
	},
	input.UntestedOrder: {
		"No value of {{.Subject}} repeats in this input, so it cannot show that {{.Other}} keeps their order.",
		"Check that each {{.Subject}} always has the same {{.Other}}, or read a longer period.",
	},
	input.MixedExports: {
		"{{.Subject}} {{if .Count}}repeats a partition and offset in {{share .Count .Total}} of its " +
			"records{{else}}has records of several topics{{end}}, which inflates the rate and can hide skew.",
		"Export one topic once, into a new file.{{if not .Count}} To count all records together, remove the topic " +
			"and offset fields.{{end}}",
	},
	input.KeysArePartitions: {
		"{{.Subject}}: the keys are the numbers 0 to {{.Partition}}. If they are partitions, the results are wrong.",
		"In that case, use a table with the header partition,count.",
	},
	input.EndOffsets: {
		"{{.Subject}}: end offsets include deleted and compacted records, so they can hide a recent change.",
		"For retained records, subtract kafka-get-offsets --time earliest.",
	},
	input.MissingPartitions: {
		"{{if not .Count}}Every record of {{.Subject}} is on partition 0. Unless the topic has no other, the " +
			"results are wrong.{{else}}{{.Subject}} lacks {{.Count}} of the {{.Partitions}} " +
			"partitions{{with .Other}} of topic {{.}}{{end}}{{if eq .Severity 1}}, which is too many for chance. It " +
			"does not represent the topic.{{else}}. Unless they are empty, the results are wrong.{{end}}{{end}}",
		"{{if eq .Severity 1}}Export every partition, because a missing one may be the busiest.{{else}}With few " +
			"keys, empty partitions are normal. Otherwise, export every partition.{{end}}",
	},
	input.OtherCount: {
		`The records come from a topic with {{plural .Partitions "partition"}}, so the loads on {{.Count}} are simulated.`,
		"For the measured loads, set the partition count to {{.Partitions}}.",
	},
	input.AssumedClient: {
		"The input does not identify the client. Simulated loads assume {{.Subject}}, and differ for other clients.",
		"Name the producers' client, as in --client {{.Subject}}.",
	},
	input.TopicGrew: {
		"The topic has grown from {{.Count}} to {{.Partitions}} partitions. Its measured loads include older records, " +
			"so they differ from the traffic of today.",
		"For today's loads, read only the records since the change, as with --since in a scan.",
	},
	input.SplitKeys: {
		`{{plural .Count "key"}} {{if eq .Count 1}}is{{else}}are{{end}} on several partitions, and not in order. Key ` +
			"{{name .Name}} has {{percent .Value}} of the records, on {{.Partitions}} partitions.",
		"Unless you salt keys on purpose, make all producers use the same partitioner.",
	},
	input.WindowedKeys: {
		"The keys are windowed keys of Kafka Streams, which does not hash their last {{.Count}} bytes. They are counted " +
			"without those bytes, because all windows of a key share a partition. Routing tables do not apply to them.",
		"To spread a hot key, change the key that the application groups by.",
	},
	input.MaybeWindowed: {
		"The keys end in the start of a time window{{if eq .Severity 1}}, which hides a hot key{{end}}. " +
			"If Kafka Streams wrote them, it does not hash the window, " +
			"and the real skew is higher than shown.",
		"Scan the topic, or export it with a partition column.",
	},
	input.IntegerKeys: {
		"The integer keys are hashed as decimal text. A producer that writes a long or an int picks other partitions.",
		"In that case, use --key-encoding int64 or int32, or state int64 or int32 as keyEncoding in a contract or scenario.",
	},
	input.SeveralSchemas: {
		"The keys have {{.Count}} encodings. The schema ID is hashed with the key, so equal keys can be on different " +
			"partitions.",
		"Pin the key schema in all producers. To decode the keys, select a period with --since and --until.",
	},
	finding.UnevenNullKeys: {
		"Records without a key pile up on partition {{.Partition}}, but simulations spread them evenly. " +
			"The measured imbalance is {{ratio .Value}}.",
		"Give those records a key, or make their producers spread them. To simulate that, " + ignorePartitions,
	},

	// Scans of a topic.
	scan.UnreadPeak: {
		`The plan leaves out a peak on {{.Time.Format "2006-01-02"}}, when the topic received {{rate .Value}} ` +
			"for a minute (measured by offsets), against {{rate .Limit}} recently.",
		"To plan for it, add --since {{time .Time}} --until {{time (.Time.Add .Duration)}}.",
	},
	scan.StrayTimes: {
		`Timestamps are {{if not .Subject}}missing or {{end}}out of order, so {{if eq .Subject "since"}}the ` +
			"scan includes{{else if .Subject}}the scan misses at least{{else}}rates and replays leave out{{end}} " +
			`{{plural .Count "record"}}{{with .Subject}} from before --{{.}}{{end}}.`,
		"Check the clocks of the producers{{if .Subject}}, or choose a later time{{end}}.",
	},
	scan.MissingField: {
		`The selected {{.Subject}} is missing in {{plural .Count "record"}}, counted as having none.`,
		"Check the field in --{{.Subject}}.",
	},
	scan.UnrankedTopic: {
		"{{if .Subject}}Topic {{.Subject}} is left out: {{.Other}}{{else}}Some sizes are unknown, so a topic " +
			"with uneven bytes can rank too low{{end}}.",
		"Try again when all brokers are reachable{{if not .Subject}}, and the user has the Describe ACL on the " +
			"cluster{{end}}.",
	},
	profile.Compacted: {
		byOffsets + "{{share .Count .Total}} of the offsets{{with .Subject}} of partition {{$.Partition}} in " +
			"{{.}}{{end}} have no record. {{if eq .Severity 1}}Compaction, retention or aborted transactions have " +
			"removed records, so{{else}}If compaction or retention has removed them,{{end}} the counts understate " +
			"the rate and the hot keys.",
		"{{if .Time.IsZero}}Read a period that is not compacted yet, as with --since in a scan. To keep such a " +
			"period, raise min.compaction.lag.ms.{{else}}To read only the intact part, scan with --since " +
			"{{time .Time}}.{{end}}",
	},
	scan.Aborted: {
		byOffsets + "The counts leave out {{share .Count .Total}} of the records, whose transactions were aborted" +
			"{{if eq .Severity 1}} or which compaction has removed{{end}}. A read_committed group never sees aborted " +
			"records, but Java's default is read_uncommitted.",
		"For such a group, add -X isolation.level=read_uncommitted.",
	},
	scan.OpenTransaction: {
		byOffsets + `An open transaction hides the last {{plural .Count "offset"}}{{if .Total}}, mostly on ` +
			"partition {{.Partition}}{{end}}.",
		"Run this again when it has ended{{if .Total}}, or scan with -X isolation.level=read_uncommitted{{end}}.",
	},

	// Placement.
	degradedCluster: {
		`The input has {{plural .Count (print .Subject " partition")}}, so the loads of the brokers will change.`,
		"Describe the topics again when all replicas are in sync.",
	},
	UnusedLag: {
		`{{with .Subject}}Group {{.}} has{{else}}The consumers have{{end}} a lag of {{plural .Total "record"}}, with ` +
			"{{number .Count}} on partition {{.Partition}}. This result does not show it.",
		"To analyse it, run {{.Other}}",
	},
	finding.KeysIgnored: {
		`Client {{.Subject}} {{with .Count}}has no fixed partition for {{plural . "key"}}{{else}}ignores ` +
			"keys{{end}} ({{.Other}}), so {{if .Count}}such records are unordered or rejected{{else}}the records " +
			"of a key do not stay in order{{end}}.",
		"If order matters, choose {{if .Count}}another key or client{{else}}a partitioner that hashes the key; see " +
			`"keyspread map --clients"{{end}}.`,
	},
	finding.UnhashedRecords: {
		`The result {{if .Other}}assumes an even spread of{{else}}leaves out{{end}} ` +
			`{{plural .Count "record"}} ({{share .Count .Total}}) {{with .Subject}}whose keys ` +
			"client {{.}} rejects.{{else}}without a fixed partition, such as those with a null key. They " +
			"have no order.{{end}}",
		"{{if .Subject}}Check the client and the key encoding{{else}}If they need one, give them a key{{end}}.",
	},
	finding.WeakHash: {
		"Java's hashCode spreads short numbered keys unevenly over {{.Partitions}} partitions " +
			`(about {{printf "%.1f" .Value}}×).`,
		"Avoid multiples of 30, 31 and 32.",
	},
	finding.UnevenBytes: {
		"The busiest of {{.Partitions}} partitions has {{ratio .Value}} the mean load in bytes, so its consumer and " +
			"broker can be overloaded although the records fit.",
		"Use keyspread spread --by bytes to see the keys, and plan with rates in MB/s.",
	},
	finding.AddsPartitions: {
		"{{with library .Subject}}Adding partitions can " +
			"{{if .StartsAtLatest}}lose records. With {{.Latest}} ({{.Title}}'s default), a group skips" +
			"{{else if .Known}}delay or lose records. With {{.Latest}} (not the default of {{.Title}}), a group skips" +
			"{{else}}lose records. A group that starts at the latest offset skips{{end}}" +
			" what reaches a new partition before the group discovers it, which " +
			"{{if .Discovery}}can take {{inWords .Discovery}}{{else if .Known}}takes until the next rebalance" +
			"{{else}}can take minutes{{end}}.{{end}}",
		`The steps for adding partitions prevent this; see "keyspread guide add-partitions".`,
	},
	finding.NeedsNewTopic: {
		"{{if .Other}}{{.Subject}} and {{.Other}} are different systems.{{else}}" +
			"{{.Subject}} cannot reduce a partition count.{{end}}",
		"Create a new topic, and migrate the data.",
	},
	finding.ClientCaveat: {
		"{{.Subject}}: {{caveats .Subject}}",
		"Confirm the partitioner on real records with keyspread map --detect.",
	},
	unexplainedPairs: {
		"{{with .Subject}}Only keys with non-negative hashes match {{.}}{{else}}{{number .Count}} of " +
			`{{plural .Total "key-partition pair"}} match no detected client{{end}}.`,
		"Look for another producer, or for one that sets the partition itself{{if .Subject}}, perhaps with " +
			"abs(){{end}}.",
	},
	wrongPartitionCount: {
		`{{with .Count}}Ignored {{plural . "key-partition pair"}} beyond the given partition count{{else}}These ` +
			`records were not written for {{plural .Partitions "partition"}}{{end}}.`,
		"Check whether partitions were added, or run this without -p.",
	},
	input.TiedClients: {
		"{{.Subject}} and {{.Other}} agree on these keys, but {{with .Partitions}}would differ with {{.}} " +
			"partitions{{else}}may differ on other keys or counts{{end}}.",
		"Before you add partitions, make sure that all producers use the same " +
			"partitioner{{if not .Partitions}}. A larger sample may tell them apart{{end}}.",
	},

	// Simulations.
	finding.FallsBehind: {
		"The busiest consumer cannot keep up{{if lt .Value 1.0}} at {{percent .Value}} of its normal " +
			"capacity{{end}}, so its lag grows.",
		"Spread its load, or process records faster.",
	},
	finding.TemporaryOverload: {
		"{{if .Duration}}Bursts shorter than {{seconds .Duration}} load a consumer to{{else}}A consumer is " +
			"temporarily overloaded, at{{end}} {{percent .Value}}.",
		"{{if .Duration}}To plan for them, use --peak 1s{{else}}Check that the latency is acceptable{{end}}.",
	},
	finding.KeyExceedsThread: {
		"The busiest key needs {{percent .Value}} of one thread, so more threads cannot help it.",
		"Salt it, or process its records faster.",
	},
	finding.SmallFetches: {
		"Fetches are too small: with the wait for them, a consumer's utilisation is {{percent .Value}}.",
		"Raise kafka.consumer.max.partition.fetch.bytes.",
	},
	finding.FewLocks: {
		"Consumers are idle because a partition has too few record locks.",
		"Lower kafka.consumer.max.poll.records.",
	},
	finding.LocksExpire: {
		`The locks of {{plural .Count "record"}} expire during processing. Their redelivery is not simulated.`,
		"Lower kafka.consumer.max.poll.records.",
	},
	finding.Evictions: {
		"Consumers are evicted because a poll takes longer than max.poll.interval.ms.{{if .Subject}} The group " +
			"never recovers, so latencies and duplicates are lower bounds.{{end}}",
		"Raise that interval, or lower kafka.consumer.max.poll.records.",
	},
	finding.RecordsLost: {
		"Records on the new partitions can be lost.",
		"To prevent this, set kafka.consumer.auto.offset.reset=earliest.",
	},
	finding.LossNotSimulated: {
		"Adding partitions can lose records, which this run cannot show{{if .Duration}}: it can end before the " +
			"clients see them (metadata.max.age.ms), so it also understates reordering{{end}}.",
		"{{if .Duration}}Make the run longer than {{duration .Duration}}{{else}}Simulate that with " +
			"consumers.model=kafka{{end}}.",
	},
	finding.OverQuota: {
		`The quota {{.Subject}}s {{plural .Count "record"}}{{if eq .Subject "delay"}} past the end of the ` +
			"run{{end}}, so latencies that depend on those records are incomplete.",
		`If the tenant must catch up, raise the quota{{if eq .Subject "reject"}}, or set over: delay{{end}}.`,
	},
	finding.NoEffect: {
		"The {{.Subject}} has no effect in this run.",
		`{{if eq .Subject "hot-key handling"}}No key is hot. Lower the threshold with above, or select keys ` +
			`with top.{{else if eq .Subject "share group"}}Give it more consumers than partitions.` +
			`{{else if eq .Subject "routing"}}One consumer reads all partitions, so add consumers.` +
			`{{else if eq .Subject "group size"}}Set consumers.parallelPartitions=false.` +
			"{{else}}Check its parameters against the load and the partition count.{{end}}",
	},
	finding.HotKeysUndetected: {
		`Online detection misses {{plural .Count "hot key"}} much of the time. Each producer sees so few records ` +
			"in a window that a key needs {{rate .Value}} in total to stand out.",
		"Set window: {{duration .Duration}}, in a longer run. Keys that are hot for less time need fewer producers.",
	},
	finding.ReordersSharedKeys: {
		`{{plural .Count "key"}} belong{{if eq .Count 1}}s{{end}} to several tenants, and can be reordered because ` +
			"each tenant is treated separately.",
		"Use this only if order matters just within a tenant.",
	},
	finding.UnknownName: {
		"no record has the {{.Name.Kind}} {{name .Name}};",
		"correct its spelling, or remove it from the scenario",
	},
	scenario.PropertyIgnored: {
		"Not simulated{{with .Other}} with consumers.model: {{.}}{{end}}, and therefore ignored: {{.Subject}}.",
		"If they affect timing, {{if .Other}}set consumers.model: kafka{{else}}check the result with keyspread " +
			"verify{{end}}.",
	},
	scenario.AssertionSkipped: {
		`The assertion "{{.Subject}}" is not checked, because it matches no result.`,
		"Check its strategy, and the values of --strategy and --sweep.",
	},
	verify.MissedSchedule: {
		"The {{.Subject}} handled {{percent .Value}} of the records late, by up to {{seconds .Duration}}, so " +
			"the machine or the broker could not keep the schedule.",
		"Lower the rates, or use an idle machine.",
	},
	verify.UnknownGroupSettings: {
		"The broker's group settings cannot be read, so they may differ from the scenario.",
		"Allow DescribeConfigs on the cluster.",
	},
	verify.OtherAssignment: {
		"With {{.Subject}}, members may get different partitions from those simulated.",
		"For the same assignment, set consumers.assignor=range.",
	},
	verify.NotDeleted: {
		"Could not delete {{.Subject}}.",
		"Use kafka-topics.sh --delete and kafka-consumer-groups.sh --delete.",
	},

	// Plans.
	finding.PollTooSlow: {
		"Consumers can be evicted unless you set {{poll .}}. " +
			"{{with library .Subject}}With the {{if not .Known}}assumed {{end}}defaults of {{.Title}}{{end}}, a full poll " +
			"takes about {{timespan .Value}} and must end within {{timespan .Limit}}. After any backlog, the group may then " +
			"never recover.",
		"The steps set it, and the plan's figures assume it.",
	},
	finding.PlanContradicted: {
		"The plan {{if .Count}}has {{plural .Count \"eviction\"}}{{else}}falls behind{{end}} in a simulation of Kafka " +
			"clients. The busiest consumer is at {{percent .Value}} there, and at {{percent .Limit}} by calculation.",
		"{{if .Subject}}Consumers wait for fetches. Raise {{.Subject}}, or give their real throughput with " +
			"--consumer-rate.{{else if .Count}}Use faster consumers or smaller records.{{else}}" +
			"Use faster consumers, or another remedy.{{end}}",
	},
	finding.GroupTooLarge: {
		"With {{.Total}} consumers, {{.Count}} would be idle.", "Stop them, unless they are standbys.",
	},
	finding.SharedLimit: {
		"The measured {{rate .Value}} per consumer may come from a limit that they share, such as a database or a quota" +
			"{{if .Partitions}}, so it does not justify more partitions.{{else}}. More partitions would then not help.{{end}}",
		sharedLimitCheck,
	},
	finding.AboveLimit: {
		"The plan runs at {{against .Value .Limit}}, above the limit of {{limit .Limit}}, so it has little room " +
			"for growth or to catch up after an outage.",
		"Watch the lag. For more room, use a faster handler or a finer key.",
	},
	finding.UnknownSize: {
		"Record sizes are unknown, and one partition receives {{rate .Value}}. If records are larger than " +
			"{{bytes .Limit}}, that is over the 10 MB/s that a partition typically sustains.",
		"Give their size, as in --record-size 1kB.",
	},
	finding.SuspectKey: {
		"{{if .Name.IsZero}}The largest key{{else if .Name.Reveal}}Key {{name .Name}}{{else}}The empty key{{end}} " +
			"has {{percent .Value}} of the traffic, " +
			"which is probably a mistake{{if not (or .Name.IsZero .Name.Reveal)}}: an empty key is not null{{end}}.",
		"{{if .Subject}}Send a null key (no-key), and plan with --ordered-by none.{{else}}" +
			"Give these records distinct keys.{{end}}" +
			"{{if not (or .Name.IsZero .Name.Reveal)}} If it means null in a file, add --null-marker ''.{{end}}",
	},
	finding.PlanMovesKeys: {
		"The change moves keys with {{percent .Value}} of the traffic, which can reorder their records and affects " +
			"compaction and joins.",
		"Follow the steps in order. If the topic is compacted or joined, add --compacted or --joined.",
	},
	finding.NoisyPlan: {
		"{{if .Subject}}A sample can miss a few large records that hold most of the bytes{{else}}The sample of " +
			`{{plural .Count "record"}} is too small{{end}}{{with .Value}}: partition loads are uncertain by up to ` +
			"{{percent .}}{{end}}. Another sample may give another answer.",
		"{{if ne .Severity 1}}Use about {{number .Total}} records{{else if .Total}}Scan with --sample " +
			"{{.Total}}{{else}}Scan without --sample{{if .Subject}}, and shorten the period with " +
			"--since{{end}}{{end}}.",
	},
	finding.ShortTrace: {
		"The trace covers only {{seconds .Duration}}, so it may miss the peak.", "Use a longer one, or plan with --rate.",
	},
	finding.HiddenBursts: {
		"The input {{if .Duration}}has times only in steps of {{seconds .Duration}}{{else if .Total}}has no " +
			"usable time for {{share .Count .Total}} of its records{{else}}lists {{with .Count}}at most " +
			"{{.}}{{else}}only the{{end}} hot keys per time window{{end}}, so it can {{if .Duration}}hide or " +
			"exaggerate{{else}}hide{{end}} bursts. The real peak and latency may differ.",
		"Use the topic itself, or a file with the exact time of each record{{if .Duration}}. If a few " +
			"timestamps are far off, read a shorter period{{end}}.",
	},
	finding.BacktestFailed: {
		"This remedy failed its back-test: sized on the first half of the input, it reaches {{percent " +
			".Value}} in the second.",
		"Plan from a longer trace, and alert on lag.",
	},
	finding.HotKeysChange: {
		"Hot keys change: {{if .Name.IsZero}}one key{{else}}key {{name .Name}}{{end}} " +
			"needs {{percent .Value}} of a consumer thread, but only at times. " +
			"The risk covers new keys of that size, and not larger ones.",
		"Alert on lag{{if .Subject}}, or use --choice overflow if any key may lose its order{{end}}.",
	},

	// Checks.
	contract.NotInTerraform: {
		"The Terraform plan has no topic of this name, so the contract does not apply to any of its changes.",
		"If the plan manages the topic, use the name that it has there.",
	},
	contract.TerraformCount: {
		"The contract has {{number .Count}} partitions, but the plan has {{.Partitions}}. The plan's count is checked.",
		"Update the contract when you apply the plan.",
	},
	contract.RulesSkipped: {
		`Not checked without {{if eq .Subject "placement"}}the partition, time and any tenant of each record, ` +
			"which a saved scan lacks{{else}}keys{{end}}: {{.Subject}}.",
		"Pass a file that has them, or the topic itself, as in kafka://HOST:PORT/TOPIC.",
	},
	contract.NotDeployed: {
		"{{if .Name.IsZero}}The records of the input are not where {{.Subject}} puts them, so that plan may not be what " +
			"runs today.{{else}}Key {{name .Name}} does not have the salts of {{.Subject}} in turn, so its suffixes " +
			"count as keys of their own.{{end}}",
		"{{if .Name.IsZero}}To see what differs, run keyspread check {{.Subject}} on this input. If the producers hash " +
			"their keys, remove --base.{{else}}Append the salts under chosenSalts in that file.{{end}}",
	},
	contract.UnknownCount: {
		"Rule {{.Subject}} was not checked, because the partition count is unset or unknown in one version of " +
			`{{or .Other "the file"}}.`,
		"Compare the count with that of the real topic, and state it in the file.",
	},
	contract.OverBudget: {
		"The rollout is not confirmed: partition {{.Partition}} receives {{percent .Value}} of its budget.",
		"Check that every producer has the router, and that there are no more producers than in the plan.",
	},
	contract.UnreadableFile: {
		"{{if .Other}}The topics that Terraform defines were not checked.{{else}}The topics were not compared, because " +
			"one version of the file is a template, is invalid or has an unknown format.{{end}}",
		"{{if .Other}}Check the output of terraform show -json for a plan of each root module.{{else}}If it is a " +
			"template, render both versions, as with helm template, and run keyspread check new.yaml --base old.yaml. " +
			"Otherwise pass the file by its name to see the error.{{end}}",
	},
	contract.SecondDefinition: {
		"The topic in {{.Subject}} was checked as a new one, but {{.Other}} has it with another partition count.",
		"If both are for the same cluster, run keyspread check {{.Subject}} --base {{.Other}}.",
	},
	contract.ChangeExcluded: {
		"The topic {{if .Other}}has moved to{{else}}is removed or resized in{{end}} {{.Subject}}, but this " +
			"check is of other files or topics.{{if .Other}} If that file is not deployed, the topic is " +
			"removed.{{end}}",
		"To check the change, pass that file too, without --topic.",
	},
	contract.RoutingIgnored: {
		"Rule {{.Subject}} ignores the plan's routing, so the real value can differ.",
		"To include it, simulate a scenario with the same strategy.",
	},
	contract.TableChanged: {
		"The routing table differs from {{.Subject}} for {{plural .Count \"key\"}}. Records of a key that moves can be " +
			"reordered at rollout.",
		"If order matters, stop the producers and wait until the lag is zero before you switch.",
	},
	contract.OtherTopic: {
		"The contract is for topic {{.Subject}}, but the scan is of {{.Other}}.",
		"Scan {{.Subject}}, unless both have the same traffic.",
	},
	contract.UnevenGrowth: {
		`Growth to {{.Partitions}} is allowed, but {{if .Count}}at least {{plural .Count "partition"}} would be ` +
			"idle{{else}}the imbalance would be {{ratio .Value}}, above the limit of {{ratio .Limit}}{{end}}.",
		"Remove that count from allowedGrowth, or {{if .Count}}choose a key with more values{{else}}raise " +
			"maxImbalance{{end}}.",
	},

	// Other commands.
	dedupsize.ShortTTL: {
		"The TTL is too short, so a late redelivery can be applied twice.",
		"Use a TTL of {{duration .Duration}}.",
	},
	dedupsize.SlowStore: {
		"{{.Subject}}: {{rate .Value}} exceeds the measured claim rate of {{rate .Limit}}.",
		"Batch the claims, shard the store, or measure your own with --benchmark.",
	},
	dedupsize.SharedKey: {
		"{{with .Subject}}The key is unsafe, because a second effect for the same {{.}} would be " +
			"skipped{{else}}{{number .Count}} lost, because another message had the same key{{end}}.",
		"Use a unique business ID.",
	},
	dedupsize.ChangingKey: {
		"{{with .Subject}}The key is unsafe, because a retry may have another {{.}}{{else}}{{number .Count}} " +
			"duplicated, because the redelivery had another key{{end}}.",
		"Use a stable business ID.",
	},
	dedupsize.DuplicatedInOutage: {
		"{{number .Total}} duplicated ({{number .Count}} during the outage), because fail-open checks and " +
			"records nothing.",
		"Use fail-closed if a delay does less harm.",
	},
	dedupsize.ForgottenKey: {
		"{{number .Total}} duplicated after {{if .Count}}the TTL{{if lt .Count .Total}} ({{number .Count}}) or " +
			"after {{end}}{{end}}{{if lt .Count .Total}}the hot tier lost its data{{end}}.",
		"Add a durable tier{{if .Count}}, or raise the TTL{{end}}.",
	},
	rebuild.NeverCatchesUp: {
		"With live traffic of {{rate .Value}}, the busiest partition never catches up.",
		"Use more partitions or faster workers.",
	},
	redrive.UnsafeTopic: {
		"Records may be missing: {{.Subject}}.",
		"Correct the configuration before more records arrive.",
	},
	redrive.DeletedLetters: {
		`The topic deleted up to {{plural .Count "unresolved record"}}.`,
		"Raise its retention.ms, and recover the records from their original topic.",
	},
	redrive.UnknownFailureTime: {
		`The time of the failure is unknown for {{plural .Count "record"}}, as with Kafka Connect and Streams, ` +
			"so the ages and the arrival rate use their own timestamps.",
		"Allow for that in the window of a policy.",
	},
	redrive.UnsafeStore: {
		"Redis has {{.Subject}}:",
		"{{.Other}}.",
	},
	redrive.UnreadableHeaders: {
		`The headers of {{plural .Count "record"}} do not say where to replay to.`,
		"For the class unknown-format, give run the topic with --original-topic.",
	},
	redrive.OtherGroups: {
		"These groups read topic {{.Subject}} and receive the replays too: {{.Other}}.",
		"Check that each group that did not fail is idempotent, or skips the replays; see keyspread guide " +
			"redrive.",
	},
	redrive.IdleGroup: {
		"The replays are for group {{.Other}}, which has no visible member on topic {{.Subject}}.",
		"Start it. If it is running, you lack the Describe ACL on groups, and other groups may be hidden too.",
	},
	redrive.UnverifiedStore: {
		"{{if .Count}}All records are already done{{else if .Name.IsZero}}The dead letters do not name their " +
			"dedup store{{else}}The lookup found none of the keys, such as {{name .Name}}{{end}}.",
		"Check that the store is this consumer's{{if not .Name.IsZero}}, and that --key selects the ID that it " +
			"stores{{end}}.",
	},
	redrive.BroadPolicy: {
		`The policy selects records {{with .Duration}}from {{printf "%.0f" .Hours}} hours{{else}}by age{{end}}, ` +
			"so it can include some whose cause is not fixed.",
		"Narrow it to one outage, with service, class, from and to.",
	},
	redrive.UnmatchedPolicy: {
		"No record has {{.Subject}}.",
		"The journal contains: {{.Other}}.",
	},
	regression.MissingBenchmark: {
		"{{.Other}} has no results for {{.Subject}}, so it was not compared.",
		"Check that it was added or removed on purpose, and does not need a file that git ignores.",
	},
	regression.MissingUnit: {
		"{{with .Subject}}Benchmark {{.}} reports{{else}}The benchmarks report{{end}} no {{.Other}}, so that " +
			"was not compared.",
		`{{if eq .Other "ns/op"}}Report it, or use --allocs-only{{else}}Run the benchmarks with ` +
			"-benchmem{{end}}.",
	},
	regression.NoisyBenchmark: {
		"{{.Subject}} takes {{ratio .Value}} the time, but the runs are too noisy to be sure (p = {{printf " +
			`"%.2g" .Limit}}).`,
		"To confirm this, use more runs or a quieter machine.",
	},
}

const (
	byOffsets = "{{if and .Value (ne (ratio .Value) (ratio .Limit))}}" +
		"The imbalance is {{ratio .Value}} by offsets, but {{ratio .Limit}} as counted. {{end}}"
)
