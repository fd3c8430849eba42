//go:build !windows && !plan9 && !solaris && !aix

package journal

import (
	"os"
	"syscall"
)

// lock takes an exclusive lock that lasts until unlock, or until the process ends.
func lock(file *os.File) error { return flock(file, syscall.LOCK_EX|syscall.LOCK_NB) }

// unlock ends the lock. Closing the file would not be enough while a child process is starting, because the child has a
// copy of every descriptor until it runs its program.
func unlock(file *os.File) error { return flock(file, syscall.LOCK_UN) }

func flock(file *os.File, how int) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	call := func(fd uintptr) { err = syscall.Flock(int(fd), how) }
	if failed := raw.Control(call); failed != nil {
		return failed
	}
	return err
}
