// Package journal tracks dead-lettered messages in a journaled state machine. A message is
// replayed only after two checks: it is compatible with the current schema, and its effect has not
// been applied yet.
//
//	queue, err := journal.Open("orders.journal", journal.IdempotencyFirst)
//	replayer, err := journal.NewReplayer(queue, store, journal.ReplayerOptions{…})
//	err = queue.Move(journal.Arrival(id, now, "operator", failure))
//	approved, err := queue.ApproveBy(policy, now)
//	disposition, err := replayer.Replay(ctx, approved[0], message, send)
//
// [Queue.Move] validates each transition and journals it before it takes effect. A record passes
// through the values of [State], with the two checks in the queue's [Order]. A [Replayer] runs both. It checks
// idempotency with the consumer's own lookup, in the consumer's own dedup store. The dead letters of package consumer
// have rounds (see package outcome), so replay those with the command keyspread redrive.
//
// # Replay safety
//
// A missing dedup entry proves that an effect was not applied only if the entry cannot have
// expired. The message must be within the retention (see Origin and Retention of [Failure]), and
// no earlier claim may have an unknown outcome. Otherwise the record is archived as [Unsafe], even
// if it was approved. No policy selects such a record. An operator checks with the receiver and
// calls [Replayer.ReplayUnsafe] or [Queue.Archive].
//
// The consumer applies the same rule with [dedup.Guard.DoAtMostOnce] and quarantines the messages
// that it refuses. A consumer that calls [dedup.Guard.Do] can repeat an effect. The guarantee
// assumes that all consumers and sweepers of the store use the same TTL and failure policy, and
// that the store was not replaced or restored from a backup.
//
// # Operation
//
// With Kafka, consumers write only to the dead-letter topic (see package consumer), and the journal
// belongs to the command keyspread redrive.
//
// Each [Queue.Move] syncs the journal. Only one process can open a journal, but any number can [Read]
// it. The file is append-only, and each record uses a few hundred bytes of memory.
//
// Anyone who can write the journal can recompute its hash chain. To detect that, store
// [Tail].Chain elsewhere.
//
// The journal holds no payloads or keys, because it could never delete them. They stay in the
// dead-letter topic, and a record is archived as [PastRetention] when that topic deletes it.
package journal
