// Package consumer runs an idempotent Kafka consumer with a dead-letter topic. You supply a function that finds
// the ID of an event, a store from package dedup, and a function that processes one record. Then call [Run]:
//
//	err := consumer.Run(ctx, consumer.Config{
//		Group: "mailer", Topics: []string{"emails"}, DeadLetterTopic: "emails.dlt",
//		DedupKey: func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
//			var email struct{ ID string }
//			err := json.Unmarshal(r.Value, &email)
//			return dedup.Key(email.ID), err
//		},
//		Handler: consumer.AtLeastOnce(store, dedup.FailClosed, send),
//	}, kgo.SeedBrokers("localhost:9092"))
//
// The programs in the directory examples are complete. Choose the handler by the side effect:
//
//	ExactlyOnce       changes to the Postgres database that also holds the store
//	ExactlyOnceBatch  the same, with many records per transaction, which is much faster
//	AtLeastOnce       external calls for which a rare duplicate is acceptable, such as e-mail
//	AtMostOnce        external calls that must not be repeated, such as a card charge
//
// The stores are in the packages dedup/postgres, dedup/redis, dedup/bolt and dedup/memory. One is enough, and
// several groups can share it; see Config.Scope. Run sweeps its expired entries. Config.Hook reports each record for metrics.
//
// # Processing
//
// For each record, Run claims the dedup key, calls the handler and completes the claim. A claim locks the key
// for a limited time, the lease. Completing it marks the key as processed until the store's TTL ends.
//
// Run commits an offset only if all earlier records of the partition were processed, skipped or dead-lettered.
// Commits happen before a partition's first effect, every [kgo.AutoCommitInterval], after a dead letter, before a partition
// is revoked, and at shutdown.
//
// A topic that is new to the group starts where [kgo.ConsumeStartOffset] says, and a partition that is added later is
// read from its start. Before Run takes over the group of another client, commit that group's idle partitions too, or
// they count as added. If retention deletes unprocessed records, Run logs an error and continues with the oldest one.
// Config.OnAssignment reports when the consumer is ready, and which partitions it has.
//
// A rebalance or a shutdown ends all waiting at once and leaves the record to the next owner of the
// partition. It lets a running handler finish, because a cancelled call has an unknown outcome. The
// handler's context is cancelled only after Config.GracePeriod.
//
// # Threads
//
// By default each partition has one thread, which processes its records in order. With Config.Concurrency, a free
// thread takes the oldest record whose record key is not in progress, as strategy.Threads simulates.
// So a hot partition can use all threads, but a hot key only one. A record holds up the later records of its
// key through all its retries and waits. It has no thread while it waits, and the retries of all keys together get at
// most half of the threads. Other keys wait only if the partition's buffer is full, or in an outage; see below.
//
// The metadata of a commit lists the records that are finished beyond its offset. No record starts unless that list has
// room for it. With the default of the broker's offset.metadata.max.bytes, the list holds any 23,000 offsets. It holds
// about 45,000 if a waiting key has a tenth of them, and any number if only a few records wait. Kafka's tools erase that
// list when they shift or copy an offset, and the finished records are then delivered again. [ParseCommit] reads the list.
//
// Memory is bounded whatever the lag is. A partition is paused when it has 10,000 unfinished records, when it
// is 100,000 records ahead of its first unfinished one, or when it has used its share of 64 MiB, but at least
// 4 MiB. The other partitions continue. A few fetches come on top of that, after decompression. If records
// compress very well, lower [kgo.FetchMaxPartitionBytes].
//
// # Failures
//
//	the handler returns an error          retry up to Config.Attempts, then dead-letter; but see AtMostOnce
//	the handler exceeds Config.Timeout    the same, once it has returned
//	the error is Permanent, or a panic    dead-letter at once
//	the error is Temporary                wait
//	Config.DedupKey meets an outage       wait
//	Config.DedupKey fails otherwise       dead-letter at once, as undecodable
//	another member has claimed the key    wait until its claim ends or its lease expires
//	the store is down                     wait, unless the policy is fail-open
//	the store does not cover the record   dead-letter at once; AtLeastOnce logs a warning and goes on
//	another topic has used up the ID      dead-letter at once, unless Config.SharedIDs is set
//	the dead letter cannot be published   wait
//	the dead letter is not yet committed  wait, also while the group rebalances
//	a producer's transaction stays open   wait
//
// Waiting does not count towards Config.Attempts, and is never silent. Each partition that waits logs the reason
// about every 10 s. By default the retries of a record last about 1.5 s, so mark an outage of the handler's own
// dependencies with [Temporary]. The commit lists each [Wait], so keyspread lag shows a record that waits for ever, and
// keyspread redrive archive --settled can release it.
//
// With threads, an outage gets a steady load, however large the backlog is. Each success earns its partition two
// retries. All other retries share one budget, which is 20 calls per second for 8 threads and the default
// Config.MinBackoff. Once 32 keys of a partition have failed in a row, its new records share that budget too, until one
// record succeeds. The newest records go first then, and those that have failed least often. Each such success lets two
// more partitions try at once, so all resume within a few backoffs after the outage.
//
// A dead letter has the class unknown-outcome if an attempt outside a transaction may have had an effect. With
// [AtLeastOnce], that means a timeout, a cancellation, a panic or a claim that expired unfinished. The store keeps
// a note of that for its TTL, which uses up no ID. A panic in a transaction has the class defect.
// Package headers describes the format.
//
// # The store remembers effects, and the group remembers progress
//
// Suppose that a payment is declined and dead-lettered. Its record is finished, so the group does not deliver it again.
// But its ID is not used up. A correction from the producer, a replay by keyspread redrive, or a reset of the offsets
// reaches the handler. An ID is used up only if the handler has succeeded, or may have had an effect under
// [AtMostOnce].
//
//	after                                      these reach the handler, unless their ID is used up
//	a graceful restart or a rebalance          unfinished records, whatever the TTL is
//	a crash, or an eviction from the group     also those that have finished since the last commit
//	a reset of the offsets                     all records from the new offset on
//
// So after a bad release, roll back and reset the offsets. The store prevents a second effect if it covers the record. The
// payments that an operator has archived reach the handler too, unless keyspread redrive archive --settled has used up
// their IDs. The guide "repair" has the steps.
//
// A dead letter is committed before the next record of its key runs. A crash can repeat a skip. A crash just after a
// dead letter can repeat the record too, which may then succeed, and keyspread redrive finds the letter already done.
// Package outcome explains how an unknown outcome differs from a success.
//
// A replay names the group that failed. Other groups skip it, unless the topic is compacted.
//
// Logs identify a record by topic, partition and offset. They include the errors of the handler and of
// Config.DedupKey, so keep personal data out of those.
//
// # What the store covers
//
// A store covers a record if it would still hold the record's ID, had the record been processed. It does not once the
// ID may have expired, or after the store has lost writes. Package coverage keeps track of that with notes in the store,
// and with the store's name in each commit. That takes one write per commit, a look at the store every three seconds,
// and no round trip for a record. The guide "consume" lists what each change to a service or its store leads to.
//
// A store of your own needs a [dedup.Notebook] for that. Without one, only a record's age is checked, against today's TTL.
//
// # When an e-mail can be sent twice
//
// A mail server does not take part in the store's transaction, so [ExactlyOnce] does not apply. No consumer
// can tell whether an e-mail was sent in these two cases:
//
//  1. The process ends before the completion is recorded. Or the call outlasts the lease, because the process is
//     frozen or the handler ignores its context, and another member takes over.
//  2. The mail server accepts the e-mail, but the handler gets a timeout or another error.
//
// [AtLeastOnce] then sends it again, and [AtMostOnce] publishes a dead letter with the class unknown-outcome.
// The other cases need a choice of yours:
//
//  3. The policy is fail-open, and the store is down for one of two deliveries. AtMostOnce does not allow this.
//  4. The store has a TTL, and the event arrives again after it. AtMostOnce dead-letters such a record, unless
//     the producer wrote it again with a new timestamp.
//  5. The two deliveries do not see the same store contents. Stores in memory or in a file are not shared between
//     processes, and a restored backup lacks recent keys. AtMostOnce refuses another store, and dead-letters the
//     records from before a loss. AtLeastOnce logs a warning.
//
// If the mail provider accepts an idempotency key, pass it Record.DedupKey. That covers all five cases for as long
// as the provider keeps the key.
package consumer
