// Package consumer runs an idempotent Kafka consumer with a dead-letter topic. You supply a dedup key, a
// store from package dedup, and a function that processes one record:
//
//	err := consumer.Run(ctx, consumer.Config{
//		Group: "mailer", Topics: []string{"emails"}, DeadLetterTopic: "emails.dlt",
//		Key:     func(r *kgo.Record) (dedup.Key, error) { return r.Key, nil },
//		Handler: consumer.AtLeastOnce(store, dedup.FailClosed, send),
//	}, kgo.SeedBrokers("localhost:9092"))
//
// The programs in the directory examples are complete.
//
// # Processing
//
// For each record, [Run] claims the key, calls the handler and completes the claim. It commits an offset
// only if all earlier records of the partition were processed, skipped as duplicates or dead-lettered.
// Commits happen every [kgo.AutoCommitInterval], before a partition is revoked, and at shutdown.
//
// Each partition has one goroutine, which processes its records in order. A slow partition does not delay
// the others. Fetching pauses when four fetches wait behind the current one, so memory is bounded by
// [kgo.FetchMaxPartitionBytes], [kgo.FetchMaxBytes] and the compression ratio, whatever the lag is.
//
// # Failures
//
//	the key is claimed by another consumer  the partition waits until the claim ends or its lease expires
//	the store is down                       the partition waits, unless the policy is fail-open
//	the handler returns an error            retry up to Config.Attempts, then dead-letter
//	the error is Permanent                  dead-letter at once
//	the handler panics                      dead-letter at once, with the stack
//	the key is invalid, or Key fails        dead-letter at once, as undecodable
//	the dead letter cannot be published     the partition waits
//
// Waiting has no limit and uses no attempts, so alert on consumer lag. Use [dedup.WithTimeout] to detect a
// store that hangs.
//
// A dead letter has the class unknown-outcome if an attempt outside a transaction timed out, was cancelled
// or panicked. A panic in a transaction has the class defect. Package headers describes the format.
// Dead letters are published at least once. If the consumer crashes before the commit, the record is
// delivered again, and may then succeed or be dead-lettered again.
//
// A rebalance or a shutdown ends all waiting at once and leaves the record to the next owner of the
// partition. It lets a running handler finish, because a cancelled call has an unknown outcome. The
// handler's context is cancelled only after Config.GracePeriod.
//
// Logs identify a record by topic, partition and offset. They include the errors of the handler and of
// Config.Key, so keep personal data out of those.
//
// # When an e-mail can be sent twice
//
// A mail server does not take part in the store's transaction, so [ExactlyOnce] does not apply.
// [AtLeastOnce] sends an e-mail twice in these cases:
//
//  1. The e-mail is sent but its completion is not recorded, because the process crashes or the store fails.
//     A redelivery or a duplicate is sent after the lease has expired.
//  2. The e-mail is sent but the handler times out or is cancelled. The retry is sent after the lease has expired.
//  3. The handler runs longer than the lease, and another consumer or partition takes over the claim.
//  4. The policy is fail-open, and the store is down for either of two deliveries.
//  5. A record is delivered again after the TTL of the store, e.g. after an offset reset.
//
// [AtMostOnce] does not send in these cases. It waits in case 4, and otherwise publishes a dead letter with
// the class unknown-outcome. Both send an e-mail twice in these cases:
//
//  6. The e-mail is sent, but the handler returns an error for which [dedup.MaybeApplied] is false.
//  7. The producer writes the event again after the TTL, with a new timestamp.
//  8. The two records have different dedup keys.
//  9. The two deliveries do not see the same store contents. Stores in memory or in a file are not shared
//     between processes. Redis can evict keys or lose them in a failover, and a restored backup lacks recent keys.
//  10. An operator overrides an unknown outcome with [deadletter.Replayer.ReplayUnsafe], although the e-mail was sent.
//
// If the mail provider accepts an idempotency key, pass it the dedup key. That covers all cases except 8 for
// as long as the provider keeps the key.
package consumer
