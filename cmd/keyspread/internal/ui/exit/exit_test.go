package exit

import (
	"fmt"
	"io"
	"testing"

	"gotest.tools/v3/assert"
)

func TestCode(t *testing.T) {
	usage := Usagef("--to: %w", io.EOF)
	assert.ErrorIs(t, usage, io.EOF)
	assert.Equal(t, Code(io.EOF), 1)
	assert.Equal(t, Code(fmt.Errorf("wrapped: %w", usage)), 2)
	assert.Equal(t, Code(With(usage, CheckFailed)), 3)
}
