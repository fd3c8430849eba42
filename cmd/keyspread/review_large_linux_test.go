//go:build large

package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
)

// BenchmarkReview runs review and plan in turn on a file of a million keys. The review includes its HTML report.
// The targets are at most 3 times the time of plan, and 1 GB.
func BenchmarkReview(b *testing.B) {
	for _, distribution := range []string{"zipf:0.7", "zipf:1.05"} {
		b.Run(distribution, func(b *testing.B) {
			space, err := traffic.ParseKeySpace(distribution + ",keys=1e6")
			assert.NilError(b, err)
			keys, err := space.Keys(1)
			assert.NilError(b, err)
			csv := []byte("key,count\n")
			for i := range keys.Len() {
				csv = fmt.Appendf(csv, "%s,%d\n", keys.Key(i), keys.Records(i))
			}
			dir := b.TempDir()
			writeFile(b, filepath.Join(dir, "keys.csv"), string(csv))
			var elapsed [2]time.Duration
			var peak int64
			for b.Loop() {
				for i, line := range []string{"plan -p 24", "plan -p 24 -o review.html"} {
					line += " keys.csv --rate 100000/s --consumer-rate 5000/s --allow-reorder"
					cmd := exec.Command("keyspread", strings.Fields(line)...)
					cmd.Dir = dir
					start := time.Now()
					assert.NilError(b, cmd.Run())
					elapsed[i] += time.Since(start)
					peak = max(peak, cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
				}
			}
			b.ReportMetric(elapsed[1].Seconds()/float64(b.N), "review-sec")
			b.ReportMetric(elapsed[1].Seconds()/elapsed[0].Seconds(), "review/plan")
			b.ReportMetric(float64(peak)*1024/1e6, "peak-MB")
		})
	}
}
