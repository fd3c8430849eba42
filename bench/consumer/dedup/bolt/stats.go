package bolt

import "go.etcd.io/bbolt"

// Stats tells what a store holds and did since it was opened.
type Stats struct {
	Records   int   // held, expired ones included until a sweep drops them
	Bytes     int64 // of the file, free pages included
	FreeBytes int64 // of pages that the next writes use
	Commits   int64 // transactions, two syncs each
	Writes    int64 // claims, completions, releases and sweeps that shared them
	Failures  int64 // transactions that failed

	// Unreadable is how many records the last sweep met that it could not read.
	Unreadable int64
}

// Stats returns the figures of now.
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
