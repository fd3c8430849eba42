package partition

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

// A Fault is the error for a partitioner that has broken its rules, such as the function of [FromFunc] or a router.
// Its message holds no key.
type Fault struct {
	Partitioner string // the name of the client or the strategy; if it is empty, the next two fields are unknown
	Partitions  int    // the partition count
	Key         Name   // as it is serialised
	Problem     string // what went wrong, without the key

	Panic *PanicError // set if the function of [FromFunc] has panicked
}

// Error returns one line with the partitioner, the partition count and the problem.
func (f *Fault) Error() string {
	if f.Partitioner == "" {
		return f.Problem
	}
	return fmt.Sprintf("partitioner %q with %d partitions: %s", f.Partitioner, f.Partitions, f.Problem)
}

// A PanicError is a panic that [Recover] has ended. Unless it is part of a [Fault], nothing shows that a partitioner
// has caused it: the bug is in the code of its Stack, which may be keyspread's own.
type PanicError struct {
	Value any    // as it was passed to panic
	Stack []byte // of the goroutine that panicked

	site string
}

// Error returns the file and line of the panic. A value could hold a key, so only a [runtime.Error] is included.
func (e *PanicError) Error() string {
	reason := "its value and its stack are in the *partition.PanicError"
	if err, ok := e.Value.(runtime.Error); ok {
		reason = err.Error()
	}
	return fmt.Sprintf("panic at %s: %s", e.site, reason)
}

// Recover ends a panic, and stores its [*Fault] in *err, or else a [*PanicError]. It must be deferred directly:
//
//	defer partition.Recover(&err)
//
// [Client.Place] and a router's Route run for every key or record, and return no error. So a fault travels as a panic to
// the exported function or the goroutine that started the work, each of which defers Recover.
func Recover(err *error) {
	switch value := recover().(type) {
	case nil:
	case *Fault:
		*err = value
	default:
		*err = panicOf(value)
	}
}

// panicOf describes the panic that the calling goroutine has just recovered.
func panicOf(value any) *PanicError {
	if passedOn, ok := value.(*PanicError); ok {
		return passedOn
	}
	return &PanicError{Value: value, Stack: debug.Stack(), site: panicSite()}
}

// panicSite returns the file and line of the earliest panic on the stack. Any later one has only passed it on.
func panicSite() (site string) {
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
