//go:build large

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
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd"
	"github.com/keyspread/keyspread/partition"
)

var distinctKeys = flag.Int64("keys", 100_000, "distinct keys in BenchmarkMemory; make bench-memory uses 50000000")

// BenchmarkMemory measures the peak RSS and the error of the command with --memory 512MB and keys of 32 bytes.
// The keys are equally busy, which is the hardest case for sampling.
func BenchmarkMemory(b *testing.B) {
	type topic struct {
		client     string
		partitions int
	}
	var exact map[topic][]int64
	input := func(seed uint64) io.Reader {
		exact = map[topic][]int64{}
		var counters []func(key []byte)
		for _, name := range []string{"java", "librdkafka"} {
			client, _ := partition.Lookup(name)
			for _, n := range []int{12, 48, 199, 200} {
				loads := make([]int64, n)
				exact[topic{name, n}] = loads
				counters = append(counters, func(key []byte) {
					p, _ := client.Place(key, n).Partition()
					loads[p]++
				})
			}
		}
		r, w := io.Pipe()
		go func() {
			out, random := bufio.NewWriter(w), rand.NewPCG(seed, 2)
			fmt.Fprintln(out, "key,bytes,time")
			for i := range *distinctKeys {
				key := fmt.Appendf(nil, "%016x%016x", random.Uint64(), random.Uint64())
				fmt.Fprintf(out, "%s,100,%d\n", key, 1796130000+i/1000)
				for _, count := range counters {
					count(key)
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
		var spreads spreadcmd.SpreadResults
		out := run("spread", input(1), "spread", "-", "-p", "12,48,199,200", "-c", "java,librdkafka")
		assert.NilError(b, json.Unmarshal(out, &spreads))
		for _, r := range spreads.Results {
			ratio := *r.Imbalance / metrics.Imbalance(exact[topic{r.Client, r.Partitions}])
			b.ReportMetric(100*math.Abs(ratio-1), fmt.Sprintf("%%error-%s-%d", r.Client, r.Partitions))
		}
		run("merge", input(1), "merge", "-", "-o", saved)
		run("merge-two", input(2), "merge", "-", saved, "-o", saved+"2")
	}
}
