package testserver

import "syscall"

// endWithParent asks the kernel to signal the process when we are gone.
func endWithParent(a *syscall.SysProcAttr, signal syscall.Signal) { a.Pdeathsig = signal }
