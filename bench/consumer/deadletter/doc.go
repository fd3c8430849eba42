// Package deadletter moves quarantined messages through explicit states, so that none
// is replayed before two checks have passed: the consumer's present schema reads it, and
// its effect was not applied already.
//
//	queue, err := deadletter.Open("orders.journal", deadletter.IdempotencyFirst)
//	replayer, err := deadletter.NewReplayer(queue, claims, deadletter.ReplayerOptions{…})
//
//	err = queue.Move(deadletter.Arrival(place, now, "orders consumer", failure)) // retries are exhausted
//	approved, err := queue.ApproveBy(policy, now)                               // or queue.Approve, by a person
//	disposition, err := replayer.Replay(ctx, place, message, handle)            // for each of them
//
// Start with [Open], and with the example. [Queue.Move] is the state machine: it takes a
// step only with its evidence, and writes it to the journal before it counts. The steps
// that there are, as data: [Order.Edges] and [Order.Extensions]. A [Replayer] does both
// checks, the second by a claim in the store that the consumer claims with.
//
// A missing dedup entry proves that an effect was not applied only if the store cannot have forgotten
// one. The message must be within the retention (see Origin and Retention of [Failure]), and no earlier
// claim may have an unknown outcome. Otherwise the record is archived as [Unsafe], whoever approved it.
// No policy selects such a record. A person asks the receiver and calls [Replayer.ReplayUnsafe] or
// [Replayer.ConfirmApplied]. The consumer applies the same rule with [dedup.Guard.DoAtMostOnce] and
// quarantines what that refuses. A consumer that calls [dedup.Guard.Do] can repeat an effect.
//
// The proof assumes that all consumers and sweepers of the store use the same TTL and failure policy,
// and that the store was not replaced or restored from a backup.
//
// What is worth knowing before production:
//
//   - Each call of [Queue.Move] waits for the disk. Quarantine what failed of a poll in one
//     call, before its offsets are committed. After a crash in between the messages come
//     again, and the queue says [ErrKnown].
//   - A journal belongs to one process at a time, and only grows. All its records are in
//     memory, some hundred bytes each. Begin a new one once all are final.
//   - A crash between an effect and its last step leaves the record where it was. The next
//     replay archives it as [AlreadyDone] if the completion was stored, and otherwise as [Unsafe].
//   - The chain of hashes shows changes to everybody who has an old end of it. Who can
//     write the file can write all of it anew: keep [Tail].Chain elsewhere.
//
// Left out: payloads and keys. They stay in the dead-letter topic, since a journal that
// only grows could never forget them; its retention must be longer than that of [Queue.Expire].
package deadletter
