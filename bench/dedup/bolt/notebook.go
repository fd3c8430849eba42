package bolt

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/dedup"
)

var notesBucket = []byte("notes")

const versionBytes = 8

// Notebook returns the notes of the file; see [dedup.NotebookOf].
func (s *Store) Notebook() dedup.Notebook { return notebook{s} }

type notebook struct{ store *Store }

// Server has nothing to report, because a file cannot be replaced while it is open, and does not show that it is a copy.
func (notebook) Server(context.Context) (dedup.Server, error) { return dedup.Server{}, nil }

func (notebook) Changes() uint64 { return 0 }

func (n notebook) Read(_ context.Context, folder string) (map[string]dedup.Note, error) {
	notes := map[string]dedup.Note{}
	prefix := []byte(folder + "/")
	return notes, n.store.view(func(records *bbolt.Bucket) (err error) {
		bucket := records.Tx().Bucket(notesBucket)
		if bucket == nil {
			return nil
		}
		cursor := bucket.Cursor()
		for key, value := cursor.Seek(prefix); bytes.HasPrefix(key, prefix); key, value = cursor.Next() {
			if notes[string(key[len(prefix):])], err = parseNote(key, value); err != nil {
				return err
			}
		}
		return nil
	})
}

func parseNote(key, value []byte) (dedup.Note, error) {
	if len(value) < versionBytes {
		return dedup.Note{}, fmt.Errorf("dedup store: the note %q has only %d bytes: restore the file from a backup", key, len(value))
	}
	return dedup.Note{Version: int64(binary.BigEndian.Uint64(value)), Text: string(value[versionBytes:])}, nil
}

func (n notebook) Write(ctx context.Context, folder string, notes map[string]dedup.Note, _ dedup.Server) error {
	return n.store.write(ctx, func(records *bbolt.Bucket) error {
		bucket, err := records.Tx().CreateBucketIfNotExists(notesBucket)
		if err != nil {
			return err
		}
		for name, note := range notes {
			key := []byte(folder + "/" + name)
			if old, err := parseNote(key, bucket.Get(key)); err == nil && old.Version >= note.Version {
				continue
			}
			value := binary.BigEndian.AppendUint64(nil, uint64(note.Version))
			if err := bucket.Put(key, append(value, note.Text...)); err != nil {
				return err
			}
		}
		return nil
	})
}

func (n notebook) UsedScopes(_ context.Context, scopes []string) (used []string, err error) {
	err = n.store.view(func(records *bbolt.Bucket) error {
		for _, scope := range scopes {
			prefix := dedup.Scoped(scope, nil)
			if key, _ := records.Cursor().Seek(prefix); bytes.HasPrefix(key, prefix) {
				used = append(used, scope)
			}
		}
		return nil
	})
	return used, err
}
