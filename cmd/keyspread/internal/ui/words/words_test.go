package words

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/reports/wording"
)

func TestSeries(t *testing.T) {
	assert.Equal(t, wording.Series([]string{"a"}, "or"), "a")
	assert.Equal(t, wording.Series([]string{"a", "b", "c"}, "or"), "a, b or c")
}
