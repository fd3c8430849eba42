//go:build unix

package peers

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"flag"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/keyspread/keyspread/partition"
)

var rows = flag.Int("rows", 10_000_000, "rows of each input of BenchmarkSpread")

const (
	partitions = 64

	// Every tenth row has the next key, so that all keys occur. The other rows have log-uniform ranks.
	generateSQL = `COPY (
		SELECT TIMESTAMP '2026-03-01' + to_milliseconds(i) AS time, printf('user-%%018d', rank * 7919) AS key,
			'tenant-' || %[3]s %% 100 AS tenant, 100 + (hash(-i) %% 900)::BIGINT AS bytes
		FROM (
			SELECT i, if(i %% 10 = 0, 1 + i // 10, floor(pow(%[1]d // 10, hash(i) / 2 ** 64))::BIGINT) AS rank
			FROM range(%[1]d) AS rows(i))
		) TO '%[2]s'`

	groupSQL = "SELECT key, count(*), sum(bytes), any_value(tenant) FROM '%s' GROUP BY key"
	countSQL = "SELECT key, count(*) FROM '%s' GROUP BY key"
)

// build returns the path of the command.
func build(b *testing.B) string {
	keyspread := filepath.Join(b.TempDir(), "keyspread")
	cmd := exec.Command("go", "build", "-o", keyspread, "./cmd/keyspread")
	cmd.Dir = "../../.."
	new(usage).run(b, cmd)
	return keyspread
}

func BenchmarkSpread(b *testing.B) {
	keyspread := build(b)
	b.Chdir(b.TempDir())
	for _, input := range []struct{ name, file, tenantSQL string }{
		{"format=csv", "records.csv", "rank"},
		{"format=parquet", "records.parquet", "rank"},
		{"format=ndjson", "records.ndjson", "rank"},
		{"tenants=random", "records.csv", "hash(i, i)"},
	} {
		file := input.file
		spread := func(flags ...string) *exec.Cmd {
			args := []string{"spread", file, "-p", strconv.Itoa(partitions)}
			return exec.Command(keyspread, append(args, flags...)...)
		}
		checked := false // With -count, the sub-benchmark runs several times.
		b.Run(input.name, func(b *testing.B) {
			if !checked {
				new(usage).run(b, duckDB(b, generateSQL, *rows, file, input.tenantSQL))
				if got, want := spreadLoads(b, spread("--format", "json")), duckDBLoads(b, file); got != want {
					b.Fatalf("keyspread has the loads %v, but DuckDB has %v", got, want)
				}
				checked = true
			}
			var own, group, count usage
			for b.Loop() {
				own.run(b, spread())
				group.run(b, duckDB(b, groupSQL, file))
				count.run(b, duckDB(b, countSQL, file))
			}
			n := float64(b.N)
			b.ReportMetric(float64(own.wall)/n, "ns/op")
			b.ReportMetric(own.wall.Seconds()/group.wall.Seconds(), "x-duckdb")
			b.ReportMetric(own.wall.Seconds()/count.wall.Seconds(), "x-duckdb-count")
			b.ReportMetric(own.cpu.Seconds()/n, "cpu-sec/op")
			b.ReportMetric(float64(own.peak), "peak-RSS-B")
			b.ReportMetric(group.cpu.Seconds()/n, "duckdb-cpu-sec/op")
			b.ReportMetric(float64(group.peak), "duckdb-peak-RSS-B")
		})
		os.Remove(file)
	}
}

// A usage holds the total times and the largest resident set size, in bytes, of several processes.
type usage struct {
	wall, cpu time.Duration
	peak      int64
	exitCode  int // that each must have
}

// run adds the usage of a command, and returns its output.
func (u *usage) run(tb testing.TB, cmd *exec.Cmd) []byte {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	start := time.Now()
	output, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != u.exitCode {
		tb.Fatalf("%v: %v\n%s", cmd, err, &stderr)
	}
	u.wall += time.Since(start)
	u.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	peak := int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	if runtime.GOOS != "darwin" {
		peak *= 1024
	}
	u.peak = max(u.peak, peak)
	return output
}

type loads [partitions]struct{ Keys, Records, Bytes int64 }

func spreadLoads(tb testing.TB, cmd *exec.Cmd) loads {
	var document struct{ Results []struct{ Load loads } }
	if err := json.Unmarshal(new(usage).run(tb, cmd), &document); err != nil || len(document.Results) != 1 {
		tb.Fatalf("%d results, error %v", len(document.Results), err)
	}
	return document.Results[0].Load
}

// duckDBLoads places the keys that DuckDB has counted as the Java client does. It streams them, because on Linux the
// peak size of this process is the minimum for its children.
func duckDBLoads(tb testing.TB, input string) (l loads) {
	new(usage).run(tb, duckDB(tb, "COPY ("+groupSQL+") TO 'keys.csv' (HEADER false)", input))
	file, err := os.Open("keys.csv")
	if err != nil {
		tb.Fatal(err)
	}
	defer file.Close()
	number := func(text string) int64 {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			tb.Fatal(err)
		}
		return n
	}
	for r := csv.NewReader(file); ; {
		row, err := r.Read()
		if err == io.EOF {
			return l
		} else if err != nil {
			tb.Fatal(err)
		}
		load := &l[partition.Murmur2([]byte(row[0]))&math.MaxInt32%partitions]
		load.Keys++
		load.Records += number(row[1])
		load.Bytes += number(row[2])
	}
}
