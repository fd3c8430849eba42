// Package bolt provides a durable [dedup.Store] in a bbolt file owned by one process.
//
//	store, err := bolt.Open("claims.db", bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}})
//
// Duplicates need only a read. Concurrent writes share a transaction and its two syncs. If the
// file cannot grow, writes fail with [dedup.ErrFull]. The file never shrinks unless it is
// compacted with the bbolt command.
//
// # File format
//
// The bucket "keyspread dedup" holds the format version, and its sequence is the record count. The
// sequence of the bucket "records" is the last token. Its values are big-endian:
//
//	outcome  1 byte   1 in progress, 2 done
//	token    8 bytes
//	expires  8 bytes  nanoseconds
//	written  8 bytes  nanoseconds
//	sum      4 bytes  CRC-32C of the key, the fields above, the result's sum and the value length
//	result   optional: a 4-byte CRC-32C followed by the result
//
// A 36-byte key without a result uses 120 to 220 bytes of file. [Store.Sweep] scans in key order.
// An expiry index would add 60 bytes per record, and deletions would still touch every page.
//
// # Corruption
//
// bbolt checksums only its two meta pages, so this package adds further checks:
//
//	Open        the page tree and free list, with bbolt's Tx.Check; this reads the whole file
//	each read   the record's checksum or, for a missing key, its neighbours' checksums and order
//	Check       all checksums and the record count
//
// A corrupt record fails only nearby keys. A panic or memory fault in bbolt disables the store.
//
// Nothing detects a valid but stale page, a rollback to the older meta page, or a changed token
// sequence. Only [Store.Check] detects records dropped from the end of a leaf. bbolt does not
// guard against a branch page that points to itself or an ancestor, so such a file crashes the
// process with a stack overflow. A free list that is corrupted while the file is open can stall
// the next write for minutes.
package bolt
