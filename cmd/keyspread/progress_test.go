package main

import (
	"bytes"
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"
)

func TestProgressBar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := &progress{terminal: &out, label: "counts", total: 1000, started: time.Now()}
		var workers sync.WaitGroup
		for range 400 {
			workers.Go(p.step)
		}
		workers.Wait()
		if out.Len() > 0 {
			t.Fatalf("the bar appears before the delay: %q", &out)
		}
		time.Sleep(progressDelay)
		p.step()
		p.close()
		got := out.String()
		if !strings.Contains(got, " 40% ") || strings.TrimSpace(got[strings.LastIndex(got, "\r"):]) != "" {
			t.Errorf("got %q, want a bar at 40%% that is erased", got)
		}
	})
}

// A step that reports no progress must not look like a hang.
func TestSpinner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := &progress{terminal: &out, label: "planning", started: time.Now()}
		p.start()
		time.Sleep(3 * time.Second)
		p.close()
		got := out.String()
		time.Sleep(time.Second)
		if strings.Count(got, "planning") < 2 || out.String() != got ||
			strings.TrimSpace(got[strings.LastIndex(got, "\r"):]) != "" {
			t.Errorf("got %q, want a spinner that is redrawn and then erased", &out)
		}
	})
}

func TestTimeLeftWithoutTerminal(t *testing.T) {
	for total, want := range map[int]string{50: "", 155: "keyspread: x: estimated time left: 2.5 min\n"} {
		synctest.Test(t, func(t *testing.T) {
			var stderr strings.Builder
			r := &runner{path: "keyspread", cli: cli.NewContext(&cli.App{ErrWriter: &stderr}, nil, nil), noted: map[string]bool{}}
			p := r.progress("x", total)
			for range total {
				time.Sleep(time.Second)
				p.step()
			}
			if stderr.String() != want {
				t.Errorf("%d steps: got %q, want %q", total, &stderr, want)
			}
		})
	}
}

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
		run(ctx, strings.Fields("simulate - -s key-hash "+flags), strings.NewReader(scenario), io.Discard, &stderr)
		if got := stderr.String(); !strings.Contains(got, want) || strings.Count(got, "estimated") != min(1, len(want)) {
			t.Errorf("%q: %q, want %q", flags, got, want)
		}
	}
}

func TestEstimateAfterALargeStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var notes []string
		p := &progress{note: func(line string) { notes = append(notes, line) }, total: shareSteps, started: time.Now()}
		time.Sleep(time.Minute)
		p.reach(0.25)
		if len(notes) != 1 || !strings.HasSuffix(notes[0], " 3 min") {
			t.Errorf("got %q, want an estimate of 3 min", notes)
		}
	})
}
