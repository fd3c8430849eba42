package scenario

import (
	"errors"
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// A scenario is either decoded with a duration or a trace, or refused with a printable error that names the file.
func FuzzDecode(f *testing.F) {
	for _, name := range Examples() {
		file, _, err := OpenExample(name)
		assert.NilError(f, err)
		text, err := io.ReadAll(file)
		assert.NilError(f, err)
		f.Add(string(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, err := ReadFile(strings.NewReader(text), "fuzz.yaml")
		assert.NilError(t, err)
		s, err := file.Decode(Options{HasSpeed: true})
		if err == nil {
			assert.Assert(t, s.Workload.Duration > 0 || s.Workload.Replay != nil)
			return
		}
		_, placed := errors.AsType[*config.Error](err)
		message := err.Error()
		assert.Assert(t, placed && utf8.ValidString(message) && !strings.ContainsAny(message, "\x1b\r\x00"), "%q", message)
	})
}
