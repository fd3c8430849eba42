//go:build !unix

package keytable

import "time"

var started = time.Now()

// cpuTime falls back to wall-clock time on this platform.
func cpuTime() time.Duration { return time.Since(started) }
