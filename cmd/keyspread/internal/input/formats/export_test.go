package formats

import "testing"

// The tests of the measures need the planner's verdicts from package setup, which imports this package.
var TableOf = tableOf

func ParquetOf[T any](t *testing.T, rows []T) string { return parquetOf(t, rows) }

// ForgetPipe leaves an input as if its pipe had been too long to keep.
func ForgetPipe(in *Input) { in.given.Reopen = nil }
