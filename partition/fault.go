package partition

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

// A Fault is the error for code that has failed while keys were placed, such as the function of [FromFunc] or a [Router].
// Its message holds no key. For that reason, it has the value of a panic only if that is a [runtime.Error].
type Fault struct {
	Partitioner string // the name of the client or the strategy; if it is empty, the next two fields are unknown
	Partitions  int    // the partition count
	Key         Name   // as it is serialised
	Problem     string // what went wrong, without the key

	Panic any    // the value of the panic, if there was one
	Stack []byte // the stack of that panic
}

// Error returns one line with the partitioner, the partition count and the problem.
func (f *Fault) Error() string {
	if f.Partitioner == "" {
		return f.Problem
	}
	return fmt.Sprintf("partitioner %q with %d partitions: %s", f.Partitioner, f.Partitions, f.Problem)
}

// Recover ends a panic, and stores it in *err as a [*Fault]. It must be deferred directly:
//
//	defer partition.Recover(&err)
//
// [Client.Place] and [Router.Route] run for every key or record, and return no error. So a fault travels as a panic to
// the exported function or the goroutine that started the work, each of which defers Recover.
func Recover(err *error) {
	if value := recover(); value != nil {
		*err = faultOf(value)
	}
}

// faultOf describes the panic that the calling goroutine has just recovered.
func faultOf(value any) *Fault {
	if f, ok := value.(*Fault); ok {
		return f
	}
	reason := "its value is in the field Panic of this *partition.Fault"
	if err, ok := value.(runtime.Error); ok {
		reason = err.Error()
	}
	return &Fault{Problem: fmt.Sprintf("panic at %s: %s", panicSite(), reason), Panic: value, Stack: debug.Stack()}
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
