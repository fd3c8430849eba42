// Package redrivecmd answers the redrive command. It inspects and replays a Kafka dead-letter topic while its consumers
// run. Call the method Run of a [StatusRequest], [ApproveRequest], [ArchiveRequest] or [RunRequest], and pass its result
// to [StatusView] or [ResultView].
//
// Consumers write only to the topic. Each request calls [Load], which adds the topic's records to the operator's
// [journal.Queue], whose journal holds every decision. [Topic.Status] summarises the records, [Topic.Approve] and
// [Topic.Archive] decide on them, and [Topic.Run] replays the approved records that pass the schema check and the
// idempotency check. The checks of a whole run are in prepare.go, and those of each record in run.go. The consumer's
// data is read in store.go and lookup.go, and the original topic in target.go.
//
// A record's ID is topic/partition/offset in the dead-letter topic. Its service is its consumer group or
// connector. Package headers lists the header formats. [StartDemo] provides a topic to try this on.
package redrivecmd
