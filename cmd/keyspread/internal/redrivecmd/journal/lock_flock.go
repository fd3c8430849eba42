//go:build !windows && !plan9 && !solaris && !aix

package journal

import (
	"os"
	"syscall"
)

// lock takes an exclusive lock that lasts until the file is closed.
func lock(file *os.File) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	flock := func(fd uintptr) { err = syscall.Flock(int(fd), syscall.LOCK_EX|syscall.LOCK_NB) }
	if failed := raw.Control(flock); failed != nil {
		return failed
	}
	return err
}
