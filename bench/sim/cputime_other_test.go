//go:build !unix

package sim_test

import "time"

// cpuTime is not supported on this platform.
func cpuTime() time.Duration { return 0 }
