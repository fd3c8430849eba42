package scenario

import (
	"encoding/json"
	"testing"

	"gotest.tools/v3/assert"
)

func TestAValueDecodesToItself(t *testing.T) {
	for _, name := range Examples() {
		content, path, err := OpenExample(name)
		assert.NilError(t, err)
		file, err := ReadFile(content, path)
		assert.NilError(t, err)
		want, _, err := file.decode()
		assert.NilError(t, err)
		want.Seed = 0 // Unlike other zeros, this one must not give way to the default.
		got, _, err := want.File().decode()
		assert.NilError(t, err, name)
		assert.Equal(t, asJSON(t, got), asJSON(t, want), name)
	}
}

func asJSON(t *testing.T, s *Scenario) string {
	text, err := json.Marshal(s)
	assert.NilError(t, err)
	return string(text)
}
