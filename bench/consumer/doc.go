// Package consumer runs an idempotent Kafka consumer with a dead-letter topic. You supply a dedup key, a
// store from package dedup, and a function that processes one record:
//
//	err := consumer.Run(ctx, consumer.Config{
//		Group: "mailer", Topics: []string{"emails"}, DeadLetterTopic: "emails.dlt",
//		Key:     func(r *kgo.Record) (dedup.Key, error) { return r.Key, nil },
//		Handler: consumer.AtLeastOnce(store, dedup.FailClosed, send),
//	}, kgo.SeedBrokers("localhost:9092"))
//
// The programs in the directory examples are complete. Choose the handler by the side effect:
//
//	ExactlyOnce  changes to the Postgres database that also holds the store
//	AtLeastOnce  external calls for which a rare duplicate is acceptable, such as e-mail
//	AtMostOnce   external calls that must not be repeated, such as a card charge
//
// The stores are in the packages dedup/postgres, dedup/redis, dedup/bolt and dedup/hot. One is enough.
//
// # Processing
//
// For each record, [Run] claims the key, calls the handler and completes the claim. A claim locks the key
// for a limited time, the lease. Completing it marks the key as processed until the store's TTL ends.
//
// Run commits an offset only if all earlier records of the partition were processed, skipped or dead-lettered.
// Commits happen every [kgo.AutoCommitInterval], before a partition is revoked, and at shutdown.
//
// Each partition has one goroutine, which processes its records in order. A slow partition does not delay
// the others. A partition is paused when four fetched batches are queued, so memory is bounded by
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
// A partition can wait indefinitely, so alert on consumer lag. Waiting does not count towards Config.Attempts.
// Use [dedup.WithTimeout] to detect a store that hangs. By default the retries of a record last about 1.5 s.
// Raise Config.Attempts to outlast an outage of the handler's own dependencies.
//
// A dead letter has the class unknown-outcome if an attempt outside a transaction timed out, was cancelled
// or panicked. With [AtLeastOnce], that covers only the attempts since the last restart or rebalance.
// A panic in a transaction has the class defect. Package headers describes the format.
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
//     If the record arrives again, the e-mail is sent again once the lease expires.
//  2. The e-mail is sent but the handler times out or is cancelled. The retry is sent after the lease has expired.
//  3. The handler runs longer than the lease, and another consumer or partition takes over the claim.
//  4. The failure policy is fail-open, the record arrives twice, and the store is down one of those times.
//  5. A record is delivered again after the TTL of the store, e.g. after an offset reset.
//  6. The e-mail is sent, but the handler returns another error, such as a connection reset.
//
// [AtMostOnce] avoids cases 1 to 6, but may leave an e-mail unsent. It waits in case 4, and otherwise
// publishes a dead letter with the class unknown-outcome. The following cases apply to both handlers:
//
//  7. The producer writes the event again after the TTL, with a new timestamp.
//  8. The two records have different dedup keys.
//  9. The two deliveries do not see the same store contents. Stores in memory or in a file are not shared
//     between processes. Redis can evict keys or lose them in a failover, and a restored backup lacks recent keys.
//  10. An operator has an e-mail with an unknown outcome sent again, in the wrong belief that it was not sent.
//
// If the mail provider accepts an idempotency key, pass it the dedup key. That covers all cases except 8 for
// as long as the provider keeps the key.
package consumer
