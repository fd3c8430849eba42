package words

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestSeries(t *testing.T) {
	assert.Equal(t, Series([]string{"a"}, "or"), "a")
	assert.Equal(t, Series([]string{"a", "b", "c"}, "or"), "a, b or c")
}
