//go:build windows || plan9 || solaris || aix || android

package bolt

import "os"

// unlock does nothing where the lock of a file ends when it is closed.
func unlock(*os.File) {}
