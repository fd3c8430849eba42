package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

const (
	progressDelay = time.Second     // Shorter runs show no progress bar.
	estimateDelay = 5 * time.Second // Progress is measured for this long before it is extrapolated.
	longRun       = time.Minute     // Shorter runs print no time estimate.
)

// printEstimate announces a long simulation before it starts.
func (r *runner) printEstimate(w bench.Work) {
	if w.Seconds >= longRun.Seconds() {
		r.notef("simulating %s million records; estimated time: roughly %s", units.FormatCount(int64(w.Records/1e6)),
			units.FormatSeconds(w.Seconds))
	}
}

// A progress shows a progress bar on a terminal. Elsewhere, it prints the remaining time once.
type progress struct {
	terminal io.Writer    // nil if standard error is not a terminal
	note     func(string) // nil after the estimate is printed
	label    string
	total    int // 0 if unknown, which shows a spinner
	started  time.Time

	mutex sync.Mutex
	done  int
	bar   *progressbar.ProgressBar
	timer *time.Timer // redraws the bar during long steps; nil after close
}

func (r *runner) progress(label string, total int) *progress {
	p := &progress{note: r.note, label: reports.EscapeText(label), total: total, started: time.Now()}
	if file, ok := r.cli.App.ErrWriter.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		p.terminal = file
		p.start()
	}
	return p
}

func (p *progress) start() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.timer = time.AfterFunc(progressDelay, p.tick)
}

func (p *progress) tick() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.timer != nil {
		p.draw()
		if p.bar != nil {
			p.bar.Describe(p.label) // This redraws the bar even if nothing has changed.
		}
		p.timer.Reset(progressDelay / 5)
	}
}

// step records one finished step. It is safe for concurrent use.
func (p *progress) step() { p.advance(1) }

func (p *progress) advance(steps int) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.done += steps
	elapsed := time.Since(p.started)
	if p.terminal == nil {
		left := elapsed.Seconds() / float64(p.done) * float64(p.total-p.done)
		if p.note != nil && elapsed >= estimateDelay && left >= longRun.Seconds() {
			p.note(fmt.Sprintf("%s: estimated time left: %s", p.label, units.FormatSeconds(left)))
			p.note = nil
		}
		return
	}
	p.draw()
}

func (p *progress) draw() {
	if p.bar == nil && time.Since(p.started) >= progressDelay && p.done < max(1, p.total) {
		p.bar = progressbar.NewOptions(cmp.Or(p.total, -1), progressbar.OptionSetSpinnerChangeInterval(0),
			progressbar.OptionSetWriter(p.terminal), progressbar.OptionSetDescription(p.label),
			progressbar.OptionSetWidth(30), progressbar.OptionThrottle(progressDelay/10),
			progressbar.OptionSetPredictTime(true), progressbar.OptionClearOnFinish())
	}
	if p.bar != nil {
		p.bar.Set(p.done)
	}
}

// shareSteps is the total of a progress that is driven by reach.
const shareSteps = 1000

// reach records that a share of the work is finished. Unlike step, it is not safe for concurrent use.
func (p *progress) reach(share float64) {
	// The steps are taken at once. After only the first of them, the estimate would be far too long.
	if steps := int(share*float64(p.total)) - p.done; steps > 0 {
		p.advance(steps)
	}
}

// close erases the bar.
func (p *progress) close() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.timer != nil {
		p.timer.Stop()
	}
	if p.bar != nil {
		p.bar.Clear()
	}
	p.timer, p.bar = nil, nil
}
