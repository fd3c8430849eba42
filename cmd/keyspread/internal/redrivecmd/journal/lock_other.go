//go:build windows || plan9 || solaris || aix

package journal

import "os"

// lock does nothing on systems without flock. [journal.write] detects a second writer from the
// file size.
func lock(*os.File) error { return nil }

func unlock(*os.File) error { return nil }
