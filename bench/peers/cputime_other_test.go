//go:build !unix

package peers

import "time"

// cpuTime returns 0, because it is not available on this platform.
func cpuTime() time.Duration { return 0 }
