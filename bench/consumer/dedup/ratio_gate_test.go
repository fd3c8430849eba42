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
	gateFlag = flag.Float64("gate", 0, "highest ratio of processor time, hot to otter, that TestRatioGate accepts; 0: not tested")
	turnFlag = flag.String("turns", "", "store whose turns are played for TestRatioGate, which starts this process")
)

// A gateCase is a stream of the gate.
type gateCase struct {
	name   string
	dup    int
	hotKey bool
	batch  int // of hot; otter has none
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
	gateTurn   = 1 << 18 // messages
)

// TestRatioGate holds hot to a ratio with otter: of all processor time of 8 turns that
// they take one after the other, each in a process of its own. So the collection of the
// garbage that a store makes, which comes once in several turns, counts against it and
// not against the other.
func TestRatioGate(t *testing.T) {
	if *gateFlag == 0 {
		t.Skip("set -gate 0.5 to hold the hot table to half of otter's processor time")
	}
	hot, otter := startTurns(t, "hot"), startTurns(t, "otter")
	for _, c := range gateCases {
		var cost [2]float64
		var ratios []float64
		for round := range gateRounds + 1 {
			of, against := hot.play(), otter.play()
			if round == 0 {
				continue // filled the stores
			}
			cost[0] += of
			cost[1] += against
			ratios = append(ratios, of/against)
		}
		ratio := cost[0] / cost[1]
		const messages = gateRounds * gateTurn
		t.Logf("%s: hot takes %.2f of otter's processor time, %.0f ns of %.0f; %.2f to %.2f in single turns",
			c.name, ratio, cost[0]/messages, cost[1]/messages, slices.Min(ratios), slices.Max(ratios))
		if ratio > *gateFlag {
			t.Errorf("%s: hot takes %.2f of otter's processor time, at most %.2f", c.name, ratio, *gateFlag)
		}
	}
}

// turns is a process that plays a turn whenever it is told to.
type turns struct {
	t   testing.TB
	in  io.Writer
	out *bufio.Scanner
}

func startTurns(t testing.TB, store string) *turns {
	t.Helper()
	c := exec.Command(os.Args[0], "-test.run", "^TestTurns$", "-turns", store, "-test.cpu", fmt.Sprint(runtime.GOMAXPROCS(0)))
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

// play returns the processor time of the next turn, in nanoseconds.
func (p *turns) play() (cpu float64) {
	p.t.Helper()
	fmt.Fprintln(p.in)
	if !p.out.Scan() {
		p.t.Fatal("the process that plays turns has ended: ", p.out.Err())
	}
	if _, err := fmt.Sscanf(p.out.Text(), "cpu-ns %g", &cpu); err != nil {
		p.t.Fatalf("instead of a turn's processor time: %s", p.out.Text())
	}
	return cpu
}

// TestTurns plays the turns of a store, one for each line of standard input. The first
// turn of a case fills the store until ids have expired.
func TestTurns(t *testing.T) {
	if *turnFlag == "" {
		t.Skip("played by TestRatioGate")
	}
	of := subjects[slices.IndexFunc(subjects, func(s subject) bool { return s.name == *turnFlag })]
	told := bufio.NewScanner(os.Stdin)
	for _, c := range gateCases {
		s := newStream(of.n, c.dup, c.hotKey)
		p := &player{stream: s, claimer: of.open(t, s), batch: 1}
		if slices.Contains(of.batches, c.batch) {
			p.batch = c.batch
		}
		for round := range gateRounds + 1 {
			if !told.Scan() {
				return
			}
			var cpu float64
			if round == 0 {
				for claims := 0; claims < 9*s.n/4 || s.events < s.window(); claims += 1 << 16 {
					p.play(t, s.blocks(1<<16))
				}
			} else {
				blocks := s.blocks(gateTurn)
				before := cpuTime()
				p.play(t, blocks)
				cpu = float64(cpuTime() - before)
			}
			if wrong := p.check(); wrong != 0 {
				fmt.Printf("%d wrong answers of %s to %s\n", wrong, of.name, c.name)
				return
			}
			fmt.Println("cpu-ns", cpu)
		}
	}
}
