// Package deploy runs a file from "keyspread plan" in a franz-go producer:
//
//	plan, err := deploy.Load(file)
//	client, err := deploy.NewClient([]*deploy.Plan{plan}, deploy.Options{}, kgo.SeedBrokers(…))
//
// If other code creates the client, [Plan.Partitioner] runs every plan except overflow. In the other direction,
// [FromKgo] lets you simulate and plan with the partitioner that a franz-go producer has today.
// No partitioner enforces quotas: see [Plan.Throttle], and the directory examples/producer.
//
// Keys that the plan does not list are hashed as the plan's client hashes them. A plan changes only a record's
// partition and not its key, so consumers need no decoding step. Producers do not share state.
//
// The directory java has a partitioner for Java producers, which reads the same files and makes the same decisions.
// The directory python has a module for confluent-kafka, which runs every plan but overflow.
package deploy
