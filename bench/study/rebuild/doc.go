// Package rebuild answers how long a read model takes to rebuild, and whether it can
// be rebuilt at all: from a log of events, which is replayed, or from a changefeed,
// which ships the rows of a database as they change (change data capture).
//
//	scenario, err := rebuild.Read(file, "ledger.yaml", nil)
//	result, err := rebuild.Simulate(ctx, scenario, time.Now)
//	advice, err := rebuild.Advise(scenario)
//
// [Simulate] counts the whole history per partition, whose hottest bounds the time,
// and replays a part of it in this process: a [Log] on a [Topic] into a [ReadModel],
// whose [Digest] says whether two replays built the same. A [Changefeed] of the same
// log answers what it can, and [ErrUnavailable] to the rest. [Advise] names which of
// the two fits, with the rules that say so.
//
// Left out: the database that a read model is written to. How many events a second it
// takes is the rate of the scenario; what is measured here is the replay in memory.
package rebuild
