//go:build unix && !solaris && !aix

package journal

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
)

// The copies stand for the descriptors that a starting child process has.
func TestCloseUnlocksDespiteACopy(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	for range 2 {
		q, err := Open(path, IdempotencyFirst)
		assert.NilError(t, err)
		descriptors := descriptorsOf(t, path)
		assert.Assert(t, len(descriptors) >= 2, "the journal and its lock each have a descriptor")
		for _, fd := range descriptors {
			copied, err := syscall.Dup(fd)
			assert.NilError(t, err)
			t.Cleanup(func() { syscall.Close(copied) })
		}
		assert.NilError(t, q.Close())
	}
}

func descriptorsOf(t *testing.T, path string) (descriptors []int) {
	var file, open syscall.Stat_t
	assert.NilError(t, syscall.Stat(path, &file))
	for fd := range 1024 {
		if syscall.Fstat(fd, &open) == nil && open.Dev == file.Dev && open.Ino == file.Ino {
			descriptors = append(descriptors, fd)
		}
	}
	return descriptors
}

// The first release calls flock on the journal, and a team can run both versions.
func TestLockIsAFlockOnTheJournal(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	other, err := os.Create(path)
	assert.NilError(t, err)
	defer other.Close()
	flock := func(how int) error { return syscall.Flock(int(other.Fd()), how|syscall.LOCK_NB) }

	assert.NilError(t, flock(syscall.LOCK_EX))
	_, err = Open(path, IdempotencyFirst)
	assert.ErrorContains(t, err, "another process has it open")
	assert.NilError(t, flock(syscall.LOCK_UN))

	q, err := Open(path, IdempotencyFirst)
	assert.NilError(t, err)
	assert.ErrorIs(t, flock(syscall.LOCK_EX), syscall.EWOULDBLOCK)
	assert.NilError(t, q.Close())
	assert.NilError(t, flock(syscall.LOCK_EX))
}

// The lock beside the journal is the one that Windows uses.
func TestTwoPathsShareALock(t *testing.T) {
	for _, beside := range []bool{false, true} {
		path, link := filepath.Join(t.TempDir(), "journal"), filepath.Join(t.TempDir(), "link")
		assert.NilError(t, os.WriteFile(path, nil, 0o600))
		assert.NilError(t, os.Symlink(path, link))
		for _, paths := range [][2]string{{path, link}, {link, path}} {
			held, err := lock(paths[0], beside)
			assert.NilError(t, err)
			assert.Equal(t, len(descriptorsOf(t, path)) == 0, beside, "a mandatory lock must not be on the journal")
			_, err = lock(paths[1], beside)
			assert.ErrorContains(t, err, "another process has it open")
			assert.NilError(t, held.Unlock())
		}
	}
}
