package main

import (
	"bytes"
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
		if p != nil {
			t.Errorf("%T is taken for a terminal", out)
		}
		p.step()
		p.close()
	}
}
