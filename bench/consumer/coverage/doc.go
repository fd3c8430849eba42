// Package coverage tells an ID that is new from one that a dedup store has lost or forgotten.
//
// A store covers a record if it would still hold the record's ID, had the record been processed. Only then does a missing
// ID prove that the record is new. The consumer and keyspread redrive both decide that with a [Scope]:
//
//	scope, err := coverage.Read(ctx, dedup.NotebookOf(store), identity, "charger")
//	doubt := cmp.Or(scope.Lost(record), scope.Expired(record, ttl))
//
// A store cannot notice its own loss, so Kafka is the witness. Before each commit, the owner of a partition writes a
// [Mark] to the store, and puts the store's name and the mark's version into the commit, as a [Stamp]. [Scope.Compare]
// holds the two against each other. A loss that is found becomes the scope's [Gap].
//
// # The notes
//
// The store's [dedup.Notebook] has a folder "scopes", with an empty note named after each scope. The folder of a scope is
// "scope=" and its query-escaped name. It has these notes, whose texts are JSON:
//
//	topic/TOPIC             a Topic
//	mark/TOPIC/PARTITION    a Mark
//	gap                     the latest Gap, which includes all earlier ones
//	failover                the Gap that applies if the latest failover cannot be shown to have lost nothing
//	ttl/DURATION            no text; the version is the last time at which a consumer had that TTL
//
// Each note has a version that only grows, so the members of a group need no lock. A reader ignores other notes.
package coverage
