package bolt

import (
	"bytes"
	"context"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// Check reads every record and tells whether each is the one that was written, all are
// in order, and none is missing: what calls find out only of the records that they come
// past. It takes about a second per million records once they are in memory. Claims go on
// meanwhile, but the file cannot grow: some may wait for the end.
func (s *Store) Check(ctx context.Context) error {
	var bad unreadable
	err := s.view(func(records *bbolt.Bucket) error {
		want, n := records.Tx().Bucket(headerBucket).Sequence(), uint64(0)
		var last dedup.Key
		cursor := records.Cursor()
		for key, value := cursor.First(); key != nil; key, value = cursor.Next() {
			if n%1024 == 0 && ctx.Err() != nil {
				return nil
			}
			n++
			if _, err := parseRecord(key, value); err != nil {
				bad.add(key, err)
				continue
			}
			if last != nil && bytes.Compare(last, key) >= 0 {
				bad.add(key, fmt.Errorf("%w: out of order after %q", errRecord, last))
			}
			last = key
		}
		if n != want {
			return fmt.Errorf("dedup store: found %d records, want %d: %w: restore the file from a backup", n, want, errRecord)
		}
		return nil
	})
	if err == nil {
		err = ctx.Err()
	}
	if err == nil {
		err = bad.error()
	}
	return err
}
