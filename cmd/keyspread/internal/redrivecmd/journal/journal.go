package journal

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/gofrs/flock"
)

// A journal is a queue's append-only file.
type journal struct {
	file *os.File
	lock *flock.Flock
	size int64 // offset after the last complete line
	last chain
	err  error // once set, all writes fail
}

// Open loads a queue from the journal at path, creating the file if necessary. It truncates an
// incomplete last write. It fails if another process has the journal open.
func Open(path string, order Order) (*Queue, error) {
	queue, err := New(order)
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	j := &journal{file: file}
	if j.lock, err = lock(path, locksAreMandatory); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if queue, err = j.load(queue); err != nil {
		return nil, errors.Join(err, file.Close(), j.lock.Unlock())
	}
	queue.journal = j
	return queue, nil
}

// load reads the journal and prepares it for appending. If the file is empty, it writes a header
// and returns the queue passed as fresh.
func (j *journal) load(fresh *Queue) (*Queue, error) {
	path := j.file.Name()
	queue, tail, err := Read(j.file, path)
	if err != nil {
		return nil, err
	}
	j.size, j.last = tail.Bytes, tail.last
	if tail.Torn > 0 {
		if err := j.file.Truncate(j.size); err != nil {
			return nil, fmt.Errorf("journal: truncate incomplete write: %w", err)
		}
	}
	if queue == nil {
		if err := j.write(slices.Values([]any{header{journalSchema, fresh.order}})); err != nil {
			return nil, err
		}
		return fresh, syncDir(filepath.Dir(path))
	}
	if queue.order != fresh.order {
		return nil, fmt.Errorf("journal %s uses check order %s, not %s: use the same order or start a new journal",
			path, queue.order, fresh.order)
	}
	return queue, nil
}

// append writes a batch of count valid entries.
func (j *journal) append(entries iter.Seq[Entry], count int) error {
	return j.write(func(yield func(any) bool) {
		for e := range entries {
			_ = e.sanitize() // The entry is valid.
			count--
			l := e.line()
			l.More = count > 0
			if !yield(l) {
				return
			}
		}
	})
}

// write appends one line per value and syncs the file.
func (j *journal) write(values iter.Seq[any]) (err error) {
	if j.err != nil {
		return fmt.Errorf("journal: closed; reopen it: %w", j.err)
	}
	if info, err := j.file.Stat(); err != nil || info.Size() != j.size {
		j.err = errors.Join(fmt.Errorf("journal: modified by another process (expected %d bytes)", j.size), err)
		return j.err
	}
	out := bufio.NewWriter(io.NewOffsetWriter(j.file, j.size))
	size, last := j.size, j.last
	var text []byte
	for value := range values {
		if text, last, err = appendLine(text[:0], last, value); err != nil {
			return j.undo(err)
		}
		out.Write(text) // Flush returns any error.
		size += int64(len(text))
	}
	if err := out.Flush(); err != nil {
		return j.undo(fmt.Errorf("journal: %w", err))
	}
	if err := j.file.Sync(); err != nil {
		j.err = fmt.Errorf("journal: sync failed, so the last entries may be lost: %w", err)
		return j.err
	}
	j.size = size
	j.last = last
	return nil
}

// undo removes the bytes of a partial write from the file and returns failed, the error of that
// write.
func (j *journal) undo(failed error) error {
	if err := j.file.Truncate(j.size); err != nil {
		j.err = errors.Join(failed, err)
	}
	return failed
}

// Close closes the journal, if the queue has one. The queue can still be read.
func (q *Queue) Close() error {
	if q.journal == nil || errors.Is(q.journal.err, os.ErrClosed) {
		return nil
	}
	q.journal.err = os.ErrClosed
	return errors.Join(q.journal.file.Close(), q.journal.lock.Unlock())
}

// syncDir makes a new directory entry durable. Windows cannot sync directories.
func syncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	return errors.Join(dir.Sync(), dir.Close())
}
