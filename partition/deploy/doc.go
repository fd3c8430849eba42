// Package deploy runs a file from "keyspread plan" in a franz-go producer:
//
//	plan, err := deploy.Load(file)
//	partitioner, err := plan.Partitioner(deploy.Options{})
//	client, err := kgo.NewClient(kgo.RecordPartitioner(partitioner), …)
//
// Keys that the plan does not list are hashed as the plan's client hashes them. A plan changes only a record's
// partition and not its key, so consumers need no decoding step. Producers do not share state.
//
// The directory java has a partitioner for Java producers, which reads the same files and makes the same decisions.
// The directory python has a module for confluent-kafka, which runs every plan but overflow.
package deploy
