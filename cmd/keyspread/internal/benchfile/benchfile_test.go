package benchfile

import (
	"strings"
	"testing"

	"golang.org/x/perf/benchfmt"
	"gotest.tools/v3/assert"
)

func names(text string) (list []string, err error) {
	_, err = Read(strings.NewReader(text), "bench.txt", func(r *benchfmt.Result) error {
		list = append(list, r.Name.String())
		return nil
	})
	return list, err
}

func TestReadUTF16(t *testing.T) {
	got, err := names("\xff\xfe" + strings.Join(strings.Split("BenchmarkA 1 2 ns/op\r\n", ""), "\x00") + "\x00")
	assert.NilError(t, err)
	assert.DeepEqual(t, got, []string{"A"})
}
