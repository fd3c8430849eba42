package bolt

import "go.etcd.io/bbolt"

const FormatVersion = formatVersion

// Bytes returns the size of the database, including free pages. It returns 0 after Close.
func (s *Store) Bytes() (size int64) {
	_ = s.view(func(records *bbolt.Bucket) error {
		size = records.Tx().Size()
		return nil
	})
	return size
}
