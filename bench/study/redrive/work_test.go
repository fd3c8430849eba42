package redrive_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/cover"

	"github.com/keyspread/keyspread/bench/study/redrive"
)

// unmatched returns testdata/unmatched.yaml with another number of ticks.
func unmatched(t testing.TB, ticks int) *redrive.Scenario {
	file, err := os.Open("testdata/unmatched.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	s, err := redrive.Read(file, file.Name(), true)
	if err != nil {
		t.Fatal(err)
	}
	s.Ticks = ticks
	return s
}

// backlogs changes the unmatched scenario so that records wait for other reasons.
var backlogs = map[string]func(*redrive.Scenario, *redrive.Redrive){
	"other service": func(*redrive.Scenario, *redrive.Redrive) {},
	"closed window": func(_ *redrive.Scenario, r *redrive.Redrive) { r.Policy.Service, r.Policy.To = "search", 0 },
	"too broad": func(s *redrive.Scenario, r *redrive.Redrive) {
		r.Policy.Service, r.Policy.Max, r.At, r.Retention = "search", s.Ticks, s.Ticks/2, s.Ticks/2
	},
	"failed replays": func(_ *redrive.Scenario, r *redrive.Redrive) { r.Policy.Service, r.Policy.Max = "search", 1e6 },
	"too young": func(s *redrive.Scenario, r *redrive.Redrive) {
		r.Policy, r.OlderThan, s.Failures[0].Transient = nil, s.Ticks*3/4, true
	},
	"expiring":   func(s *redrive.Scenario, r *redrive.Redrive) { r.Retention = s.Ticks / 2 },
	"rate limit": func(_ *redrive.Scenario, r *redrive.Redrive) { r.Policy, r.Rate = nil, 1 },
}

// Four times the ticks, records and keys must execute about four times the statements. A scan in every tick would
// approach 16 times. The test runs a copy of itself with coverage counters, which count the statements exactly.
func TestLinearWork(t *testing.T) {
	if name, size, ok := strings.Cut(os.Getenv("REDRIVE_BACKLOG"), ":"); ok {
		ticks, _ := strconv.Atoi(size)
		s := unmatched(t, ticks)
		s.Messages.PerTick, s.Messages.Keys = 10, 10*ticks
		backlogs[name](s, &s.Redrives[0])
		result, err := redrive.Simulate(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		if depth := result.Runs[0].DepthMax; depth < 4*ticks {
			t.Fatalf("only %d records wait", depth)
		}
		return
	}
	if testing.Short() {
		t.Skip("compiles the package again; runs in make test-long")
	}
	run := func(t *testing.T, name string, args ...string) {
		if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
	}
	binary, profile := filepath.Join(t.TempDir(), "counted.exe"), filepath.Join(t.TempDir(), "profile")
	run(t, "go", "test", "-c", "-o", binary, "-covermode=count", "-coverpkg=.,../../consumer/deadletter")
	statements := func(t *testing.T, backlog string) (n float64) {
		t.Setenv("REDRIVE_BACKLOG", backlog)
		run(t, binary, "-test.run=^TestLinearWork$", "-test.coverprofile="+profile)
		files, err := cover.ParseProfiles(profile)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			for _, block := range file.Blocks {
				n += float64(block.NumStmt * block.Count)
			}
		}
		return n
	}
	for name := range backlogs {
		t.Run(name, func(t *testing.T) {
			ratio := statements(t, name+":1000") / statements(t, name+":250")
			t.Logf("%.2f times the statements", ratio)
			if !(3.5 < ratio && ratio < 5) { // The indexes add a logarithmic factor.
				t.Error("want about 4 times")
			}
		})
	}
}

// BenchmarkUnmatched simulates 45,000 waiting records that a policy never matches.
func BenchmarkUnmatched(b *testing.B) {
	s := unmatched(b, 500)
	for b.Loop() {
		if _, err := redrive.Simulate(b.Context(), s); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*s.Ticks*s.Messages.PerTick), "ns/record")
}
