// Package stack finds the place of a panic.
package stack

import (
	"fmt"
	"runtime"
	"strings"
)

// PanicSite returns the file and line of the earliest panic on the stack. Any later one has only passed it on.
// Call PanicSite from the deferred function that has recovered the panic.
func PanicSite() (site string) {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	panicking := false
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		inRuntime := strings.HasPrefix(frame.Function, "runtime.") || strings.HasPrefix(frame.Function, "internal/")
		if frame.Function == "runtime.gopanic" {
			panicking = true
		} else if panicking && !inRuntime {
			site = fmt.Sprintf("%s:%d", frame.File, frame.Line)
			panicking = false
		}
	}
	return site
}
