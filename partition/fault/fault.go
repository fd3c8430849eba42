// Package fault turns the panic of a faulty partitioner into an error. The packages of keyspread do that for their
// callers. A program needs this package only if it calls [partition.Client.Place] or a router itself, with a
// partitioner that it does not trust.
package fault

import (
	"runtime/debug"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/internal/stack"
)

// Recover ends a panic, and stores its [*partition.Fault] in *err, or else a [*partition.PanicError]. It must be
// deferred directly:
//
//	defer fault.Recover(&err)
//
// [partition.Client.Place] and a router's Route run for every key or record, and return no error. So a fault travels as
// a panic to the exported function or the goroutine that started the work, each of which defers Recover.
func Recover(err *error) {
	switch value := recover().(type) {
	case nil:
	case *partition.Fault:
		*err = value
	case *partition.PanicError: // Another goroutine has passed its panic on.
		*err = value
	default:
		*err = &partition.PanicError{Value: value, Stack: debug.Stack(), Site: stack.PanicSite()}
	}
}
