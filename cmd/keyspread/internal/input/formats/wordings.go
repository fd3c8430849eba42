package formats

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/wording"
)

func init() { words.Register(wordings) }

var wordings = words.Table{
	SkippedLines: {
		Risk: `{{.Subject}}: {{plural .Count "bad line"}} skipped{{if eq .Severity 1}}, with a count that could be that of ` +
			`a hot key.{{else}}. The results are wrong if a hot key is among them.{{end}}`,
		Remedies: []remedy.Remedy{
			{Text: "correct the lines, and remove --skip-bad", Flag: "skip-bad"},
		},
	},
	TotalRow: {
		Risk: "Row {{name .Name}} of {{.Subject}} is either a total of other rows, or the hottest key.",
		Remedies: []remedy.Remedy{
			{Text: "if it is a total, use --totals {{totals .Without .Name}}", Flag: "totals"},
			{Text: "if it is a key, use --totals none", Flag: "totals"},
		},
	},
	RoundedKeys: {
		Risk: "{{share .Count .Total}} of the records in {{.Subject}} have a key such as 4.00002E+15, which a spreadsheet has " +
			"rounded. These are not the real keys, and the real ones have other partitions.",
		Advice: "Export the keys again as text, and do not save the file from a spreadsheet.",
	},
	CappedPartitions: {
		Risk: "{{.Partitions}} partitions have exactly {{number .Count}} records each, which hides their skew. {{.Subject}} " +
			"seems to hold only the first or last records of each partition.",
		Remedies: []remedy.Remedy{
			{Text: "export the same period of all partitions, as with kcat -o s@MILLISECONDS", Flag: "o", Command: "kcat"},
			{Text: "scan the topic with --since 1h", Flag: "since", Or: true},
		},
	},
	UncountedLines: {
		Risk: `{{.Subject}}: {{plural .Count (printf "%s line" .Variant)}} not counted.`,
		Advice: "If they are records, " + wording.If(blankLines) + "write an empty key as two double quotes{{else}}and not " +
			"parts of multi-line values, export the topic without its values{{end}}.",
	},
	MissingValues: {
		Risk: `{{.Subject}} has {{plural .Count "row"}} with no {{.Variant}}, ` +
			wording.If(missingKey) + "read as the null key. rpk also omits empty keys" +
			wording.ElseIf(missingTime) + "which gives the null key" +
			wording.ElseIf(missingCount) + "counted as 1 record each" +
			wording.ElseIf(missingPartition) + "so it cannot show the real load of each partition" +
			"{{else}}counted as 0{{end}}.",
		Advice: "If that is wrong, export the input again with every {{.Variant}}.",
	},
	MaybeNull: {
		Risk: `{{.Subject}}: {{shell .Other}} is read as a key on {{plural .Count "line"}}, so those records share a ` +
			"partition.",
		Remedies: []remedy.Remedy{
			{Text: "if it means no key, use --null-marker {{shell .Other}}", Flag: "null-marker"},
		},
	},
	QuotedNull: {
		Risk:   `{{.Subject}}: a quoted null marker is read as a key on {{plural .Count "line"}}.`,
		Advice: "If it means no key, remove the quotes.",
	},
	NotPartitions: {
		Risk: "The partition column is ignored, because {{.Count}} is too large for a Kafka partition. All loads are simulated.",
		Remedies: []remedy.Remedy{
			{Text: "if another column has the partitions, choose it with --columns partition=NAME", Flag: "columns"},
		},
	},
	DecoratedKeys: {
		Risk:   "{{.Subject}}: the {{.Variant}} around each key are read as part of it, and change its partition.",
		Advice: "If the producers do not send them, remove them" + wording.If(quotesAround) + ", as jq -r does{{end}}.",
	},
	WholeLines: {
		Risk: "{{.Subject}}: each whole line is read as one key, which can hide a hot key.",
		Remedies: []remedy.Remedy{
			{Text: "if the key is only a part of the line, use {{.With}}", Flag: "input-format"},
		},
	},
	NoRepeats: {
		Risk:   "{{.Subject}}: few or no keys repeat and each row counts 1, so this input cannot show a hot key.",
		Advice: "Check that the keys include no values.",
		Remedies: []remedy.Remedy{
			{Text: "if a column holds counts, choose it with --columns count=NAME", Flag: "columns"},
		},
	},
	UntestedOrder: {
		Risk:   "No value of {{.Subject}} repeats in this input, so it cannot show that {{.Other}} keeps their order.",
		Advice: "Check that each {{.Subject}} always has the same {{.Other}}, or read a longer period.",
	},
	MixedExports: {
		Risk: "{{.Subject}} {{if .Count}}repeats a partition and offset in {{share .Count .Total}} of its " +
			"records{{else}}has records of several topics{{end}}, which inflates the rate and can hide skew.",
		Advice: "Export one topic once, into a new file.{{if not .Count}} To count all records together, remove the topic " +
			"and offset fields.{{end}}",
	},
	KeysArePartitions: {
		Risk:   "{{.Subject}}: the keys are the numbers 0 to {{.Partition}}. If they are partitions, the results are wrong.",
		Advice: "In that case, use a table with the header partition,count.",
	},
	EndOffsets: {
		Risk: "{{.Subject}}: end offsets include deleted and compacted records, so they can hide a recent change.",
		Remedies: []remedy.Remedy{
			{
				Text: "for retained records, subtract kafka-get-offsets --time earliest",
				Flag: "time", Command: "kafka-get-offsets",
			},
		},
	},
	MissingPartitions: {
		Risk: "{{if not .Count}}Every record of {{.Subject}} is on partition 0. Unless the topic has no other, the " +
			"results are wrong.{{else}}{{.Subject}} lacks {{.Count}} of the {{.Partitions}} " +
			"partitions{{with .Other}} of topic {{.}}{{end}}{{if eq .Severity 1}}, which is too many for chance. It " +
			"does not represent the topic.{{else}}. Unless they are empty, the results are wrong.{{end}}{{end}}",
		Advice: "{{if eq .Severity 1}}Export every partition, because a missing one may be the busiest.{{else}}With few " +
			"keys, empty partitions are normal. Otherwise, export every partition.{{end}}",
	},
	OtherCount: {
		Risk:   `The records come from a topic with {{plural .Partitions "partition"}}, so the loads on {{.Count}} are simulated.`,
		Advice: "For the measured loads, set the partition count to {{.Partitions}}.",
	},
	AssumedClient: {
		Risk: "The input does not identify the client. Simulated loads assume {{.Subject}}, and differ for other clients.",
		Remedies: []remedy.Remedy{
			{Text: "name the producers' client, as in --client {{.Subject}}", Flag: "client"},
		},
	},
	TopicGrew: {
		Risk: wording.If(SeenInLoads) + "If the topic has grown from {{.Count}} to {{.Partitions}} partitions, its offsets and " +
			"sizes also count the history before that, and do not show the present load.{{else}}The topic has grown from " +
			"{{.Count}} to {{.Partitions}} partitions. Its measured loads include older records, so they differ from the " +
			"traffic of today.{{end}}",
		Remedies: []remedy.Remedy{
			{
				Text: wording.If(SeenInLoads) + "{{else}}for today's loads, read only the records since the change, as with " +
					"--since in a scan{{end}}",
				Flag: "since",
			},
			{
				Text: wording.If(SeenInLoads) + `to measure that load, run keyspread spread kafka://HOST:PORT/{{or .Subject "TOPIC"}} ` +
					"--since 1h, or read the end offsets twice and give their differences as a table of partition,count{{end}}",
				Flag: "since", Command: "keyspread spread",
			},
		},
	},
	SplitKeys: {
		Risk: `{{plural .Count "key"}} {{if eq .Count 1}}is{{else}}are{{end}} on several partitions, and not in order. Key ` +
			"{{name .Name}} has {{percent .Value}} of the records, on {{.Partitions}} partitions.",
		Advice: "Unless you salt keys on purpose, make all producers use the same partitioner.",
	},
	WindowedKeys: {
		Risk: "The keys are windowed keys of Kafka Streams, which does not hash their last {{.Count}} bytes. They are counted " +
			"without those bytes, because all windows of a key share a partition. Routing tables do not apply to them.",
		Advice: "To spread a hot key, change the key that the application groups by.",
	},
	MaybeWindowed: {
		Risk: "The keys end in the start of a time window{{if eq .Severity 1}}, which hides a hot key{{end}}. " +
			"If Kafka Streams wrote them, it does not hash the window, " +
			"and the real skew is higher than shown.",
		Advice: "Scan the topic, or export it with a partition column.",
	},
	IntegerKeys: {
		Risk: "The integer keys are hashed as decimal text. A producer that writes a long or an int picks other partitions.",
		Remedies: []remedy.Remedy{
			{Text: "in that case, use --key-encoding int64 or int32", Flag: "key-encoding"},
			{Text: "state int64 or int32 as keyEncoding in a contract or scenario", Or: true},
		},
	},
	SeveralSchemas: {
		Risk: "The keys have {{.Count}} encodings. The schema ID is hashed with the key, so equal keys can be on different " +
			"partitions.",
		Advice: "Pin the key schema in all producers.",
		Remedies: []remedy.Remedy{
			{Text: "to decode the keys, select a period with --since and --until", Flag: "since"},
		},
	},
	TiedClients: {
		Risk: "{{with .Description}}{{.}}{{else}}{{.Subject}} and {{.Other}}{{end}} agree on these keys, but " +
			"{{with .Partitions}}would differ with {{.}} " +
			"partitions{{else}}may differ on other keys or counts{{end}}.",
		Advice: "Before you add partitions, make sure that all producers use the same " +
			"partitioner{{if not .Partitions}}. A larger sample may tell them apart{{end}}.",
	},
}
