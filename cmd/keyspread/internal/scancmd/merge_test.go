package scancmd

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

func TestMergeReadsARepeatedFileOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.csv")
	assert.NilError(t, os.WriteFile(path, []byte("key,shop,count\na,x,3\nb,x,2\nc,y,1\n"), 0o644))
	r := &input.Reader{Stdin: strings.NewReader("key,count\nd,10\n"), Console: ui.NewConsole(io.Discard, "")}
	merged, err := addUp(t.Context(), r, []string{path, "-", path})
	assert.NilError(t, err)
	records, _ := merged.Keys.Total()
	assert.Equal(t, records, int64(6+10))
}
