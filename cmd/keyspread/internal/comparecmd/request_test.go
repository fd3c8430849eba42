package comparecmd

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

func runOnFiles(t *testing.T, o Request, names ...string) (d *document.Document, stderr string, err error) {
	source, remarks := cmdtest.Reader(t, "")
	o.Source = source
	for _, name := range names {
		o.Args = append(o.Args, "testdata/"+name)
	}
	d, err = o.Run(t.Context())
	return d, remarks.String(), err
}

func TestTwoFilesAreCompared(t *testing.T) {
	d, stderr, err := runOnFiles(t, Request{Options: Options{Threshold: 0.1}}, "base.txt", "slow.txt")
	assert.NilError(t, err)
	cmdtest.Golden(t, "slow", stderr+cmdtest.Transcript(t, d)+cmdtest.Dump(d.Result)+"\n")
}

func TestOneFileIsShown(t *testing.T) {
	d, stderr, err := runOnFiles(t, Request{}, "base.txt")
	assert.NilError(t, err)
	cmdtest.Golden(t, "one-file", stderr+cmdtest.Transcript(t, d))
}

func TestErrorsOfARequest(t *testing.T) {
	for _, c := range []struct {
		files   string
		request Request
		code    int
		want    string
	}{
		{files: "...", code: exit.Usage, want: "--base main testdata/..."},
		{files: "base.txt .", code: exit.Usage, want: "packages need a commit"},
		{files: "", code: exit.Usage, want: "two different files"},
		{files: "base.txt ./base.txt", code: exit.Usage, want: "two different files"},
		{files: "base.txt slow.txt base.txt", code: exit.Usage, want: "two different files"},
		{"base.txt", Request{WantsVerdict: true}, exit.Usage, "a check needs two files"},
		{files: "none.txt", code: exit.Failure, want: "none.txt has no benchmark results"},
		{files: "none.txt base.txt", code: exit.Failure, want: "none.txt"},
		{files: "base.txt none.txt", code: exit.Failure, want: "none.txt"},
		{"", Request{Revision: "main"}, exit.Usage, "--base: git is not in $PATH"},
	} {
		t.Setenv("PATH", "")
		_, stderr, err := runOnFiles(t, c.request, strings.Fields(c.files)...)
		assert.ErrorContains(t, err, c.want)
		assert.Check(t, exit.Code(err) == c.code && !strings.Contains(stderr, "showing one file"), "%s: %v", c.files, err)
	}
	_, _, err := runOnFiles(t, Request{Args: []string{cmdtest.File(t, "other.txt", timed(1, 2, 3, 4, 5))}}, "base.txt")
	assert.ErrorContains(t, err, "run both on one machine")
	assert.Equal(t, exit.Code(err), exit.Usage)
}
