package bolt

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.etcd.io/bbolt"
)

// groupMax is the largest number of callers that share a transaction: it bounds the
// time that the first of them waits for the others' work, about 5 µs each.
const groupMax = 1024

// hangMax is how long callers and Close wait, once the file is found damaged, for a
// transaction that may never end.
const hangMax = time.Second

// errHangs: the file is damaged and the transaction may never end.
var errHangs = errors.New("the transaction does not end")

// A request is a caller's part of a transaction.
type request struct {
	do   func(records *bbolt.Bucket) error
	err  error
	done chan struct{}
}

// A group gathers callers while the disk is busy and lets them share the next
// transaction. One goroutine writes.
type group struct {
	mu      sync.Mutex
	waiting []*request
	closed  bool

	more    chan struct{} // there is somebody waiting, or it is closed
	stopped chan struct{}
	broken  <-chan struct{} // closed once the file is found damaged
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

// await returns when a group should be committed: when somebody waits and, if the
// last group had several members, when as many are back or an eighth of the time of
// a commit has passed. Callers that were just answered come again within
// microseconds; without the wait the first of them would get a sync to itself and
// all others the one after it.
func (g *group) await(last int, took time.Duration) {
	<-g.more
	if last <= 1 {
		return
	}
	var late <-chan time.Time
	for {
		g.mu.Lock()
		enough := len(g.waiting) >= min(last, groupMax) || g.closed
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

// take removes the members of the next group, and tells whether more may come.
func (g *group) take() (members []*request, open bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := min(len(g.waiting), groupMax)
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

// submit waits until do was committed. A context that ends while the caller still
// waits for its group takes it out of the queue. What do writes must not be read if the
// error is errHangs.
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
	case <-g.broken: // and those that wait get the error of the damage
	case <-ctx.Done():
		if g.withdraw(r) {
			return ctx.Err()
		}
	}
	if g.ends(r.done) {
		return r.err
	}
	g.withdraw(r)
	return errHangs
}

// withdraw takes a caller out of the queue; false if it is not in there any more.
func (g *group) withdraw(r *request) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	at := slices.Index(g.waiting, r)
	if at >= 0 {
		g.waiting = slices.Delete(g.waiting, at, at+1)
	}
	return at >= 0
}

// ends waits for the end of a transaction, and false if it does not come since the file
// is damaged.
func (g *group) ends(end <-chan struct{}) bool {
	select {
	case <-end:
		return true
	case <-g.broken:
	}
	select {
	case <-end:
		return true
	case <-time.After(hangMax):
		return false
	}
}

// stop lets the writer finish what is waiting; first is false if it was stopped before,
// and ended is false if it does not end.
func (g *group) stop() (first, ended bool) {
	g.mu.Lock()
	first = !g.closed
	g.closed = true
	g.signal()
	g.mu.Unlock()
	return first, g.ends(g.stopped)
}
