package ui

import (
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestALegendLastsOnlyAsLongAsItsImage(t *testing.T) {
	chartOf := func(key string) *document.Chart {
		return &document.Chart{Dots: []document.Dot{{Name: key, Value: 1, Low: 1, High: 1}}}
	}
	image := filepath.Join(t.TempDir(), "load.png")
	assert.Check(t, is.Len(LabelsBeside(image, document.SVG, chartOf("東京")).Legend(), 0))

	labels := LabelsBeside(image, document.PNG, chartOf("東京"))
	assert.NilError(t, labels.Save())
	text, err := os.ReadFile(image + ".labels.txt")
	assert.NilError(t, err)
	assert.Check(t, is.Contains(string(text), "\n[A]  東京\n"))

	redacted := LabelsBeside(image, document.PNG, chartOf("key-1"))
	assert.NilError(t, redacted.Save())
	_, err = os.Stat(labels.Path)
	assert.ErrorIs(t, err, os.ErrNotExist)

	assert.NilError(t, os.WriteFile(labels.Path, []byte("my own notes"), 0o644))
	assert.NilError(t, redacted.Save())
	_, err = os.Stat(labels.Path)
	assert.NilError(t, err)
}
