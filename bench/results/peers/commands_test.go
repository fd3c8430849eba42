//go:build unix

package peers

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/testsupport/tracefile"
)

var baseline = flag.String("baseline", "", "absolute `path` of another keyspread, which BenchmarkCommands runs too")

const (
	smallTable = "simulate users=5000,top-key=25%"
	minutesSQL = `SELECT max(records) FROM (
		SELECT floor(time / 60) AS minute, key, count(*) AS records FROM 'big.csv' GROUP BY minute, key)`

	poolScenario = `name: pool
workload: {duration: 60s, rate: 40000/s, users: {count: 80000, distribution: "zipf:0.75"}}
topic: {partitions: [12]}
consumers: {threads: 160, service: {rate: 30/s}}
`
)

func BenchmarkCommands(b *testing.B) {
	keyspread := build(b)
	b.Chdir(b.TempDir())
	for name, rows := range map[string]int{"big.csv": 2_000_000, "usual.csv": 200_000} {
		if err := tracefile.Write(name, rows); err != nil {
			b.Fatal(err)
		}
	}
	if err := os.WriteFile("pool.yaml", []byte(poolScenario), 0o644); err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct {
		args     string
		exitCode int
	}{
		{args: "spread big.csv -p 12"},
		{args: "simulate big.csv -p 12 --consumer-rate 100/s"},
		{args: "plan big.csv -p 12 --consumer-rate 400/s"},
		{args: "plan big.csv -p 12 --consumer-rate 100/s", exitCode: 3},
		{args: "plot big.csv -p 12 --consumer-rate 100/s"},
		{args: "plot usual.csv -p 12 --consumer-rate 10/s"},
		{args: "plot users=5000,top-key=25%"},
		{args: "plan users=100k,top-key=2% --rate 50k/s --processing-time 20ms --allow-reorder"},
		{args: "simulate pool.yaml"},
	} {
		b.Run(c.args, func(b *testing.B) {
			own, other := usage{exitCode: c.exitCode}, usage{exitCode: c.exitCode}
			var small, duck usage
			for b.Loop() {
				own.run(b, exec.Command(keyspread, strings.Fields(c.args)...))
				small.run(b, exec.Command(keyspread, strings.Fields(smallTable)...))
				duck.run(b, duckDB(b, minutesSQL))
				if *baseline != "" {
					other.run(b, exec.Command(*baseline, strings.Fields(c.args)...))
				}
			}
			b.ReportMetric(float64(own.wall)/float64(b.N), "ns/op")
			b.ReportMetric(own.cpu.Seconds()/float64(b.N), "cpu-sec/op")
			b.ReportMetric(own.cpu.Seconds()/small.cpu.Seconds(), "x-small")
			b.ReportMetric(own.cpu.Seconds()/duck.cpu.Seconds(), "x-duckdb")
			b.ReportMetric(float64(own.peak), "peak-RSS-B")
			if *baseline != "" {
				b.ReportMetric(own.cpu.Seconds()/other.cpu.Seconds(), "x-baseline")
			}
		})
	}
}
