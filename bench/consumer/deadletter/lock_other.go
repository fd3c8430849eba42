//go:build windows || plan9 || solaris || aix

package deadletter

import "os"

// lock does nothing where there is no flock. A second writer is noticed by the size of
// the file, see [journal.write].
func lock(*os.File) error { return nil }
