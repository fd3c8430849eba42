package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/gofrs/flock"
)

// locksAreMandatory is true on Windows, where a lock makes its bytes unreadable through every other handle. That
// includes the handle with which this process reads the journal, and that of a command that only shows its status.
const locksAreMandatory = runtime.GOOS == "windows"

// lock takes the exclusive lock of an existing journal, which lasts until it is unlocked or the process ends.
//
// The lock is on the journal itself, so that it covers every path to that file. With beside, it is on a file next to
// the journal instead. That file is never deleted, because two processes could then lock two files of the same name.
func lock(path string, beside bool) (*flock.Flock, error) {
	locked, flag := path, os.O_RDWR // NFS locks only a file that is open for writing.
	if beside {
		resolved, err := filepath.EvalSymlinks(path)
		if err != nil {
			return nil, fmt.Errorf("journal: %w", err)
		}
		locked, flag = resolved+".lock", flag|os.O_CREATE
	}
	l := flock.New(locked, flock.SetFlag(flag))
	switch taken, err := l.TryLock(); {
	case err != nil:
		return nil, fmt.Errorf("journal %s: cannot lock it: %w", path, err)
	case !taken:
		return nil, fmt.Errorf("journal %s: another process has it open; repeat the command when that process has ended", path)
	}
	return l, nil
}
