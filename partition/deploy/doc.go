// Package deploy runs a simulated strategy in a real producer. It turns a saved [Plan], or any
// [partition.Builder], into a franz-go partitioner:
//
//	plan, err := deploy.Load(file)
//	partitioner, err := plan.Partitioner(deploy.Options{Seed: rand.Uint64()})
//	client, err := kgo.NewClient(kgo.RecordPartitioner(partitioner), …)
//
// Keys that the plan does not list are hashed by the plan's client preset. Salting changes only a
// record's partition and not its key, so consumers need no decoding step. Producers do not share
// state.
//
// Strategies that use several topics are not supported, because a partitioner cannot change the
// topic.
package deploy
