package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/views"
)

var distinctKeys = flag.Int64("keys", 100_000, "distinct keys in BenchmarkMemory; the full size is 50000000")

// BenchmarkMemory measures the peak RSS and the error of the command with --memory 512MB and keys of 32 bytes.
func BenchmarkMemory(b *testing.B) {
	java, _ := partition.Lookup("java")
	var exact map[int][]int64
	input := func(seed uint64) io.Reader {
		exact = map[int][]int64{12: make([]int64, 12), 48: make([]int64, 48), 200: make([]int64, 200)}
		r, w := io.Pipe()
		go func() {
			out, random := bufio.NewWriter(w), rand.NewPCG(seed, 2)
			fmt.Fprintln(out, "key,count,bytes,time")
			for i := range *distinctKeys {
				key := fmt.Appendf(nil, "%016x%016x", random.Uint64(), random.Uint64())
				count := 1 + 1e6/(1+i*7919%*distinctKeys)
				fmt.Fprintf(out, "%s,%d,%d,%d\n", key, count, 100*count, 1796130000+i/1000)
				for n, loads := range exact {
					p, _ := java.Place(key, n).Partition()
					loads[p] += count
				}
			}
			w.CloseWithError(out.Flush())
		}()
		return r
	}
	run := func(name string, stdin io.Reader, args ...string) []byte {
		cmd := exec.Command("keyspread", append(args, "--memory", "512MB", "--format", "json")...) // See TestMain.
		cmd.Stdin = stdin
		out, err := cmd.Output()
		assert.NilError(b, err)
		b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)*1024/1e6, name+"-MB")
		return out
	}
	saved := filepath.Join(b.TempDir(), "profile.json")
	for b.Loop() {
		var spreads views.SpreadResults
		assert.NilError(b, json.Unmarshal(run("spread", input(1), "spread", "-", "-p", "12,48,200"), &spreads))
		for _, r := range spreads.Results {
			ratio := *r.Imbalance / metrics.Imbalance(exact[r.Partitions])
			b.ReportMetric(100*math.Abs(ratio-1), fmt.Sprintf("%%error-p%d", r.Partitions))
		}
		run("merge", input(1), "merge", "-", "-o", saved)
		run("merge-two", input(2), "merge", "-", saved, "-o", saved+"2")
	}
}
