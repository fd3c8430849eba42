//go:build unix

package dedup_test

import (
	"syscall"
	"time"
)

// cpuTime returns the process's CPU time, which includes garbage collection and is stable on a
// busy machine.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
