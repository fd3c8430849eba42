package bolt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// Check verifies the checksums, order and count of all records. It takes about a second per
// million cached records. Claims that need to grow the file wait until it finishes.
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

// checkPages verifies the page tree and the free list. Tx.Check trusts page lengths and runs in its
// own goroutine, where a memory fault is fatal. checkPages therefore reads the same data first, in
// the calling goroutine, which must be running under protect.
func checkPages(tx *bbolt.Tx, fileSize int64) error {
	if tx.Size() > fileSize {
		return fmt.Errorf("truncated to %d of %d bytes", fileSize, tx.Size())
	}
	pages := int(tx.Size() / int64(tx.DB().Info().PageSize))
	for id := 2; id < pages; id++ {
		page, err := tx.Page(id)
		if err != nil {
			return err
		}
		if page.Type != "free" {
			id += page.OverflowCount
		}
		if id >= pages {
			return fmt.Errorf("page %d extends beyond the file", page.ID)
		}
	}
	err := tx.ForEach(func(_ []byte, bucket *bbolt.Bucket) error {
		if stats := bucket.Stats(); stats.BranchOverflowN+stats.LeafOverflowN > pages {
			return errors.New("a bucket is larger than the file")
		}
		search := bucket.Cursor()
		return bucket.ForEach(func(key, _ []byte) error {
			if found, _ := search.Seek(key); len(key) > bbolt.MaxKeySize || !bytes.Equal(found, key) {
				return errors.New("a key is unreachable")
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	for problem := range tx.Check(bbolt.WithKVStringer(keyLengths{})) {
		err = cmp.Or(err, problem)
	}
	return err
}

// keyLengths keeps Tx.Check from reading a key with a corrupt length to format an error.
type keyLengths struct{}

func (keyLengths) KeyToString(key []byte) string { return fmt.Sprintf("(%d bytes)", len(key)) }
func (keyLengths) ValueToString([]byte) string   { return "" }
