package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/urfave/cli/v2"
)

// TestProgress: nothing is shown in the first second, then how far it is, and at the
// end nothing is left.
func TestProgress(t *testing.T) {
	var b bytes.Buffer
	clock := time.Unix(0, 0)
	p := startProgress(&b, "java: partition counts", 1000, func() time.Time { return clock })
	for range 400 {
		p.step()
	}
	clock = clock.Add(progressDelay - 1)
	p.step()
	if b.Len() > 0 {
		t.Fatalf("shown in the first second: %q", b.String())
	}
	clock = clock.Add(1)
	p.step()
	if !strings.Contains(b.String(), "java: partition counts") || !strings.Contains(b.String(), "402/1000") {
		t.Fatalf("after a second: %q", b.String())
	}
	p.close()
	lines := strings.Split(b.String(), "\r")
	if last := lines[len(lines)-1]; strings.TrimSpace(last) != "" || strings.Contains(b.String(), "\n") {
		t.Errorf("left behind: %q", b.String())
	}
	// What is done in time leaves no trace.
	b.Reset()
	p = startProgress(&b, "quick", 2, func() time.Time { return clock })
	p.step()
	clock = clock.Add(time.Hour)
	p.step()
	p.close()
	if b.Len() > 0 {
		t.Errorf("shown at the end: %q", b.String())
	}
}

// TestProgressTogether steps from several goroutines.
func TestProgressTogether(t *testing.T) {
	var b bytes.Buffer
	clock := time.Unix(0, 0)
	p := startProgress(&b, "together", 801, func() time.Time { return clock })
	clock = clock.Add(time.Minute)
	var running sync.WaitGroup
	for range 8 {
		running.Go(func() {
			for range 100 {
				p.step()
			}
		})
	}
	running.Wait()
	if p.done != 800 || b.Len() == 0 {
		t.Errorf("%d done, shown %q", p.done, b.String())
	}
	p.close()
}

// TestNoProgress: what is not a terminal gets no bar, and that is no special case.
func TestNoProgress(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	for _, out := range []io.Writer{io.Discard, w} {
		c := cli.NewContext(&cli.App{ErrWriter: escapingWriter{out}}, nil, nil)
		p := newProgress(c, "x", 3)
		if p.out != nil {
			t.Errorf("%T is taken for a terminal", out)
		}
		p.step()
		p.close()
	}
}

func TestTimeLeftWithoutTerminal(t *testing.T) {
	for total, want := range map[int]string{50: "", 155: ": x: estimated time left: 2 min 30 s\n"} {
		var stderr bytes.Buffer
		p := newProgress(cli.NewContext(&cli.App{ErrWriter: &stderr}, nil, nil), "x", total)
		p.now = func() time.Time { return p.started.Add(time.Duration(p.done) * time.Second) }
		for range total {
			p.step()
		}
		if stderr.String() != want {
			t.Errorf("%d steps: %q, want %q", total, &stderr, want)
		}
	}
}

// The context is cancelled, so the estimate must come before any work.
func TestEstimateComesFirst(t *testing.T) {
	const scenario = "{name: s, workload: {duration: 1s, rate: 1e6/s, users: {count: 9}}, consumers: {service: {rate: 1e6/s}}}"
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for flags, want := range map[string]string{
		"":                            "",
		"--set workload.duration=30d": "simulating 2,592,000 million records; estimated time",
		"--sweep workload.duration=1s,999s --runs 1000 -p 2,3": "simulating 2,000,000 million records; estimated time",
	} {
		var stderr bytes.Buffer
		run(ctx, strings.Fields("simulate - "+flags), strings.NewReader(scenario), io.Discard, &stderr)
		if got := stderr.String(); !strings.Contains(got, want) || strings.Count(got, "estimated") != min(1, len(want)) {
			t.Errorf("%q: %q, want %q", flags, got, want)
		}
	}
}
