//go:build windows || plan9 || solaris || aix || android

package bolt

import "os"

// unlock does nothing on systems where closing the file releases its lock.
func unlock(*os.File) {}
