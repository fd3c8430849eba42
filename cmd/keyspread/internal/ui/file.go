package ui

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
)

// WriteFile writes a file atomically. It calls write with a temporary file in the same directory,
// syncs that file and renames it to path. If any step fails or panics, path is unchanged. A killed
// process may leave a file named .keyspread-*.tmp.
//
// A new file has mode 0644 before the umask, and an existing file keeps its mode. Symbolic links
// are followed. Devices and pipes, such as /dev/null, are written directly.
func WriteFile(path string, write func(io.Writer) error) error {
	if err := writeFile(path, write); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func writeFile(path string, write func(io.Writer) error) error {
	staged, err := stage(path, write)
	if err != nil {
		return err
	}
	defer staged.discard()
	return staged.commit()
}

// A File is a path with its new content.
type File struct {
	Path    string
	Content []byte
}

// WriteFiles is like [WriteFile] for files that belong together. It replaces none before all are on the disk, so a full disk
// cannot leave a mix of old and new ones.
func WriteFiles(files ...File) error {
	var all []stagedFile
	for _, f := range files {
		staged, err := stage(f.Path, CopyFrom(bytes.NewReader(f.Content)))
		if err != nil {
			return fmt.Errorf("write %s: %w", f.Path, err)
		}
		defer staged.discard()
		all = append(all, staged)
	}
	for i, staged := range all {
		if err := staged.commit(); err != nil {
			return fmt.Errorf("write %s: %w", files[i].Path, err)
		}
	}
	return nil
}

// CheckWritable returns an error unless a file can be created in an existing directory.
func CheckWritable(dir string) error {
	staged, err := stage(filepath.Join(dir, temporaryName()), func(io.Writer) error { return nil })
	staged.discard()
	return err
}

// A stagedFile is complete, but still has a temporary name. The zero value stands for content that was written directly.
type stagedFile struct{ temporary, target string }

func (s stagedFile) commit() error {
	if s.temporary == "" {
		return nil
	}
	if err := os.Rename(s.temporary, s.target); err != nil {
		return fmt.Errorf("cannot replace it: %w", withoutPath(err))
	}
	return nil
}

// discard removes the temporary file. After a commit, there is nothing to remove.
func (s stagedFile) discard() {
	if s.temporary != "" {
		os.Remove(s.temporary)
		unfinished.Delete(s.temporary)
	}
}

func temporaryName() string { return fmt.Sprintf(".keyspread-%016x.tmp", rand.Uint64()) }

// stage writes the temporary file for a path. If it fails or panics, there is none.
func stage(path string, write func(io.Writer) error) (stagedFile, error) {
	target, mode := path, fs.FileMode(0)
	switch info, err := os.Stat(path); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return stagedFile{}, withoutPath(err)
	case err != nil:
		target = linkTarget(path)
	case info.IsDir():
		return stagedFile{}, errors.New("is a directory; give a file name")
	case !info.Mode().IsRegular():
		return stagedFile{}, writeDirect(path, write)
	default:
		mode = info.Mode().Perm()
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			target = resolved
		}
	}

	staged := stagedFile{filepath.Join(filepath.Dir(target), temporaryName()), target}
	temp, err := os.OpenFile(staged.temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644) // os.CreateTemp would use 0600.
	if errors.Is(err, fs.ErrNotExist) {
		return stagedFile{}, fmt.Errorf("directory %s does not exist; create it first", filepath.Dir(target))
	}
	if err != nil {
		return stagedFile{}, fmt.Errorf("cannot create a file in %s: %w", filepath.Dir(target), withoutPath(err))
	}
	unfinished.Store(staged.temporary, true)
	complete := false
	defer func() {
		temp.Close()
		if !complete {
			staged.discard()
		}
	}()
	if mode != 0 {
		if err := temp.Chmod(mode); err != nil {
			return stagedFile{}, fmt.Errorf("cannot keep its permissions: %w", withoutPath(err))
		}
	}
	if err := writeBuffered(temp, write); err != nil {
		return stagedFile{}, err
	}
	// Without the sync a crash after the rename could leave an empty file.
	if err := errors.Join(temp.Sync(), temp.Close()); err != nil {
		return stagedFile{}, withoutPath(err)
	}
	complete = true
	return staged, nil
}

// linkTarget follows symbolic links. Unlike filepath.EvalSymlinks, it accepts a target that does
// not exist yet.
func linkTarget(path string) string {
	for {
		to, err := os.Readlink(path)
		if err != nil {
			return path
		}
		if !filepath.IsAbs(to) {
			dir, err := filepath.EvalSymlinks(filepath.Dir(path)) // A relative target starts from the real directory.
			if err != nil {
				return path
			}
			to = filepath.Join(dir, to)
		}
		path = to
	}
}

// unfinished holds the names of the temporary files that are being written.
var unfinished sync.Map

// RemoveUnfinished removes the temporary files of all running [WriteFile] calls. Call it before an
// interrupted process exits.
func RemoveUnfinished() {
	for name := range unfinished.Range {
		os.Remove(name.(string))
	}
}

func writeBuffered(f *os.File, write func(io.Writer) error) error {
	w := bufio.NewWriterSize(f, 1<<16)
	if err := write(w); err != nil {
		return err
	}
	return withoutPath(w.Flush())
}

// writeDirect writes to a device or pipe, which cannot be replaced by a rename.
func writeDirect(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return withoutPath(err)
	}
	return errors.Join(writeBuffered(f, write), f.Close())
}

// withoutPath removes the temporary file's name from an error, because the user never chose it.
func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	if e, ok := errors.AsType[*os.LinkError](err); ok {
		return e.Err
	}
	return err
}
