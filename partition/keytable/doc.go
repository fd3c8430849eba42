// Package keytable stores millions of distinct keys with their record counts, sizes and tenants, and places them all at
// once. The rest of keyspread refers to a key by its index in such a table.
//
// Start with these:
//
//   - [Table] holds the keys. Fill its zero value with [Table.Add].
//   - [NewDigests] hashes the keys for one client. [Digests.Place] then places them among any number of partitions, and
//     [Digests.Sweep] adds up the load of each partition for many such numbers.
//   - [Sampling] describes a table that has only the heavy keys and a sample of the others.
package keytable
