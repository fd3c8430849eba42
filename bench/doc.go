// Package bench is the pipeline: a key source goes through a mapping into loads, or
// traffic through strategies into consumers, and a result comes out for the reports.
//
// Without time, [NewSpreader] says how balanced keys are over partition counts and
// [NewChurner] what a change of count, client or key encoding moves:
//
//	keys, _, err := ingest.Read(file, "keys.csv", ingest.Options{})
//	client, err := partition.Lookup("java")
//	result := bench.NewSpreader(keys, client, partition.Raw).Spread(12)
//	fmt.Println(*result.Imbalance) // heaviest partition / mean
//
// [Assign] says which member of a consumer group carries which of these loads.
//
// Over time, a [Scenario] describes traffic, a topic, its consumers and the
// [Strategy] values that are compared, and [Run] plays it:
//
//	scenario, err := bench.ReadScenario(file, "bot.yaml", bench.ReadOptions{})
//	results, err := bench.Run(ctx, scenario, bench.RunOptions{})
//	fmt.Println(results[0].ReorderedShare, *results[0].LatencyP99Seconds)
//
// A new strategy is a file with a struct of its parameters and a line in the
// registry, in strategy.go; one of another package is compared with
// [Scenario.AddStrategy].
//
// The children, in the order in which data flows:
//
//	pipeline   workload    key sources and their readers, traffic over time
//	           sim         consumers: when each record is begun and done
//	           metrics     figures of loads and completions
//	decisions  plan        contracts of topics: what was promised, and is it kept
//	studies    dedup       claims of messages that come again: stores, sizes, crashes
//	           deadletter  messages that failed: states, checks, replays, journal
//	           rebuild     read models: how long a replay takes, what a changefeed can build
//	inputs     scenarios   real key sources and scenarios, embedded
//	           config  YAML in which every mistake has a line and a fix
//	measuring  peers       our readers against other programs
//
// Left out: brokers. What is written is there at once, and no fetch, commit or
// network takes time; see package sim for what else the model leaves out.
package bench
