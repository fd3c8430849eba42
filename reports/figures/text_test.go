package figures

import (
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
)

func TestShorten(t *testing.T) {
	for _, c := range []struct {
		text  string
		limit int
		want  string
	}{
		{"customer-123456", 15, "customer-123456"},
		{"customer-123456", 11, "custom…3456"},
		{"cust…mer-123…56", 11, "cust…56"},
		{"customer-123456: 2,000%", 12, "cu…6: 2,000%"},
		{"customer-123456: 2,000%", 6, "custo…"},
		{`\u6771\u4eac\u90fd\U0001f525\u5ba2`, 4, `\u6771\u4eac…\u5ba2`},
	} {
		assert.Check(t, is.Equal(shorten(c.text, c.limit), c.want))
	}
}

func TestLineBreaks(t *testing.T) {
	c := &canvas{svg: newSVGCanvas()}
	assert.DeepEqual(t, c.balanced("salting, 8 salts: 25%", labelStyle, 110, 3).lines, []string{"salting,", "8 salts: 25%"})
	assert.DeepEqual(t, c.balanced("one two three four five", labelStyle, 130, 3).lines, []string{"one two three", "four five"})
	assert.DeepEqual(t, c.block("a peak of 6,000 records/s", labelStyle, 120, 3).lines, []string{"a peak of", "6,000 records/s"})
	assert.DeepEqual(t, c.block("tenant-1234/orders", labelStyle, 100, 3).lines, []string{"tenant-1234/", "orders"})
}

func TestWideCharactersAreMeasured(t *testing.T) {
	assert.Check(t, labelStyle.width("東京都") >= 3*labelStyle.size)
	assert.Check(t, labelStyle.width("🔥") >= 1.25*labelStyle.size)
}
