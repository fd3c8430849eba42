// Package bolt provides a durable [dedup.Store] in a bbolt file owned by one process.
//
//	store, err := bolt.Open("claims.db", bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}})
//
// Duplicates need only a read. Each write is a transaction with two syncs, and writes run one at a
// time, so use [Store.ClaimBatch] for throughput. If the file cannot grow, writes fail with
// [dedup.ErrFull]. The file never shrinks unless it is compacted with the bbolt command.
//
// # File format
//
// The bucket "keyspread dedup" holds the format version and the identity, and its sequence is the
// record count. The sequence of the bucket "records" is the last token. Its values are big-endian:
//
//	outcome  1 byte   1 in progress, 2 done
//	token    8 bytes
//	expires  8 bytes  nanoseconds
//	written  8 bytes  nanoseconds
//	sum      4 bytes  CRC-32C of the key, the fields above, the result's sum and the value length
//	result   optional: a 4-byte CRC-32C followed by the result
//
// The optional bucket "notes" holds the [dedup.Notebook]. A key is the folder, a slash and the name,
// and a value is the version in 8 bytes and the text.
//
// A 36-byte key without a result uses 120 to 220 bytes of file. [Store.Sweep] scans in key order.
// An expiry index would add 60 bytes per record, and deletions would still touch every page.
//
// # Corruption
//
// bbolt checksums only its two meta pages. Each read therefore verifies the record's checksum or, for
// a missing key, its neighbours' checksums and order. A corrupt record fails only nearby keys.
//
// This package does not check the structure of the file. A damaged or missing page can crash the
// process or hide records, so run "bbolt check" after a disk fault or a restore.
package bolt
