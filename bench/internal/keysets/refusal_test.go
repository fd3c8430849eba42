package keysets_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

func TestOnlyARefusalIsIgnored(t *testing.T) {
	try := func(f func()) (err error) {
		defer fault.Recover(&err)
		defer keysets.IgnoreRefusal()
		f()
		return nil
	}
	picky := partition.FromFunc("picky", func([]byte, int) int { panic("unknown user") })
	assert.NilError(t, try(func() { picky.Place([]byte("user-402917383"), 12) }))
	assert.ErrorContains(t, try(func() { panic("a bug") }), "refusal_test.go:")
}
