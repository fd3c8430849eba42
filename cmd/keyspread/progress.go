package main

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/keyspread/keyspread/reports"
	"github.com/schollz/progressbar/v3"
	"github.com/urfave/cli/v2"
	"golang.org/x/term"
)

// progressDelay is how long something takes before its progress is shown.
const progressDelay = time.Second

const (
	// longRun is the running time from which an estimate is printed.
	longRun = time.Minute
	// estimateDelay is how long progress is measured before it is extrapolated.
	estimateDelay = 5 * time.Second
)

// announce returns a function that prints the estimate of a long simulation.
func announce(c *cli.Context) func(records, seconds float64) {
	return func(records, seconds float64) {
		if seconds >= longRun.Seconds() {
			notes(c)(fmt.Sprintf("simulating %s million records; estimated time: roughly %s",
				reports.Count(int64(records/1e6)), reports.Seconds(seconds)))
		}
	}
}

// A progress is a bar that shows how many of some steps are done, once they have
// taken a while. It is gone when it is closed.
type progress struct {
	out   io.Writer    // nil: no bar is shown
	note  func(string) // prints the estimated time instead; nil once it has
	what  string
	total int
	now   func() time.Time

	mutex   sync.Mutex
	started time.Time
	done    int
	bar     *progressbar.ProgressBar
}

// newProgress returns a bar on standard error. If that is not a terminal, a long run prints
// its remaining time once instead.
func newProgress(c *cli.Context, what string, total int) *progress {
	stderr, _ := c.App.ErrWriter.(escapingWriter)
	file, ok := stderr.raw.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		p := startProgress(nil, what, total, time.Now)
		p.note = notes(c)
		return p
	}
	return startProgress(file, what, total, time.Now)
}

func startProgress(out io.Writer, what string, total int, now func() time.Time) *progress {
	return &progress{out: out, what: what, total: total, now: now, started: now()}
}

// step tells that one more step is done. It may be called from several goroutines.
func (p *progress) step() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.done++
	if p.out == nil {
		elapsed := p.now().Sub(p.started)
		left := elapsed.Seconds() / float64(p.done) * float64(p.total-p.done)
		if p.note != nil && elapsed >= estimateDelay && left >= longRun.Seconds() {
			p.note(fmt.Sprintf("%s: estimated time left: %s", p.what, reports.Seconds(left)))
			p.note = nil
		}
		return
	}
	if p.bar == nil {
		if p.now().Sub(p.started) < progressDelay || p.done == p.total {
			return
		}
		p.bar = progressbar.NewOptions(p.total, progressbar.OptionSetWriter(p.out), progressbar.OptionSetDescription(p.what),
			progressbar.OptionShowCount(), progressbar.OptionSetWidth(30), progressbar.OptionThrottle(progressDelay/10),
			progressbar.OptionSetPredictTime(true), progressbar.OptionClearOnFinish())
	}
	p.bar.Set(p.done) // its error is that of the terminal
}

// close removes the bar.
func (p *progress) close() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.bar != nil {
		p.bar.Clear()
		p.bar = nil
	}
}
