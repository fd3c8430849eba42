package dedup_test

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"testing"
)

var (
	gateFlag = flag.Float64("gate", 0, "maximum CPU time of hot relative to otter; 0 disables TestRatioGate")
	turnFlag = flag.String("turns", "", "store to run in a child process of TestRatioGate")
)

// A gateCase is one workload of TestRatioGate.
type gateCase struct {
	name   string
	dup    int
	hotKey bool
	batch  int // batch size for hot; otter has no batches
}

var gateCases = []gateCase{
	{"miss", 0, false, 1},
	{"dup=10", 10, false, 1},
	{"hit", 90, false, 1},
	{"hot key", 90, true, 1},
	{"batches of 64", 10, false, 64},
}

const (
	gateRounds = 8
	gateTurn   = 1 << 18 // messages per timed round
)

// TestRatioGate compares the CPU time of the hot table and the otter cache, which take turns for 8
// rounds. Each runs in its own process, so its time includes only its own garbage collection.
func TestRatioGate(t *testing.T) {
	if *gateFlag == 0 {
		t.Skip("runs in make bench-dedup-gate")
	}
	hot, otter := startTurns(t, "hot"), startTurns(t, "otter")
	for _, c := range gateCases {
		var cost [2]float64
		var ratios []float64
		for round := range gateRounds + 1 {
			of, against := hot.next(), otter.next()
			if round == 0 {
				continue // warm-up
			}
			cost[0] += of
			cost[1] += against
			ratios = append(ratios, of/against)
		}
		ratio := cost[0] / cost[1]
		const messages = gateRounds * gateTurn
		t.Logf("%s: CPU time hot/otter = %.2f (%.0f ns / %.0f ns), range %.2f to %.2f",
			c.name, ratio, cost[0]/messages, cost[1]/messages, slices.Min(ratios), slices.Max(ratios))
		if ratio > *gateFlag {
			t.Errorf("%s: CPU time hot/otter = %.2f, want at most %.2f", c.name, ratio, *gateFlag)
		}
	}
}

// turns is a child process that runs one benchmark turn on request.
type turns struct {
	t   testing.TB
	in  io.Writer
	out *bufio.Scanner
}

func startTurns(t testing.TB, store string) *turns {
	t.Helper()
	c := exec.Command(os.Args[0], "-test.run", "^TestTurns$", "-turns", store, "-test.cpu",
		fmt.Sprint(runtime.GOMAXPROCS(0)))
	c.Stderr = os.Stderr
	in, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		c.Process.Kill()
		c.Wait()
	})
	return &turns{t, in, bufio.NewScanner(out)}
}

// next runs a turn and returns its CPU time in nanoseconds.
func (p *turns) next() (cpu float64) {
	p.t.Helper()
	fmt.Fprintln(p.in)
	if !p.out.Scan() {
		p.t.Fatal("the child process exited: ", p.out.Err())
	}
	if _, err := fmt.Sscanf(p.out.Text(), "cpu-ns %g", &cpu); err != nil {
		p.t.Fatalf("unexpected child output: %s", p.out.Text())
	}
	return cpu
}

// TestTurns is the child of TestRatioGate. It runs one turn per line of standard input.
func TestTurns(t *testing.T) {
	if *turnFlag == "" {
		return
	}
	of := subjects[slices.IndexFunc(subjects, func(s subject) bool { return s.name == *turnFlag })]
	commands := bufio.NewScanner(os.Stdin)
	for _, c := range gateCases {
		s := newStream(of.n, c.dup, c.hotKey)
		p := &driver{stream: s, claimer: of.open(t, s), batch: 1}
		if slices.Contains(of.batches, c.batch) {
			p.batch = c.batch
		}
		for round := range gateRounds + 1 {
			if !commands.Scan() {
				return
			}
			var cpu float64
			if round == 0 {
				for claims := 0; claims < 9*s.n/4 || s.events < s.window(); claims += 1 << 16 {
					p.run(t, s.blocks(1<<16))
				}
			} else {
				blocks := s.blocks(gateTurn)
				before := cpuTime()
				p.run(t, blocks)
				cpu = float64(cpuTime() - before)
			}
			if mismatches := p.check(); mismatches != 0 {
				fmt.Printf("%d wrong outcomes of %s to %s\n", mismatches, of.name, c.name)
				return
			}
			fmt.Println("cpu-ns", cpu)
		}
	}
}

// BenchmarkClaimRatio reports the CPU time of the hot table relative to otter. It measures once,
// so -count repeats the same values.
func BenchmarkClaimRatio(b *testing.B) {
	hot, otter := startTurns(b, "hot"), startTurns(b, "otter")
	for _, c := range gateCases {
		var hotTime, otterTime float64
		for round := range gateRounds + 1 {
			of, against := hot.next(), otter.next()
			if round > 0 { // round 0 is a warm-up
				hotTime, otterTime = hotTime+of, otterTime+against
			}
		}
		b.Run(c.name, func(b *testing.B) {
			const messages = gateRounds * gateTurn
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(hotTime/otterTime, "x-otter")
			b.ReportMetric(hotTime/messages, "cpu-ns/claim")
			b.ReportMetric(otterTime/messages, "otter-cpu-ns/claim")
		})
	}
}
