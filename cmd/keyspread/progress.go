package main

import (
	"io"
	"os"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/urfave/cli/v2"
	"golang.org/x/term"
)

// progressDelay is how long something takes before its progress is shown.
const progressDelay = time.Second

// A progress is a bar that shows how many of some steps are done, once they have
// taken a while. It is gone when it is closed.
type progress struct {
	out   io.Writer
	what  string
	total int
	now   func() time.Time

	mutex   sync.Mutex
	started time.Time
	done    int
	bar     *progressbar.ProgressBar
}

// newProgress returns a bar on standard error; nil, which shows nothing, if that is
// no terminal.
func newProgress(c *cli.Context, what string, total int) *progress {
	stderr, _ := c.App.ErrWriter.(escapingWriter)
	file, ok := stderr.raw.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return nil
	}
	return startProgress(file, what, total, time.Now)
}

func startProgress(out io.Writer, what string, total int, now func() time.Time) *progress {
	return &progress{out: out, what: what, total: total, now: now, started: now()}
}

// step tells that one more step is done. It may be called from several goroutines.
func (p *progress) step() {
	if p == nil {
		return
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.done++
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
	if p == nil {
		return
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.bar != nil {
		p.bar.Clear()
		p.bar = nil
	}
}
