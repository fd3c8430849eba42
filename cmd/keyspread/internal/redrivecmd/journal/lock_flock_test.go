//go:build !windows && !plan9 && !solaris && !aix

package journal

import (
	"path/filepath"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
)

// The copy stands for the descriptor that a starting child process has.
func TestCloseUnlocksDespiteACopy(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	for range 2 {
		q, err := Open(path, IdempotencyFirst)
		assert.NilError(t, err)
		copied, err := syscall.Dup(int(q.journal.file.Fd()))
		assert.NilError(t, err)
		t.Cleanup(func() { syscall.Close(copied) })
		assert.NilError(t, q.Close())
	}
}
