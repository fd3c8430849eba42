package main

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// No command prints control characters from its input, in any format or on standard error.
func TestNoControlCharacters(t *testing.T) {
	testmode.Sequential(t)
	const controls = "\x1b\a\u009b\u202e"
	t.Chdir(t.TempDir())
	t.Setenv("GITHUB_STEP_SUMMARY", "")
	keys := "time,key,tenant\n"
	for i := range int64(100) {
		keys += fmt.Sprintf("%d,k%s%d,t%[2]s%[4]d\n", 1_700_000_000_000+int64(i), controls, max(i, 50), i/51)
	}
	for name, text := range map[string]string{
		"keys.csv": keys,
		"c.yaml":   `{topic: "t\e\a", client: java, partitions: 4, maxKeyShare: 0.1, minDistinctKeys: 2}`,
		"s.yaml": `{name: "s\e\a", workload: {replay: {trace: keys.csv}}, consumers: {service: {rate: 9/s}},
  strategies: [salted, isolated: {topic: "h\e\a"}]}`,
		"bench.txt": "cpu: c" + controls + "\nBenchmarkX" + controls + " 1 5 u" + controls + "\n",
	} {
		writeFile(t, name, text)
	}
	for _, c := range []struct {
		command, formats string
		exit             int
	}{
		{"map -c java -p 4 k" + controls, "", exitOK},
		{"spread keys.csv -p 4", "bench", exitOK},
		{"churn keys.csv -p 4 --to 6", "bench", exitOK},
		{"assign keys.csv -p 4 --consumers 2", "", exitOK},
		{"plan keys.csv --rate 10/s --consumer-rate 5/s", "", exitCheckFailed},
		{"plan keys.csv --rate 10/s --consumer-rate 5/s --choice salted --verbose", "", exitOK},
		{"simulate s.yaml", "bench", exitOK},
		{"check c.yaml keys.csv --github", "junit", exitCheckFailed},
		{"compare bench.txt", "", exitOK},
		{"simulate missing" + controls + ".yaml", "", exitFailure},
	} {
		for format := range strings.FieldsSeq("text markdown html csv json " + c.formats) {
			var out bytes.Buffer
			args := append(strings.Fields(c.command), "--format", format)
			exit := shortened(rootCommand, fewestRecords).run(t.Context(), args, strings.NewReader(""), &out, &out)
			if exit != c.exit || bytes.ContainsAny(out.Bytes(), controls) {
				t.Errorf("%q: exit code %d, output %q", args, exit, &out)
			}
		}
	}
}
