package config_test

import (
	"bytes"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

func TestMarshalKeepsAwkwardValues(t *testing.T) {
	type file struct {
		Keys    []string  `json:"keys"`
		Numbers []float64 `json:"numbers"`
	}
	want := &file{
		Keys: []string{
			"012", "1e3", "0x1f", "1_000", "true", "no", "null", "~", "-", "? a", "a: b", "a #b", " a ", "*a", "&a", "!a", "[a]",
			"a\nb", "a\tb", `"a"`, `a\b`, "'", "<<", ".inf", "---", "2001-01-01", "\u00a0", "\x1b[31m", "😀", "@a", "%a", "|",
		},
		Numbers: []float64{0.001, 0.5, 3, 1234567.5},
	}
	text, err := config.Marshal(want)
	assert.NilError(t, err)
	got, _, err := config.Load(bytes.NewReader(text), "t.yaml", file{})
	assert.NilError(t, err, "%s", text)
	assert.DeepEqual(t, got, want)
}
