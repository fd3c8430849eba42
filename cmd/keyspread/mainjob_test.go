package main

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic/traces"
)

// writeHalves divides a day of Wikipedia's edits into two files with equally many records.
func writeHalves(t *testing.T, first, second string) {
	compressed, _, _ := traces.Lookup("wikipedia")
	decoder, err := zstd.NewReader(bytes.NewReader(compressed))
	assert.NilError(t, err)
	defer decoder.Close()
	text, err := io.ReadAll(decoder)
	assert.NilError(t, err)
	lines := slices.Collect(strings.Lines(string(text)))
	writeFile(t, first, strings.Join(lines[:len(lines)/2], ""))
	writeFile(t, second, lines[0]+strings.Join(lines[len(lines)/2:], ""))
}

// A team plans from real traffic, and later asks about that plan with new traffic, a higher rate and a smaller group.
func TestAPlanIsJudgedOnLaterRealTraffic(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	dir := t.TempDir()
	first, second, saved := filepath.Join(dir, "first.csv"), filepath.Join(dir, "second.csv"), filepath.Join(dir, "plan.json")
	writeHalves(t, first, second)
	made := ask(t, quickRecords, "plan", first, "--rate", "1000/s", "--consumer-rate", "600/s", "-o", saved)
	assert.Equal(t, made.code, exitOK, made.stderr)
	consumers := decode[struct{ Plans []struct{ Consumers int } }](t, readText(t, saved)).Plans[0].Consumers

	loadWith := func(flags string) float64 {
		check := question{args: []string{"check", saved, second}}.with(flags)
		want := judge(t, check)
		assert.Equal(t, ask(t, fewestRecords, check.words()...).code == exitOK, want.load <= 80, "%v: %v%%", check, want.load)
		assert.Equal(t, judge(t, question{args: []string{"simulate", saved, second}}.with(flags)).load, want.load, flags)
		plot := question{args: []string{"plot", saved, second}}.with(flags).with("--output " + filepath.Join(dir, "load.svg"))
		assert.Equal(t, judge(t, plot).load, want.load, flags)
		return want.load
	}
	later, doubled, fewer := loadWith(""), loadWith("--rate 2000/s"), loadWith(fmt.Sprint("--consumers ", consumers-2))
	t.Logf("%d consumers: %v%% later, %v%% at twice the rate, and %v%% with two fewer", consumers, later, doubled, fewer)
	assert.Check(t, later <= 80)
	assert.Check(t, scalar.EqualWithinAbs(doubled, 2*later, 1.5))
	assert.Check(t, fewer > later && fewer >= 100*1000/600/float64(consumers-2), "no group does better than an even load")
}
