// Package bench simulates partitioning strategies and reports balance, lag, latency, ordering and
// fairness. Read a scenario and pass it to [Run]:
//
//	s, err := scenario.Read(file, "bot.yaml", scenario.Options{})
//	results, err := bench.Run(ctx, s, bench.RunOptions{})
//	fmt.Println(results[0].ReorderedShare, *results[0].LatencyP99Seconds)
//
// A run passes through these subpackages, as runPass in run.go shows:
//
//	scenario   the YAML description of an experiment
//	workload   synthetic or replayed traffic
//	strategy   routers that assign records to partitions
//	sim        Kafka clients, or ideal queues, that process the records
//	metrics    collectors and the metric table
//
// The other subpackages are:
//
//	ingest, profile   input files and key counts
//	placement         analyses without time: spread, churn and assignment
//	plan, contract    capacity planning and CI checks
//	regression        comparison of Go benchmarks, which package benchfile reads
//	review            all analyses of one topic
//	consumer, study   an idempotent consumer with dead letters, and its simulations
//	config, units     YAML loading; durations, sizes and rates
//
// Brokers are never a bottleneck in a simulation. [Generate] and [Evaluate] let real clients take the
// place of package sim; package kafka/verify uses them.
package bench
