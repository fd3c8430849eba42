package bolt

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.etcd.io/bbolt"
)

// maxGroupSize limits the requests per transaction to keep latency low. A request takes about 5
// µs.
const maxGroupSize = 1024

// hangTimeout is how long to wait for a transaction after corruption has been detected.
const hangTimeout = time.Second

var errHangs = errors.New("the transaction hung")

// A request is one caller's work within a shared transaction.
type request struct {
	do   func(records *bbolt.Bucket) error
	err  error
	done chan struct{}
}

// A group implements group commit: requests that arrive during a commit share the next
// transaction. Unlike bbolt's DB.Batch, it never reruns a request and does not delay a single
// caller.
type group struct {
	mu      sync.Mutex
	waiting []*request
	closed  bool

	more    chan struct{} // signals a new request or Close
	stopped chan struct{}
	broken  <-chan struct{} // closed after a fatal error
}

func (g *group) start(commit func([]*request), broken <-chan struct{}) {
	g.more, g.stopped, g.broken = make(chan struct{}, 1), make(chan struct{}), broken
	go g.run(commit)
}

func (g *group) run(commit func([]*request)) {
	defer close(g.stopped)
	last, took := 0, time.Duration(0)
	for {
		g.await(last, took)
		members, open := g.take()
		if len(members) > 0 {
			began := time.Now()
			commit(members)
			last, took = len(members), time.Since(began)
			for _, r := range members {
				close(r.done)
			}
		}
		if !open {
			return
		}
	}
}

// await blocks until the next commit should start. last is the request count of the previous
// commit, and took is its duration. If last > 1, await waits up to took/8 for that many requests
// to queue again, so that the first of them does not get a disk sync to itself.
func (g *group) await(last int, took time.Duration) {
	<-g.more
	if last <= 1 {
		return
	}
	var late <-chan time.Time
	for {
		g.mu.Lock()
		enough := len(g.waiting) >= min(last, maxGroupSize) || g.closed
		g.mu.Unlock()
		if enough {
			return
		}
		if late == nil {
			timer := time.NewTimer(took / 8)
			defer timer.Stop()
			late = timer.C
		}
		select {
		case <-late:
			return
		case <-g.more:
		}
	}
}

// take dequeues the next batch and reports whether more requests may follow.
func (g *group) take() (members []*request, open bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := min(len(g.waiting), maxGroupSize)
	members = slices.Clone(g.waiting[:n])
	g.waiting = slices.Delete(g.waiting, 0, n)
	if len(g.waiting) > 0 || g.closed {
		g.signal()
	}
	return members, !g.closed || len(g.waiting) > 0
}

func (g *group) signal() {
	select {
	case g.more <- struct{}{}:
	default:
	}
}

// submit queues do and waits for its commit. Cancellation takes effect only while the request is
// queued. After errHangs, do may still be running, so its output must not be read.
func (g *group) submit(ctx context.Context, do func(records *bbolt.Bucket) error) error {
	r := &request{do: do, done: make(chan struct{})}
	g.mu.Lock()
	if g.closed {
		g.mu.Unlock()
		return ErrClosed
	}
	g.waiting = append(g.waiting, r)
	g.signal()
	g.mu.Unlock()

	select {
	case <-r.done:
		return r.err
	case <-g.broken: // queued requests will fail with the fatal error
	case <-ctx.Done():
		if g.withdraw(r) {
			return ctx.Err()
		}
	}
	if g.wait(r.done) {
		return r.err
	}
	g.withdraw(r)
	return errHangs
}

// withdraw removes r from the queue and reports whether it was still queued.
func (g *group) withdraw(r *request) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	at := slices.Index(g.waiting, r)
	if at >= 0 {
		g.waiting = slices.Delete(g.waiting, at, at+1)
	}
	return at >= 0
}

// wait blocks until end is closed. After a fatal store error it waits at most hangTimeout, then
// returns false.
func (g *group) wait(end <-chan struct{}) bool {
	select {
	case <-end:
		return true
	case <-g.broken:
	}
	select {
	case <-end:
		return true
	case <-time.After(hangTimeout):
		return false
	}
}

// stop drains the queue and stops the writer. It reports whether this was the first call and
// whether the writer exited.
func (g *group) stop() (first, ended bool) {
	g.mu.Lock()
	first = !g.closed
	g.closed = true
	g.signal()
	g.mu.Unlock()
	return first, g.wait(g.stopped)
}
