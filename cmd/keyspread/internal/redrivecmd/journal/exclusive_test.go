package journal

import (
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"
)

func TestJournalIsReadableWhileLocked(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	writer, err := Open(path, IdempotencyFirst)
	assert.NilError(t, err)
	defer writer.Close()
	assert.NilError(t, writer.Move(Arrival("a", 60, "consumer", Failure{Class: "defect"})))

	file, err := os.Open(path)
	assert.NilError(t, err)
	defer file.Close()
	reader, _, err := Read(file, path)
	assert.NilError(t, err)
	_, found := reader.Get("a")
	assert.Assert(t, found)
}

func TestFailedOpenUnlocks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	assert.NilError(t, os.WriteFile(path, []byte("another file\n"), 0o600))
	for range 2 {
		_, err := Open(path, IdempotencyFirst)
		assert.ErrorIs(t, err, errNoJournal)
	}
}
