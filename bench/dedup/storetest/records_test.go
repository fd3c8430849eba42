package storetest_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
)

// A watchedTable calls a function before each completion.
type watchedTable struct {
	*memory.Table
	watch func()
}

func (w watchedTable) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	w.watch()
	return w.Table.Complete(ctx, key, token, result, now)
}

func benchmarkWatched(b *testing.B, watch func()) {
	storetest.Benchmark(b, storetest.Subject{
		Tick: time.Millisecond,
		Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store {
			table, err := memory.New(memory.Options{Lifetimes: l, Secret: [16]byte{1}})
			assert.NilError(t, err)
			return table
		},
		AfterFill: func(_ testing.TB, filled dedup.Store, _ dedup.Lifetimes) dedup.Store {
			return watchedTable{filled.(*memory.Table), watch}
		},
	})
}

// BenchmarkWatched has sub-benchmarks only in the child processes of runWatched.
func BenchmarkWatched(b *testing.B) {
	if os.Getenv(inChild) == "" {
		b.Skip("runs in the tests of this file")
	}
	b.Run("plain", func(b *testing.B) { benchmarkWatched(b, func() {}) })
	b.Run("allocating", func(b *testing.B) {
		var sink atomic.Pointer[[64]byte]
		benchmarkWatched(b, func() { sink.Store(new([64]byte)) })
	})
	// Package testing first tries one record. The next 16 completions wait for each other, so fewer callers would hang.
	b.Run("meeting", func(b *testing.B) {
		var completions atomic.Int64
		met := make(chan struct{})
		benchmarkWatched(b, func() {
			switch completions.Add(1) {
			case 1:
			case 1 + 16:
				close(met)
			default:
				<-met
			}
		})
		fmt.Println(completions.Load(), "completions")
	})
}

// runWatched delivers 1 + 29,999 records on one core, which lets all entries of the fill expire.
func runWatched(t *testing.T, pattern string) string {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, os.Args[0],
		"-test.run=^$", "-test.bench=Watched/"+pattern, "-test.benchtime=29999x", "-test.cpu=1")
	command.Env = append(os.Environ(), inChild+"=1")
	out, err := command.CombinedOutput()
	assert.NilError(t, err, string(out))
	return string(out)
}

func TestSixteenCallersCompleteAllButOnePercent(t *testing.T) {
	assert.Check(t, is.Contains(runWatched(t, "meeting/callers=16"), "\n29700 completions"))
}

// The guard itself allocates once for a new record, which is what bench/results/allocs.txt allows.
func TestAnAllocationInCompleteCounts(t *testing.T) {
	for store, allocations := range map[string]int{"plain": 1, "allocating": 2} {
		bothCases := fmt.Sprintf(`(.* %d allocs/op\n){2}`, allocations)
		assert.Check(t, is.Regexp(bothCases, runWatched(t, store+"/callers")))
	}
}
