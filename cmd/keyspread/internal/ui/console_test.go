package ui

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
)

func TestProgressBar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := &Bar{terminal: &out, label: "counts", total: 1000, started: time.Now()}
		var workers sync.WaitGroup
		for range 400 {
			workers.Go(p.Step)
		}
		workers.Wait()
		if out.Len() > 0 {
			t.Fatalf("the bar appears before the delay: %q", &out)
		}
		time.Sleep(BarDelay)
		p.Step()
		p.Close()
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
		p := &Bar{terminal: &out, label: "planning", started: time.Now()}
		p.start()
		time.Sleep(3 * time.Second)
		p.Close()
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
			p := NewConsole(&stderr, "keyspread").Progress("x", total)
			time.Sleep(time.Minute) // A long preparation does not count.
			for range total {
				time.Sleep(time.Second)
				p.Step()
			}
			if stderr.String() != want {
				t.Errorf("%d steps: got %q, want %q", total, &stderr, want)
			}
		})
	}
}

func TestEstimateAfterALargeStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var notes []string
		p := &Bar{note: func(line string) { notes = append(notes, line) }, total: ShareSteps, started: time.Now()}
		time.Sleep(time.Minute)
		p.Reach(0.25)
		if len(notes) != 1 || !strings.HasSuffix(notes[0], " 3 min") {
			t.Errorf("got %q, want an estimate of 3 min", notes)
		}
	})
}

func TestEstimateLeavesOutThePreparation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var notes []string
		p := &Bar{note: func(line string) { notes = append(notes, line) }, total: ShareSteps, started: time.Now()}
		time.Sleep(time.Hour)
		p.Reach(0)
		time.Sleep(time.Minute)
		p.Reach(0.25)
		if len(notes) != 1 || !strings.HasSuffix(notes[0], " 3 min") {
			t.Errorf("got %q, want an estimate of 3 min", notes)
		}
	})
}

func TestNoteAppearsOnce(t *testing.T) {
	var stderr strings.Builder
	c := NewConsole(&stderr, "keyspread map")
	c.Note("a")
	c.Note("b")
	c.Note("a")
	assert.Equal(t, stderr.String(), "keyspread map: a\nkeyspread map: b\n")
}

// A screen is a terminal that several timers write to.
type screen struct {
	mutex sync.Mutex
	text  []byte
}

func (s *screen) Write(p []byte) (int, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.text = append(s.text, p...)
	return len(p), nil
}

func (s *screen) String() string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return string(s.text)
}

func TestWorkingFillsTheGaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out screen
		c := NewConsole(&out, "plot")
		start := func(p *Bar) {
			p.terminal = &out
			p.start()
		}
		during := func(d time.Duration) string {
			before := len(out.String())
			time.Sleep(d)
			synctest.Wait()
			return out.String()[before:]
		}
		c.working = c.newBar("working", 0)
		start(c.working)
		assert.Check(t, strings.Contains(during(2*time.Second), "working"))

		chart := c.newBar("chart", 0)
		start(chart)
		during(BarDelay + time.Millisecond)
		got := during(time.Second)
		assert.Check(t, strings.Contains(got, "chart") && !strings.Contains(got, "working"), "%q", got)
		chart.Close()
		assert.Check(t, strings.Contains(during(time.Second), "working"))

		c.Print("a note")
		assert.Check(t, strings.HasSuffix(out.String(), "\rplot: a note\n"), "%q", &out)
		c.Done()
		assert.Equal(t, during(time.Second), "")
	})
}
