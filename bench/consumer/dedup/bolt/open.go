package bolt

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// FormatVersion is the version of the file that this package writes and reads. Version 1
// had no checksums and was in no release.
const FormatVersion = 2

// DefaultLockTimeout is how long [Open] waits for whoever has the file open to let go of
// it unless told otherwise.
const DefaultLockTimeout = time.Second

var (
	headerBucket  = []byte("keyspread dedup")
	recordsBucket = []byte("records")
	versionName   = []byte("version")
)

// ErrClosed is returned by a store after Close.
var ErrClosed = errors.New("the dedup store is closed")

// Options say how a file is opened.
type Options struct {
	// Lifetimes of this store. TTL is its retention, which costs disk but no
	// correctness: 0 keeps completions for ever, and a hot tier before it has a
	// TTL of its own.
	Lifetimes dedup.Lifetimes

	// LockTimeout is how long to wait while the file is open elsewhere; 0 is
	// [DefaultLockTimeout].
	LockTimeout time.Duration

	// ReadOnly opens a file that exists, to look into it. Claims of what it does
	// not hold are errors. Several processes may read at once, but none while one
	// writes.
	ReadOnly bool

	// NoSync answers before the disk has the record. A process that dies loses
	// nothing, but a machine that does loses completions, which are then applied
	// again, or the whole file. For tests and for data that can be made again.
	NoSync bool

	// Swept, if set, is told each key that [Store.Sweep] has removed, after the
	// removal is durable: a filter that can delete drops it then.
	Swept func(key dedup.Key)
}

// A Store is a [dedup.BatchStore] in a file. Times are whatever the caller counts.
type Store struct {
	db        *bbolt.DB
	file      *os.File // bbolt's
	lifetimes dedup.Lifetimes
	readOnly  bool
	swept     func(dedup.Key)

	group   group
	damage  atomic.Pointer[error] // why the file must not be used any more
	broken  chan struct{}         // closed with that
	beginMu sync.Mutex
	locked  atomic.Bool // bbolt keeps its locks for ever

	stats   counters
	sweepMu sync.Mutex
	sweepAt []byte // where the next sweep goes on; nil is the start
}

var _ dedup.BatchStore = (*Store)(nil)

// Open opens the store in a file, which it makes with mode 0600 if it is not there.
// Errors: a file of something else, of a newer version, damaged or cut short, or in
// use by another process, or by another store of this one.
func Open(path string, options Options) (*Store, error) {
	if err := options.Lifetimes.Validate(); err != nil {
		return nil, fmt.Errorf("dedup store %s: %w", path, err)
	}
	created := false
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if options.ReadOnly {
			return nil, fmt.Errorf("dedup store %s: %w", path, err)
		}
		created = true
	}
	if options.LockTimeout <= 0 {
		options.LockTimeout = DefaultLockTimeout
	}

	s := &Store{
		lifetimes: options.Lifetimes, readOnly: options.ReadOnly, swept: options.Swept, broken: make(chan struct{}),
	}
	err := checkFile(path, options)
	if err == nil {
		err = protect(func() (err error) {
			s.db, err = bbolt.Open(path, 0o600, options.bolt(&s.file))
			if err != nil {
				return err
			}
			return s.checkBuckets()
		})
	}
	if err != nil {
		_ = letGo(s.db, s.file)
		return nil, fmt.Errorf("dedup store %s: %w", path, explainOpen(err, options))
	}
	if created && !options.NoSync {
		if err := syncFolder(filepath.Dir(path)); err != nil {
			_ = letGo(s.db, s.file)
			return nil, fmt.Errorf("dedup store %s: making its name durable: %w", path, err)
		}
	}
	s.group.start(s.commit, s.broken)
	return s, nil
}

// bolt are the options for bbolt. The file is kept at hand because bbolt leaves it open,
// and so locked, when it panics over what it reads.
func (o Options) bolt(file **os.File) *bbolt.Options {
	return &bbolt.Options{
		Timeout:      o.LockTimeout,
		ReadOnly:     o.ReadOnly,
		NoSync:       o.NoSync,
		FreelistType: bbolt.FreelistMapType,
		OpenFile: func(name string, flag int, mode os.FileMode) (f *os.File, err error) {
			*file, err = os.OpenFile(name, flag, mode)
			return *file, err
		},
	}
}

// checkFile looks into a file, if there is one with something in it, before it is opened
// to be written to: under a shared lock, and without the list of free pages, over which
// bbolt would panic and leave the file mapped.
func checkFile(path string, options Options) error {
	if info, err := os.Stat(path); err != nil || info.Size() == 0 {
		return nil // opening it tells what is the matter
	}
	options.ReadOnly = true
	var file *os.File
	var db *bbolt.DB
	err := protect(func() (err error) {
		if db, err = bbolt.Open(path, 0, options.bolt(&file)); err != nil {
			return err
		}
		info, err := file.Stat()
		if err != nil {
			return err
		}
		return checkPages(file, info.Size())
	})
	return errors.Join(err, letGo(db, file))
}

// checkBuckets makes the buckets in a file without any, and otherwise finds out whether
// the file is one of ours.
func (s *Store) checkBuckets() error {
	fresh := false
	err := s.db.View(func(tx *bbolt.Tx) error {
		if first, _ := tx.Cursor().First(); first == nil {
			fresh = true
			return nil
		}
		header := tx.Bucket(headerBucket)
		if header == nil {
			return errors.New("it is a bolt file of another program: name a new file")
		}
		switch version := header.Get(versionName); {
		case len(version) != 1:
			return fmt.Errorf("its version %q is not one this program knows", version)
		case version[0] > FormatVersion:
			return fmt.Errorf("its format is version %d and this program reads up to %d: use a newer keyspread", version[0], FormatVersion)
		case version[0] < FormatVersion:
			return fmt.Errorf("its format is version %d, which no release of keyspread has written, and this program reads version %d: start a new file", version[0], FormatVersion)
		}
		if tx.Bucket(recordsBucket) == nil {
			return errors.New("its records are missing: restore it from a copy")
		}
		return nil
	})
	switch {
	case err != nil || !fresh:
		return err
	case s.readOnly:
		return errors.New("the file has no dedup store in it yet")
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

// explainOpen adds what to do about what bbolt reports in a word.
func explainOpen(err error, options Options) error {
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("the file is open already, in another process or in this one (waited %s): open it once and share the store, several processes need a server: %w", options.LockTimeout, err)
	case errors.Is(err, bolterrors.ErrInvalid), errors.Is(err, bolterrors.ErrChecksum), errors.Is(err, bolterrors.ErrVersionMismatch):
		return fmt.Errorf("it is not a bolt file, or damaged: name a new file, or restore it from a copy: %w", err)
	}
	return err
}

// syncFolder makes the name of a new file durable, which syncing the file does not.
func syncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	err = folder.Sync()
	return errors.Join(err, folder.Close())
}
