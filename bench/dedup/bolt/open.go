package bolt

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/keyspread/keyspread/bench/dedup"
)

// formatVersion is the supported version of the file format.
const formatVersion = 2

// defaultLockTimeout is the default for [Options.LockTimeout].
const defaultLockTimeout = time.Second

var (
	headerBucket  = []byte("keyspread dedup")
	recordsBucket = []byte("records")
	versionName   = []byte("version")
	identityName  = []byte("identity")
)

// ErrClosed is returned by a store after Close.
var ErrClosed = errors.New("the dedup store is closed")

// Options configures [Open].
type Options struct {
	// Lifetimes holds the lease and the TTL. A TTL of 0 keeps completions forever.
	Lifetimes dedup.Lifetimes

	// LockTimeout is how long to wait for another owner to close the file. The default is 1 s.
	LockTimeout time.Duration

	// NoSync skips fsync. A machine crash can then lose completions or corrupt the file. Use it
	// only for tests and disposable data.
	NoSync bool

	// Swept, if set, is called for each key after [Store.Sweep] has durably deleted it. Use it to
	// update a cuckoo filter.
	Swept func(key dedup.Key)
}

// A Store is a [dedup.BatchStore] backed by a bbolt file.
type Store struct {
	db        *bbolt.DB
	lifetimes dedup.Lifetimes
	swept     func(dedup.Key)

	writeMu  sync.Mutex // held until a failed commit has set fatalErr, so that no write follows it
	fatalErr atomic.Pointer[error]
}

var _ dedup.BatchStore = (*Store)(nil)

// Open opens a store, creating the file with mode 0600 if necessary. It fails if the file is in
// use, or is not a dedup store of this version.
func Open(path string, options Options) (*Store, error) {
	if err := options.Lifetimes.Validate(); err != nil {
		return nil, fmt.Errorf("dedup store %s: %w", path, err)
	}
	_, err := os.Stat(path)
	created := errors.Is(err, fs.ErrNotExist)
	if options.LockTimeout <= 0 {
		options.LockTimeout = defaultLockTimeout
	}

	db, err := bbolt.Open(path, 0o600, &bbolt.Options{
		Timeout: options.LockTimeout, NoSync: options.NoSync, FreelistType: bbolt.FreelistMapType,
	})
	if err != nil {
		return nil, fmt.Errorf("dedup store %s: %w", path, explainOpen(err, options))
	}
	s := &Store{db: db, lifetimes: options.Lifetimes, swept: options.Swept}
	err = s.checkBuckets()
	if err == nil && created && !options.NoSync {
		err = syncDir(filepath.Dir(path))
	}
	if err != nil {
		return nil, fmt.Errorf("dedup store %s: %w", path, errors.Join(err, db.Close()))
	}
	return s, nil
}

// checkBuckets initialises an empty file, or verifies the format of an existing one.
func (s *Store) checkBuckets() error {
	fresh := false
	err := s.db.View(func(tx *bbolt.Tx) error {
		if first, _ := tx.Cursor().First(); first == nil {
			fresh = true
			return nil
		}
		header := tx.Bucket(headerBucket)
		if header == nil {
			return errors.New("the bolt file belongs to another program: choose another path")
		}
		switch version := header.Get(versionName); {
		case len(version) != 1:
			return fmt.Errorf("unknown format version %q", version)
		case version[0] > formatVersion:
			return fmt.Errorf("format version %d is newer than %d: use a newer keyspread", version[0], formatVersion)
		case version[0] < formatVersion:
			return fmt.Errorf("format version %d is not supported, want %d: start a new file", version[0], formatVersion)
		}
		if tx.Bucket(recordsBucket) == nil {
			return errors.New("the records are missing: restore the file from a backup")
		}
		return nil
	})
	if err != nil || !fresh {
		return err
	}
	return s.db.Update(func(tx *bbolt.Tx) error {
		header, err := tx.CreateBucket(headerBucket)
		if err != nil {
			return err
		}
		if err := header.Put(versionName, []byte{formatVersion}); err != nil {
			return err
		}
		_, err = tx.CreateBucket(recordsBucket)
		return err
	})
}

// explainOpen adds a suggested fix to bbolt's errors.
func explainOpen(err error, options Options) error {
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("the file is already open (waited %s): share one store, or use a server for several processes: %w",
			options.LockTimeout, err)
	case strings.HasPrefix(err.Error(), "file size too small"), errors.Is(err, bolterrors.ErrInvalid),
		errors.Is(err, bolterrors.ErrChecksum), errors.Is(err, bolterrors.ErrVersionMismatch):
		return fmt.Errorf("not a bolt file, or damaged: choose another path or restore the file from a backup: %w", err)
	}
	return err
}

// syncDir makes a new directory entry durable.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	err = dir.Sync()
	return errors.Join(err, dir.Close())
}

// Close waits for running transactions and closes the file. It may be called more than once.
func (s *Store) Close() error {
	if err := s.db.Close(); err != nil {
		return fmt.Errorf("closing the dedup store: %w", err)
	}
	return nil
}
