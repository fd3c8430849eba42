package partition

import (
	"fmt"
	"runtime"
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

// A PanicError is a panic that has been turned into an error. Unless it is part of a [Fault], nothing shows that a
// partitioner has caused the panic: the bug is in the code of its Stack, which may be keyspread's own.
type PanicError struct {
	Value any    // as it was passed to panic
	Stack []byte // of the goroutine that panicked
	Site  string // the file and line of the panic
}

// Error returns the file and line of the panic. A value could hold a key, so only a [runtime.Error] is included.
func (e *PanicError) Error() string {
	reason := "its value and its stack are in the *partition.PanicError"
	if err, ok := e.Value.(runtime.Error); ok {
		reason = err.Error()
	}
	return fmt.Sprintf("panic at %s: %s", e.Site, reason)
}
