package bolt

import "go.etcd.io/bbolt"

// Stats describes a store's contents and its activity since Open.
type Stats struct {
	Records   int   // includes expired records until they are swept
	Bytes     int64 // file size, including free pages
	FreeBytes int64 // size of the free pages
	Commits   int64 // transactions, two syncs each
	Writes    int64 // requests in those transactions
	Failures  int64 // transactions that failed

	// Unreadable is the number of corrupt records found by the last sweep.
	Unreadable int64
}

// Stats returns the current statistics.
func (s *Store) Stats() (Stats, error) {
	stats := Stats{
		Commits: s.stats.commits.Load(), Writes: s.stats.writes.Load(), Failures: s.stats.failures.Load(),
		Unreadable: s.stats.unreadable.Load(),
	}
	err := s.view(func(records *bbolt.Bucket) error {
		tx := records.Tx()
		stats.Records = int(tx.Bucket(headerBucket).Sequence())
		stats.Bytes = tx.Size()
		stats.FreeBytes = int64(s.db.Stats().FreePageN) * int64(s.db.Info().PageSize)
		return nil
	})
	return stats, err
}

// Len returns the number of records held, or 0 after Close.
func (s *Store) Len() int {
	stats, _ := s.Stats()
	return stats.Records
}

// Bytes returns the size of the file, or 0 after Close.
func (s *Store) Bytes() int64 {
	stats, _ := s.Stats()
	return stats.Bytes
}
