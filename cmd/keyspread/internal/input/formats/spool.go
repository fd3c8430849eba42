package formats

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
)

// This file makes a pipe readable again, so that it gets the same answer as a file.

const (
	// spoolMemory is how much of a pipe is kept in memory, in bytes. The columns are known long before that, and they show
	// whether the rest is worth a temporary file.
	spoolMemory = 4 << 20
	// maxSpool limits that file, in bytes, so that an endless pipe cannot fill the disk.
	maxSpool = limits.Spool
)

var errNotKept = errors.New("a pipe of this size cannot be read twice; save it to a file, and pass its name")

// A spool reads a pipe, and keeps what it has read.
type spool struct {
	pipe     io.Reader
	isNeeded func() bool // asked once, when the memory is full

	start []byte
	file  *os.File // replaces start
	size  int64
	ended bool
	err   error // why the content is incomplete
}

func (s *spool) Read(p []byte) (int, error) {
	if s.ended { // The pipe may be closed by now.
		return 0, io.EOF
	}
	n, err := s.pipe.Read(p)
	s.ended = err == io.EOF
	if s.err == nil {
		s.err = s.keep(p[:n])
	}
	return n, err
}

func (s *spool) keep(p []byte) (err error) {
	s.size += int64(len(p))
	switch {
	case s.size <= spoolMemory:
		s.start = append(s.start, p...)
		return nil
	case s.size > maxSpool, s.file == nil && !s.isNeeded():
		return errNotKept
	case s.file == nil:
		if s.file, err = namelessFile(); err != nil {
			return err
		}
		p, s.start = append(s.start, p...), nil
	}
	_, err = s.file.Write(p)
	return err
}

// content returns what has been read so far.
func (s *spool) content() *io.SectionReader {
	if s.file == nil {
		return io.NewSectionReader(bytes.NewReader(s.start), 0, s.size)
	}
	return io.NewSectionReader(s.file, 0, s.size)
}

// reopen is an [Options.Reopen]. It continues with the pipe if the first reading has stopped early.
func (s *spool) reopen() (io.ReadCloser, error) {
	return io.NopCloser(io.MultiReader(s.content(), s)), s.err
}

// namelessFile returns a temporary file that vanishes when it is closed or the process ends, however that happens.
func namelessFile() (*os.File, error) {
	flags := os.O_RDWR | os.O_CREATE | os.O_EXCL
	if runtime.GOOS == "windows" { // It cannot remove an open file.
		const deleteOnClose = 0x04000000
		flags |= deleteOnClose
	}
	file, err := os.OpenFile(filepath.Join(os.TempDir(), "keyspread-"+rand.Text()), flags, 0o600)
	if err == nil && runtime.GOOS != "windows" {
		err = os.Remove(file.Name())
	}
	return file, err
}

// reopenable returns a reader of r, and sets o.Reopen if the caller has not.
func (o *Options) reopenable(r io.Reader) io.Reader {
	if _, isTopic := r.(Records); isTopic || o.Reopen != nil {
		return r
	}
	if file, _ := regularFile(r); file != nil {
		o.Reopen = func() (io.ReadCloser, error) { return Open(file.Name(), nil) }
		return r
	}
	s := &spool{pipe: r, isNeeded: func() bool { return true }}
	o.Reopen = s.reopen
	return s
}
