package main

import (
	"bytes"
	"image/png"
	"os"
	"regexp"
	"testing"

	"gotest.tools/v3/assert"
)

// A reader should be able to take the program in at a glance.
func TestIsShort(t *testing.T) {
	source, err := os.ReadFile("main.go")
	assert.NilError(t, err)
	assert.Check(t, bytes.Count(source, []byte("\n")) <= 40)
	assert.Check(t, bytes.Count(source, []byte(`"github.com/keyspread/`)) <= 5)
}

func TestPrintsTheTableAndSavesTheChart(t *testing.T) {
	t.Chdir(t.TempDir())
	out, err := os.Create("table.txt")
	assert.NilError(t, err)
	stdout := os.Stdout
	os.Stdout = out
	main()
	os.Stdout = stdout
	assert.NilError(t, out.Close())

	table, err := os.ReadFile("table.txt")
	assert.NilError(t, err)
	// The largest key has 25% of the records, and is the only one that the strategy splits or moves.
	for _, row := range []string{`Salt the 4 largest keys`, `Isolate the 3 largest keys`, `rotation .* 25% seen +25%$`} {
		assert.Check(t, regexp.MustCompile(`(?m)^`+row).Match(table), "no row %q in\n%s", row, table)
	}
	chart, err := os.ReadFile("load.png")
	assert.NilError(t, err)
	_, err = png.DecodeConfig(bytes.NewReader(chart))
	assert.NilError(t, err)
}
