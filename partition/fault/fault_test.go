package fault_test

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
)

func TestRecoverNamesTheLineOfThePanic(t *testing.T) {
	var site string
	err := func() (err error) {
		defer fault.Recover(&err)
		_, file, line, _ := runtime.Caller(0)
		site = fmt.Sprintf("%s:%d", file, line+2)
		site += []string{}[line]
		return nil
	}()
	assert.Check(t, strings.HasPrefix(err.Error(), "panic at "+site+": runtime error: index out of range"), err)
}

// Callers take a Fault for a function's refusal of a key, and carry on. That must not hide a bug of ours.
func TestOnlyThePartitionersPanicIsAFault(t *testing.T) {
	placeKey := func(f func([]byte, int) int, key int) (err error) {
		defer fault.Recover(&err)
		var keys keytable.Table
		_, err = keys.Add([]byte("secret"), 1, 0, 0)
		assert.NilError(t, err)
		keytable.NewDigests(&keys, partition.FromFunc("mine", f)).PlaceKey(key, 12)
		return nil
	}
	failure, blamed := errors.AsType[*partition.Fault](placeKey(func([]byte, int) int { panic("no") }, 0))
	assert.Assert(t, blamed)
	assert.Equal(t, failure.Panic.Value, "no")

	err := placeKey(func([]byte, int) int { return 0 }, math.MaxInt32)
	assert.ErrorType(t, err, new(partition.PanicError))
	assert.Check(t, !strings.Contains(err.Error(), "mine"), err)
}
