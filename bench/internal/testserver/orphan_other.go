//go:build unix && !linux

package testserver

import "syscall"

// endWithParent can do nothing here; the watcher does.
func endWithParent(*syscall.SysProcAttr, syscall.Signal) {}
