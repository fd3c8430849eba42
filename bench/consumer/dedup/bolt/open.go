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

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// FormatVersion is the supported version of the file format.
const FormatVersion = 2

// DefaultLockTimeout is the default for [Options.LockTimeout].
const DefaultLockTimeout = time.Second

var (
	headerBucket  = []byte("keyspread dedup")
	recordsBucket = []byte("records")
	versionName   = []byte("version")
)

// ErrClosed is returned by a store after Close.
var ErrClosed = errors.New("the dedup store is closed")

// Options configures [Open].
type Options struct {
	// Lifetimes holds the lease and the TTL. A TTL of 0 keeps completions forever.
	Lifetimes dedup.Lifetimes

	// LockTimeout is how long to wait for another owner to close the file.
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
	file      *os.File // the file that db uses
	lifetimes dedup.Lifetimes
	swept     func(dedup.Key)

	group    group
	fatalErr atomic.Pointer[error] // the first fatal error
	broken   chan struct{}         // closed when fatalErr is set
	beginMu  sync.Mutex
	locked   atomic.Bool // bbolt panicked while holding its locks

	stats   counters
	sweepMu sync.Mutex
	sweepAt []byte // key at which the next sweep resumes
}

var _ dedup.BatchStore = (*Store)(nil)

// Open opens a store, creating the file with mode 0600 if necessary. It fails if the file is in
// use, truncated, or not a dedup store of this version.
func Open(path string, options Options) (*Store, error) {
	if err := options.Lifetimes.Validate(); err != nil {
		return nil, fmt.Errorf("dedup store %s: %w", path, err)
	}
	_, err := os.Stat(path)
	created := errors.Is(err, fs.ErrNotExist)
	if options.LockTimeout <= 0 {
		options.LockTimeout = DefaultLockTimeout
	}

	s := &Store{
		lifetimes: options.Lifetimes, swept: options.Swept, broken: make(chan struct{}),
	}
	err = checkFile(path, options)
	if err == nil {
		err = protect(func() (err error) {
			s.db, err = bbolt.Open(path, 0o600, options.bolt(&s.file, false))
			if err != nil {
				return err
			}
			return s.checkBuckets()
		})
	}
	if err != nil {
		_ = forceClose(s.db, s.file)
		return nil, fmt.Errorf("dedup store %s: %w", path, explainOpen(err, options))
	}
	if created && !options.NoSync {
		if err := syncDir(filepath.Dir(path)); err != nil {
			_ = forceClose(s.db, s.file)
			return nil, fmt.Errorf("dedup store %s: sync directory: %w", path, err)
		}
	}
	s.group.start(s.commit, s.broken)
	return s, nil
}

// bolt returns the bbolt options. They save the opened file in *file, so that it can be unlocked
// if bbolt panics.
func (o Options) bolt(file **os.File, readOnly bool) *bbolt.Options {
	return &bbolt.Options{
		Timeout:  o.LockTimeout,
		ReadOnly: readOnly, PreLoadFreelist: true,
		NoSync:       o.NoSync,
		FreelistType: bbolt.FreelistMapType,
		OpenFile: func(name string, flag int, mode os.FileMode) (f *os.File, err error) {
			*file, err = os.OpenFile(name, flag, mode)
			return *file, err
		},
	}
}

// checkFile verifies an existing file read-only, so that a corrupt or unrelated file is never
// modified.
func checkFile(path string, options Options) error {
	if info, err := os.Stat(path); err != nil || info.Size() == 0 {
		return nil // Open creates the file or reports the error
	}
	var file *os.File
	var db *bbolt.DB
	err := protect(func() (err error) {
		if db, err = bbolt.Open(path, 0, options.bolt(&file, true)); err != nil {
			return err
		}
		info, err := file.Stat()
		if err != nil {
			return err
		}
		if err := db.View(func(tx *bbolt.Tx) error { return checkPages(tx, info.Size()) }); err != nil {
			return &damagedError{err}
		}
		return nil
	})
	return errors.Join(err, forceClose(db, file))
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
		case version[0] > FormatVersion:
			return fmt.Errorf("format version %d is newer than %d: use a newer keyspread", version[0], FormatVersion)
		case version[0] < FormatVersion:
			return fmt.Errorf("format version %d is not supported, want %d: start a new file", version[0], FormatVersion)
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
		if err := header.Put(versionName, []byte{FormatVersion}); err != nil {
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

// Close finishes pending writes and closes the file. It may be called more than once.
//
// A transaction on a corrupt file can hang. Close then waits up to two seconds and releases the
// file lock anyway. The memory mapping remains until the process exits.
func (s *Store) Close() error {
	first, ended := s.group.stop()
	if !first {
		return nil
	}
	if ended && s.fatalError() == nil {
		if err := protect(s.db.Close); err != nil {
			return fmt.Errorf("closing the dedup store: %w", err)
		}
		return nil
	}
	if err := forceClose(s.db, s.file); err != nil {
		return fmt.Errorf("closing the dedup store: %w", err)
	}
	return nil
}

// forceClose releases the file lock even if bbolt hangs or panics. db and file may be nil.
func forceClose(db *bbolt.DB, file *os.File) error {
	var err error
	if db != nil {
		closed := make(chan error, 1)
		go func() { closed <- protect(db.Close) }()
		select {
		case err = <-closed:
		case <-time.After(hangTimeout):
			err = fmt.Errorf("a transaction hung for %s: the file is unlocked but remains mapped", hangTimeout)
		}
	}
	if file != nil {
		unlock(file) // the mapping would keep the lock after the file is closed
		if closeErr := file.Close(); err == nil && !errors.Is(closeErr, os.ErrClosed) {
			err = closeErr
		}
	}
	return err
}
