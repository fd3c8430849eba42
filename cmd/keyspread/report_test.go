package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// For every kind of result, report shows the same CSV and Markdown tables as the command that saved it.
func TestSavedResultsMatchLiveOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"keys.csv":      "key,count,bytes,tenant\na,80,900,x\nb,10,50,x\nc,5,700,y\nd\xff,5,10,z\n",
		"pairs.csv":     "key,partition\nuser-1042,4\na,4\nb,8\n",
		"bench.txt":     "BenchmarkA 1 5 ns/op\nBenchmarkA 1 7 ns/op\n",
		"contract.yaml": "{topic: t, client: java, partitions: 3, allowedGrowth: [6], allowedClients: [sarama]}",
		"scenario.yaml": `name: s
workload: {duration: 3s, rate: 300/s, users: {count: 50, distribution: "zipf:1"}, tenants: {count: 4}}
consumers: {service: {rate: 50/s}}
strategies: [key-hash, salted, shared: {quota: {rate: 50/s}}]`,
	} {
		writeFile(t, name, text)
	}
	tableRow := regexp.MustCompile(`(?m)^\|.*`)
	timings := regexp.MustCompile(`(?m)^\| workers \| CPUs (.+\n)+`) // measured by rebuild simulate
	for _, command := range []string{
		"map -c java,redis-cluster,kafka-go -p 3,6 a b",
		"map --clients",
		"map --detect -p 12 pairs.csv",
		"spread keys.csv -p 3,6",
		"spread keys.csv -p 1..70 --by bytes",
		"simulate scenario.yaml",
		"simulate scenario.yaml --runs 2 --sweep salts=2,4",
		"churn keys.csv --from 3 --to 6,7 --co-partitioned 3",
		"churn keys.csv --from 3 --sweep 9",
		"assign keys.csv -p 6 -m 2,3",
		"plan keys.csv --rate 100/s --consumer-rate 50/s",
		"check contract.yaml keys.csv --warn-only",
		"merge keys.csv",
		"dedup size --rate 500/s --ttl 24h --entry-size 150B -p 12",
		"rebuild simulate catalog",
		"rebuild advise catalog",
		"report bench.txt",
	} {
		t.Run(command, func(t *testing.T) {
			output := func(line string) string {
				var stdout, stderr strings.Builder
				if code := run(t.Context(), strings.Fields(line), nil, &stdout, &stderr); code != exitOK {
					t.Fatalf("keyspread %s: exit code %d: %s", line, code, &stderr)
				}
				return stdout.String()
			}
			tables := func(line string) []string {
				return tableRow.FindAllString(timings.ReplaceAllString(output(line+" --format markdown --verbose"), ""), -1)
			}
			output(command + " --format json -o saved.json")
			if got, want := tables("report saved.json"), tables(command); len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("got tables\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
			if !strings.Contains(output("report saved.json --format html"), "<td") {
				t.Error("the HTML page has no table")
			}
			if strings.HasPrefix(command, "merge") { // merge has no CSV output.
				return
			}
			if got, want := output("report saved.json --format csv"), output(command+" --format csv"); got != want {
				t.Errorf("got CSV\n%s\nwant\n%s", got, want)
			}
		})
	}
}
