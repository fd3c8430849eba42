package scancmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

func TestMergeReadsARepeatedFileOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.csv")
	assert.NilError(t, os.WriteFile(path, []byte("key,shop,count\na,x,3\nb,x,2\nc,y,1\n"), 0o644))
	r := input.NewReader(t.Context(), strings.NewReader("key,count\nd,10\n"), ui.NewConsole(io.Discard, ""), input.Options{})
	merged, _, err := addUp(t.Context(), r, formats.Settings{}, []string{path, "-", path})
	assert.NilError(t, err)
	records, _ := merged.Keys.Total()
	assert.Equal(t, records, int64(6+10))
}

func merge(t *testing.T, out ui.Writer, stdin string, paths ...string) (*MergeResult, error) {
	source, _ := cmdtest.Reader(t, stdin)
	return Merge(t.Context(), source, &out, formats.Settings{}, paths)
}

func TestMergeView(t *testing.T) {
	var keys strings.Builder
	keys.WriteString("key,count,bytes,tenant\n\\N,20,7,\n")
	for i := range 11 {
		fmt.Fprintf(&keys, "k%d,%d,%d,t%[1]d\n", i, 15-i, 100*(i+1))
	}
	const trace = "time,key,partition\n2026-12-01T13:00:00Z,a,0\n2026-12-01T13:00:09Z,b,1\n2026-12-01T13:00:09Z,b,1\n" +
		"2026-12-01T13:00:09Z,d,1\n2026-12-01T13:20:00Z,a,0\n2026-12-01T13:40:00Z,c,1\n"
	for name, stdin := range map[string]string{"tenants": keys.String(), "trace": trace} {
		result, err := merge(t, ui.Writer{Format: document.Text, Redacted: true}, stdin, "-")
		assert.NilError(t, err)
		cmdtest.Golden(t, "merge-"+name, cmdtest.Transcript(t, MergeView(result)))
	}
}

func TestJSONIsTheProfile(t *testing.T) {
	result, err := merge(t, ui.Writer{Format: document.JSON}, "key,count\na,3\n", "-")
	assert.NilError(t, err)
	again, err := merge(t, ui.Writer{Format: document.Text}, cmdtest.Encode(t, document.JSON, MergeView(result)), "-")
	assert.NilError(t, err)
	assert.Equal(t, again.Summary.Records, int64(3))
}

func TestMergeErrors(t *testing.T) {
	const shares = "key,share\na,60%\nb,40%\n"
	counts, text := cmdtest.File(t, "counts.csv", "key,count\na,3\n"), ui.Writer{Format: document.Text}
	for _, c := range []struct {
		out   ui.Writer
		stdin string
		paths []string
		code  int
		want  string
	}{
		{ui.Writer{Format: document.CSV}, "", []string{counts}, exit.Usage, "only the top keys"},
		{ui.Writer{Format: document.JSON, Redacted: true}, "", []string{counts}, exit.Usage, "cannot be redacted"},
		{text, "", []string{"-", "-"}, exit.Usage, "given twice"},
		{text, shares, []string{"-", counts}, exit.Usage, "has rates or shares"},
		{text, "orders:0:100\n", []string{"-"}, exit.Failure, "keys"},
		{text, "", []string{"missing.csv"}, exit.Failure, "missing.csv"},
	} {
		_, err := merge(t, c.out, c.stdin, c.paths...)
		cmdtest.Fails(t, err, c.code, c.want)
	}
	_, err := merge(t, text, shares, "-")
	assert.NilError(t, err)
}

func TestMergeKeepsAPileThatTheLoadsNoLongerShow(t *testing.T) {
	var rows strings.Builder
	rows.WriteString("key,partition,count\n\\N,3,40000\n")
	for i := range 100 {
		p, _ := formats.Settings{}.Topic().Client.Place(fmt.Append(nil, "k", i), 4).Partition()
		fmt.Fprintf(&rows, "k%d,%d,100\n", i, p)
	}
	unplaced := cmdtest.File(t, "counts.csv", "key,count\na,1\n")
	for _, paths := range [][]string{{"-"}, {"-", unplaced}} {
		result, err := merge(t, ui.Writer{Format: document.JSON}, rows.String(), paths...)
		assert.NilError(t, err)
		assert.Equal(t, finding.Has(result.InputFindings, finding.UnevenNullKeys), len(paths) == 2)
	}
}
