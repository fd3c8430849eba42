// Package bolt is the [dedup.Store] of a program that has no server to ask: one file,
// kept by go.etcd.io/bbolt, owned by one process. It is durable: an answer is given
// once the disk has it.
//
//	store, err := bolt.Open("claims.db", bolt.Options{
//		Lifetimes: dedup.Lifetimes{Lease: time.Minute}, // remember for ever
//	})
//	defer store.Close()
//
// A claim that meets a live record is a read and waits for nobody. All others are
// written in groups: whoever calls while the disk is busy shares the next
// transaction and its two syncs, so that a disk which does a few hundred syncs a
// second takes thousands of claims.
//
// # File
//
// Two buckets. "keyspread dedup" holds the version of the format, and as its bolt
// sequence the number of records. "records" maps a key to
//
//	outcome  1 byte    1 in progress, 2 done
//	token    8 bytes   big endian
//	expires  8 bytes   big endian, nanoseconds of the caller's clock
//	written  8 bytes   the same, of the claim or the completion
//	sum      4 bytes   CRC-32C of the key, the fields above, the sum of the result if
//	                   there is one, and the length of all of this in 8 bytes
//
// and, if there is a result that is not empty, its CRC-32C in 4 bytes and the result
// itself. Its bolt sequence is the last token, which therefore grows across restarts.
//
// A record with an id of 36 bytes and no result takes 120 to 220 bytes of file,
// depending on how full random order and batches leave the pages (BenchmarkFileSize).
//
// There is no index by expiry. It would add about 60 bytes to that, touch further
// pages with every claim, completion and renewal, and would not spare the sweep its
// work: what expires together is scattered over all pages, because keys
// are random. [Store.Sweep] walks the records in key order instead, in short read
// transactions that block nobody, and deletes what is over in small groups.
//
// # Damage
//
// Bolt has no checksums but for the two heads of the file. What is found out, and when:
//
//   - Each record by its own checksum whenever it is read, and that a key has no record
//     by those of the records before and after its place, which must be in order: a
//     damaged key, or a search that was led astray, is an error and no claim. It concerns
//     the keys at that place; all others are answered, swept and walked over as before.
//   - The pages at Open, which reads the list of free pages and the branches of the trees,
//     but not the leaves: a file that was cut short, a page with two places, a branch that
//     leads back to itself.
//   - What makes bolt panic, or the system report a fault, ends the use of the store: each
//     call is an error from then on. Close lets go of the file in any case.
//   - Records that are missing, because the end of a leaf is, by [Store.Check] only.
//
// Not found out: a page, or the newer head of the file, that is whole but older than what
// was written last (a disk that did not do what it said), a change of the last token, and
// two changes of a file that is open: a branch that leads back to itself ends the process,
// and a wrong length of the list of free pages can keep the next write busy for minutes.
//
// Left out: several processes on one file (use dedup/postgres or dedup/redis), repair,
// and giving space back to the file system. Freed pages are used again; to shrink a
// file, compact it with bbolt's own command while nobody has it open. When the file cannot
// grow, what must be written is refused with [dedup.ErrFull], and what is there is answered.
package bolt
