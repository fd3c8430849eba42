//go:build unix

package servertest

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestStandbyHasOnlyTheWritesBeforeTheCut(t *testing.T) {
	t.Parallel()
	primary := NewPostgres(t, "fsync=off")
	standby := NewStandby(t, primary)
	both := standby.FailoverAddress()
	rows := func(dsn string) []int {
		numbers, err := postgresValue[[]int](dsn, "SELECT array_agg(n ORDER BY n) FROM numbers")
		assert.NilError(t, err)
		return numbers
	}

	assert.NilError(t, postgresCommand(both, "CREATE TABLE numbers AS SELECT 1 AS n"))
	standby.AwaitCatchUp()
	assert.DeepEqual(t, rows(standby.Address()), []int{1})
	assert.ErrorContains(t, postgresCommand(standby.Address(), "DELETE FROM numbers"), "read-only")

	standby.Cut()
	assert.NilError(t, postgresCommand(both, "INSERT INTO numbers VALUES (2)"))
	assert.DeepEqual(t, rows(both), []int{1, 2})

	primary.Kill()
	standby.Promote()
	assert.NilError(t, postgresCommand(both, "INSERT INTO numbers VALUES (3)"))
	assert.DeepEqual(t, rows(both), []int{1, 3})
}
