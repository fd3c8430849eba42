// Package resequence restores the record order of keys that were split over several partitions,
// with a bounded buffer size and delay.
//
// Producers number each key's records from 1. A downstream receiver adds all records of the key to
// a [Buffer], which releases them in order:
//
//	b, err := resequence.New(resequence.Limits{Records: 10_000, Wait: 2 * time.Second}, handle)
//	…
//	b.Add(now, "user-8831", record.Sequence, record)
//	if at, ok := b.Due(); ok { /* call b.Expire at that time */ }
//
// When a limit is reached, the buffer skips the missing sequence numbers. If such a record arrives
// afterwards, Add returns [Late], and the caller decides whether to process or drop it. Released
// records are always in order.
//
// The caller must persist sequence numbers across producer and receiver restarts (see
// [Buffer.Expect]). Commit an offset only after all records up to it have been released; otherwise
// a crash loses buffered records.
package resequence
