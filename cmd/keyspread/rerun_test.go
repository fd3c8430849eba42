package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

var randomTopic = regexp.MustCompile(`keyspread-verify-\w+`)

// A result, or only its setup, gives the same figures when its command gets it back.
func TestAResultRunsAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeSources(t, dir)
	for i, line := range testmode.FirstIfQuick([]string{
		"simulate DIR/plan.json --rate 150/s --threads 2 --sweep top-key=10%,30%",
		"simulate keys=300,top-key=9% -p 4,8 --set workload.nullShare=10% --set consumers.assignor=round-robin --seed 5 --runs 2",
		"simulate DIR/scenario.yaml --consumers 3 -s key-hash,salted --sweep salts=2,4",
		"simulate DIR/trace.csv --key key,shop --consumer-rate 90/s --peak-window 5s",
		"plan DIR/counts.csv --tenant shop -p 6 --rate 8M/day --peak-factor 2 --processing-time 25ms --threads 2 --compacted",
		"plan --rate 25MB/s --partition-rate 3MB/s",
		"plan DIR/counts.csv --base DIR/base.json --rate 90/s --growth 30%/y --horizon 2y",
		"check DIR/plan.json DIR/trace.csv --consumers 2 --utilisation 60%",
		"check DIR/contract.yaml keys=300,top-key=9% --to 24",
		"verify DIR/scenario.yaml --dry-run --rate 50/s",
	}) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			words := strings.Fields(strings.ReplaceAll(line, "DIR", dir) + " --format json")
			first := ask(t, fewestRecords, words...)
			assert.Assert(t, first.answers(), "%s: %s", line, first.stderr)
			for name, text := range map[string]string{
				"result.json": first.stdout, "setup.json": string(decode[struct{ Setup json.RawMessage }](t, first.stdout).Setup),
			} {
				path := filepath.Join(t.TempDir(), name)
				writeFile(t, path, text)
				again := []string{words[0], path, "--format", "json"}
				if words[0] == "verify" { // A file does not decide whether records are sent.
					again = append(again, "--dry-run")
				}
				second := ask(t, fewestRecords, again...)
				assert.Check(t, is.Equal(second.code, first.code), "%s from %s: %s", line, name, second.stderr)
				assert.Check(t, is.Equal(randomTopic.ReplaceAllString(second.stdout, ""), randomTopic.ReplaceAllString(first.stdout, "")), "%s from %s", line, name)
			}
		})
	}
}
