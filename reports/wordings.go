package reports

import (
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/reports/wording"
)

const notStated = `(ne .Variant "` + string(finding.ByUser) + `")`

// wordings has an entry for each code of package finding.
var wordings = map[finding.Code]wording.Wording{
	// Traffic and its input.
	finding.Unexplained: {
		Risk: "The input matches neither {{.Subject}} nor another identifiable partitioner, so simulated loads do not describe " +
			"this topic. At least {{share .Count .Total}} of the records or bytes are on other partitions, as with a " +
			"custom partitioner, several clients or an outdated partition count. The measured imbalance is {{ratio .Value}}.",
	},
	finding.WrongClient: {
		Risk: "The input was written by {{.Other}}, and not by {{.Subject}}, which puts {{share .Count .Total}} of the " +
			"records on other partitions. The measured imbalance is {{ratio .Value}}.",
		Advice: "To describe today's topic, set the client to {{.Other}} (for check, edit the contract's client or plan " +
			"again).",
	},
	finding.WrongEncoding: {
		Risk: "The producers serialise the keys as {{.Other}}, and not as {{.Subject}}, which puts " +
			"{{share .Count .Total}} of the records on other partitions. The measured imbalance is {{ratio .Value}}.",
		Advice: "To describe today's topic, set the key encoding to {{.Other}} (for check, edit the contract's keyEncoding " +
			"or plan again).",
	},
	finding.SampledKeys: {
		Risk: `Only the heavy keys and a sample of the others were kept, out of about {{plural .Total "key"}}. Numbers of keys ` +
			`and simulated loads are estimates, and a key's count can be up to {{plural .Count "record"}} too low. ` +
			`Other warnings count only the kept keys.`,
	},
	finding.SharedKeys: {
		Risk: `{{if eq .Count 0}}Records without a key belong to several tenants, so the load of each pool is unknown.` +
			`{{else}}{{plural .Count "key"}} belong{{if eq .Count 1}}s{{end}} to several tenants. Routing by tenant would ` +
			`reorder their records. The input has {{number .Total}} tenants.{{end}}`,
	},
	finding.SampledRecords: {
		Risk: `The counts are estimated from a sample of about 1 in {{number .Count}} records. Counts below ` +
			`{{printf "%.0f" .Limit}} are unreliable, and rare keys, rare large records and bursts can be missing.`,
	},
	finding.PartialScan: {
		Risk: "The scan {{if .Partitions}}covers only {{.Count}} of {{.Partitions}} partitions{{else if .Count}}lacks " +
			`{{plural .Count "offset"}} between its parts{{else}}ended early{{end}}, so its counts and balance do ` +
			"not represent the topic.",
		Advice: "{{if .Count}}Scan the rest, and combine the profiles with keyspread merge{{else}}Scan again{{end}}.",
	},
	finding.SparseRecords: {
		Risk: "Only {{share .Count .Total}} of the offsets have a record, so the times understate the rate. {{.Subject}} is " +
			"a sample, or compaction has removed records, which can also hide hot keys.",
	},
	finding.UnusedCount: {
		Risk: "Each row counts as 1 record, but a column may say how many records it stands for. That would give " +
			"{{if eq .Severity 1}}another answer{{else}}the same shares at another rate{{end}}.",
	},
	finding.UnusedMeasure: {
		Risk: `The unused column {{printf "%q" .Column}} {{if .Value}}gives another verdict: by that column, a consumer has ` +
			`{{ratio .Value}} the load that its records suggest.{{else}}may give another verdict, but could not be compared with the ` +
			`records.{{end}}`,
	},
	finding.CountedDurations: {
		Risk:   "A record that takes twice the mean counts as two here, so the real p99 can be far higher than is shown.",
		Advice: "Read shares and rates of keys as those of the work.",
	},
	finding.RelativeWeights: {
		Risk: "{{.Subject}} has rates or shares, and not counts. They are scaled to whole numbers of records, of which " +
			"only the proportions matter.",
	},
	finding.Coverage: {
		Risk: `{{if not .Value}}This assumes that the input lists every key.` +
			`{{else if and .Limit ` + notStated + `}}` +
			`{{if not .Name.IsZero}}Row {{name .Name}} of {{.Subject}} is either the sum of unlisted keys, or a key.` +
			wording.ElseIf(finding.ByRates) + `The rates in {{.Subject}} add up to {{percent .Value}} of the topic's rate.` +
			`{{else}}The shares in {{.Subject}} are either percentages or fractions.{{end}}` +
			`{{if ne .Severity 1}} The figures are for a complete list.{{end}}` +
			`{{else}}The {{plural .Count "listed key"}} {{if eq .Count 1}}has{{else}}have{{end}} ` +
			wording.If(finding.ByUser) + `{{limit .Value}}{{else}}{{percent .Value}}{{end}} of the traffic, ` +
			wording.If(finding.ByUser) + `as stated{{if .Limit}}, although {{.Subject}} shows {{against .Limit .Value}}{{end}}` +
			wording.ElseIf(finding.ByRestRow) + `by the row {{name .Name}}{{else}}by the {{.Variant}} in the file{{end}}. ` +
			`The rest counts as many small keys{{if .Total}}, but any of them could have {{share 1 .Total}}, so the load may be ` +
			`far less even. List more keys before you act{{end}}.{{end}}`,
	},
	finding.TimeBucket: {
		Risk: "A time bucket of {{duration .Duration}} {{if eq .Severity 1}}hides the hot spots of the key, because these " +
			"figures are the average of all buckets{{else}}only moves a hot spot from one partition to another{{end}}.",
		Advice: "{{if .Subject}}Give all rows with their dates and times, in a column that is named time. A profile, a sample, " +
			"a top list and rows beyond the memory limit lack those{{else if eq .Severity 1}}Use keyspread plan, which finds the " +
			"worst window{{else}}To spread a hot key, add a part such as {random%16}{{end}}.",
	},
	finding.UnevenNullKeys: {
		Risk: "Records without a key pile up on partition {{.Partition}}, but simulations spread them evenly. " +
			"The measured imbalance is {{ratio .Value}}.",
		Advice: "Give those records a key, or make their producers spread them.",
	},

	// Placement.
	finding.KeysIgnored: {
		Risk: `Client {{.Subject}} {{with .Count}}has no fixed partition for {{plural . "key"}}{{else}}ignores ` +
			"keys{{end}} ({{.Description}}), so {{if .Count}}such records are unordered or rejected{{else}}the records " +
			"of a key do not stay in order{{end}}.",
		Advice: "{{if .Count}}If order matters, choose another key or client.{{end}}",
	},
	finding.UnhashedRecords: {
		Risk: "The result " + wording.If(finding.CountedEvenly) + `assumes an even spread of{{else}}leaves out{{end}} ` +
			`{{plural .Count "record"}} ({{share .Count .Total}}) {{with .Subject}}whose keys ` +
			"client {{.}} rejects.{{else}}without a fixed partition, such as those with a null key. They " +
			"have no order.{{end}}",
		Advice: "{{if .Subject}}Check the client and the key encoding{{else}}If they need one, give them a key{{end}}.",
	},
	finding.WeakHash: {
		Risk: "Java's hashCode spreads short numbered keys unevenly over {{.Partitions}} partitions " +
			`(about {{printf "%.1f" .Value}}×).`,
		Advice: "Avoid multiples of 30, 31 and 32.",
	},
	finding.UnevenBytes: {
		Risk: `{{with .Column}}By the unused column {{printf "%q" .}}, the{{else}}The{{end}} busiest of {{.Partitions}} ` +
			"partitions has {{ratio .Value}} the mean load in bytes, so its consumer and broker can be overloaded although " +
			"the records fit.{{if not .Name.IsZero}} Key {{name .Name}} has {{share .Count .Total}} of the bytes.{{end}}",
	},
	finding.AddsPartitions: {
		Risk: "{{with library .Subject}}Adding partitions can " +
			"{{if .StartsAtLatest}}lose records. With {{.Latest}} ({{.Title}}'s default), a group skips" +
			"{{else if .Known}}delay or lose records. With {{.Latest}} (not the default of {{.Title}}), a group skips" +
			"{{else}}lose records. A group that starts at the latest offset skips{{end}}" +
			" what reaches a new partition before the group discovers it, which " +
			"{{if .Discovery}}can take {{inWords .Discovery}}{{else if .Known}}takes until the next rebalance" +
			"{{else}}can take minutes{{end}}.{{end}}",
		Advice: `The steps for adding partitions prevent this; see "keyspread guide add-partitions".`,
	},
	finding.NeedsNewTopic: {
		Risk: "{{if .Other}}{{.Subject}} and {{.Other}} are different systems.{{else}}" +
			"{{.Subject}} cannot reduce a partition count.{{end}}",
		Advice: "Create a new topic, and migrate the data.",
	},
	finding.ClientCaveat: {
		Risk: "{{.Subject}}: {{caveats .Subject}}",
	},

	// Simulations.
	finding.FallsBehind: {
		Risk: wording.If(finding.BelowCapacity) + "The backlog grows throughout the second half of the run, although the " +
			"utilisation is below 100%.{{else}}The busiest consumer cannot keep up{{if lt .Value 1.0}} at {{percent .Value}} " +
			"of its normal capacity{{end}}, so its lag grows.{{end}}",
		Advice: wording.If(finding.BelowCapacity) + "Consumers may wait for fetches, or behind a full buffer. Check those settings, " +
			"or add consumers.{{else}}" +
			"Spread or isolate its load, or process records faster.{{end}}",
	},
	finding.TemporaryOverload: {
		Risk: wording.If(finding.RouterStart) + "Only for the first {{seconds .Duration}}, while the router learns the traffic, a consumer " +
			"is at{{else if .Duration}}Bursts shorter than {{seconds .Duration}} load a consumer to{{else}}A consumer is " +
			"temporarily overloaded, at{{end}} {{percent .Value}}.",
		Advice: wording.If(finding.RouterStart) + "Expect a short lag when all producers start together." +
			"{{else if not .Duration}}Check that the latency is acceptable.{{end}}",
	},
	finding.KeyExceedsThread: {
		Risk:   "The busiest key needs {{percent .Value}} of one thread, so more threads cannot help it.",
		Advice: "Salt or isolate it, or process its records faster.",
	},
	finding.SmallFetches: {
		Risk:   "Fetches are too small: with the wait for them, a consumer's utilisation is {{percent .Value}}.",
		Advice: "Raise kafka.consumer.max.partition.fetch.bytes.",
	},
	finding.FewLocks: {
		Risk: wording.If(finding.NeverRecovers) + "The share group cannot clear a backlog, because a few full polls then take all record " +
			"locks of a partition. Its consumers then process {{rate .Limit}}, while the busiest partition receives " +
			"{{rate .Value}}.{{else}}Consumers are idle because a partition has too few record locks.{{end}}",
		Advice: "Lower kafka.consumer.max.poll.records.",
	},
	finding.LocksExpire: {
		Risk:   `The locks of {{plural .Count "record"}} expire during processing. Their redelivery is not simulated.`,
		Advice: "Lower kafka.consumer.max.poll.records.",
	},
	finding.Evictions: {
		Risk: "Consumers are evicted because a poll takes longer than max.poll.interval.ms." + wording.If(finding.Livelock) +
			" The group never recovers, so latencies and duplicates are lower bounds.{{end}}",
		Advice: "Raise that interval, or lower kafka.consumer.max.poll.records.",
	},
	finding.RecordsLost: {
		Risk: "Records on the new partitions can be lost.",
		Advice: "Set kafka.consumer.auto.offset.reset=earliest. They can then be reordered, which " +
			"kafka.consumer.metadata.max.age.ms=5000 makes rarer.",
	},
	finding.LossNotSimulated: {
		Risk: "Adding partitions can lose and reorder more records than this run shows{{if .Duration}}: it can end before the " +
			"clients see them (metadata.max.age.ms){{else}}: with ideal queues, all clients switch together{{end}}.",
		Advice: "{{if .Duration}}Make the run longer than {{duration .Duration}}{{else}}Simulate that with " +
			"consumers.model=kafka{{end}}.",
	},
	finding.OverQuota: {
		Risk: "The quota " + wording.If(finding.Rejected) + `rejects {{plural .Count "record"}}{{else}}delays ` +
			`{{plural .Count "record"}} past the end of the run{{end}}, ` +
			"so latencies that depend on those records are incomplete.",
		Advice: wording.If(finding.Rejected) + "To keep them, set over: delay{{else}}A higher quota can need more capacity{{end}}.",
	},
	finding.NoEffect: {
		Risk: "The {{.Variant}} has no effect in this run.",
		Advice: wording.If(finding.OfHotKeyHandling) + "No key is hot. Lower the threshold with above, or select keys with top." +
			wording.ElseIf(finding.OfShareGroup) + "Give it more consumers than partitions." +
			wording.ElseIf(finding.OfQuota) + "No tenant exceeds its quota. A review from keyspread plan simulates a surge." +
			wording.ElseIf(finding.OfRouting) + "One consumer reads all partitions, so add consumers." +
			wording.ElseIf(finding.OfGroupSize) + "Set consumers.parallelPartitions=false." +
			"{{else}}Check its parameters against the load and the partition count.{{end}}",
	},
	finding.HotKeysUndetected: {
		Risk: `Online detection misses {{plural .Count "hot key"}} much of the time. Each producer sees so few records ` +
			"in a window that a key needs {{rate .Value}} in total to stand out.",
		Advice: "Set window: {{duration .Duration}}, in a longer run. Keys that are hot for less time need fewer producers.",
	},
	finding.ReordersSharedKeys: {
		Risk: `{{plural .Count "key"}} belong{{if eq .Count 1}}s{{end}} to several tenants, and can be reordered because ` +
			"each tenant is treated separately.",
		Advice: "Use this only if order matters just within a tenant.",
	},
	finding.UnknownName: {
		Risk:   "no record has the {{.Name.Kind}} {{name .Name}};",
		Advice: "correct its spelling, or remove it from the scenario",
	},

	// Plans.
	finding.PollTooSlow: {
		Risk: wording.If(finding.ShareConsumer) + "The share group may never clear a backlog unless you set {{poll .}}. Larger polls can " +
			"take all record locks of a partition, which leaves the other consumers idle, or can outlast their locks.{{else}}" +
			"Consumers can be evicted unless you set {{poll .}}. " +
			"{{with library .Subject}}With the {{if not .Known}}assumed {{end}}defaults of {{.Title}}{{end}}, a full poll " +
			"takes about {{timespan .Value}} and must end within {{timespan .Limit}}. After any backlog, the group may then " +
			"never recover.{{end}}",
		Advice: "The steps set it, and the plan's figures assume it.",
	},
	finding.PlanContradicted: {
		Risk: "The plan {{if .Count}}has {{plural .Count \"eviction\"}}{{else}}falls behind{{end}} in a simulation of Kafka " +
			"clients. The busiest consumer is at {{percent .Value}} there, and at {{percent .Limit}} by calculation.",
		Advice: "{{if .Subject}}Consumers wait for fetches.{{else if .Count}}Use faster consumers or smaller " +
			"records.{{else}}Use faster consumers, or another remedy.{{end}}",
	},
	finding.GroupTooLarge: {
		Risk:   "With {{.Total}} consumers, {{.Count}} would be idle.",
		Advice: "Stop them, unless they are standbys.",
	},
	finding.SharedLimit: {
		Risk: "The measured {{rate .Value}} per consumer may come from a limit that they share, such as a database or a quota" +
			"{{if .Partitions}}, so it does not justify more partitions.{{else}}. More partitions would then not help.{{end}}",
		Advice: sharedLimitCheck,
	},
	finding.AboveLimit: {
		Risk: "The plan runs at {{against .Value .Limit}}, above the limit of {{limit .Limit}}, so it has little room " +
			"for growth or to catch up after an outage.",
		Advice: "Watch the lag. For more room, use a faster handler or a finer key.",
	},
	finding.TenantSurge: {
		Risk: "Tenant {{name .Name}} is at " + wording.If(finding.AtQuota) + "{{else}}{{percent .Value}} of {{end}}its quota. The " +
			"quotas were sized so that such a surge alone can take a consumer to {{limit .Limit}}.",
		Advice: "Find out why the tenant sends more. Do not plan from this traffic, which would lower the other quotas.",
	},
	finding.UnknownSize: {
		Risk: "Record sizes are unknown, and one partition receives {{rate .Value}}. If records are larger than " +
			"{{bytes .Limit}}, that is over the 10 MB/s that a partition typically sustains.",
	},
	finding.SuspectKey: {
		Risk: "{{if .Name.IsZero}}The largest key{{else if .Name.Reveal}}Key {{name .Name}}{{else}}The empty key{{end}} " +
			"has {{percent .Value}} of the traffic, " +
			"which is probably a mistake{{if not (or .Name.IsZero .Name.Reveal)}}: an empty key is not null{{end}}.",
		Advice: "{{if not .Subject}}Give these records distinct keys.{{end}}",
	},
	finding.PlanMovesKeys: {
		Risk: "The change moves keys with {{percent .Value}} of the traffic, which can reorder their records and affects " +
			"compaction and joins.",
		Advice: "Follow the steps in order.",
	},
	finding.NoisyPlan: {
		Risk: wording.If(finding.InBytes) + "A sample can miss a few large records that hold most of the bytes{{else}}The sample of " +
			`{{plural .Count "record"}} is too small{{end}}{{with .Value}}: partition loads are uncertain by up to ` +
			"{{percent .}}{{end}}. Another sample may give another answer.",
		Advice: "{{if ne .Severity 1}}Use about {{number .Total}} records.{{end}}",
	},
	finding.ShortTrace: {
		Risk: "The trace covers only {{seconds .Duration}}, so " +
			`{{if .Value}}its peak factor of {{printf "%.3g" .Value}} may be far too low for a day{{else}}it may miss the peak{{end}}.`,
	},
	finding.HiddenBursts: {
		Risk: "{{if .With}}It is unclear which column is the time, if any, and the answer may depend on that." +
			"{{else if and .Duration .Count}}The input is so sparse that it is judged in windows of " +
			"{{seconds .Duration}}, and cannot show shorter bursts.{{else}}" +
			"The input {{if .Duration}}has times only in steps of {{seconds .Duration}}{{else if .Total}}has no " +
			"usable time for {{share .Count .Total}} of its records{{else}}lists {{with .Count}}at most " +
			"{{.}}{{else}}only the{{end}} hot keys per time window{{end}}, so it can {{if .Duration}}hide or " +
			"exaggerate{{else}}hide{{end}} bursts. The real peak and latency may differ.{{end}}",
		Advice: "{{if and .Duration .Count}}If it is a sample, use a denser one.{{else if not .With}}" +
			"Use the topic itself, or a file with the exact time of each record{{if .Duration}}. If a few " +
			"timestamps are far off, read a shorter period{{else if lt .Count .Total}}, or leave out the others{{end}}.{{end}}",
	},
	finding.BacktestFailed: {
		Risk: "This remedy failed its back-test: sized on the first half of the input, it reaches {{percent " +
			".Value}} in the second.",
		Advice: "Plan from a longer trace, and alert on lag.",
	},
	finding.HotKeysChange: {
		Risk: "Hot keys change: {{if .Name.IsZero}}one key{{else}}{{theKey .Name}}{{end}} " +
			"needs {{percent .Value}} of a consumer thread, but only at times. " +
			"Any list goes stale, and the next hot key can be larger.",
	},
}

// sharedLimitCheck tells too few consumers from a limit that they share. Without a further partition, one more consumer
// would be idle. A database that has slowed down can serve more consumers just as slowly, so the handler's time counts too.
const sharedLimitCheck = "To check for a shared limit, " +
	"{{if lt .Count .Total}}add one consumer, and see whether the others slow down. Also " +
	"{{else if ne .Count 1}}stop one consumer, and see whether the others speed up. Also {{end}}" +
	"compare the handler's time with what it was, and look at fetch-throttle-time-avg."
