package tenancy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// The reasons for which a [Throttle] does not send a record.
var (
	ErrOverQuota      = errors.New("the tenant is over its quota, and its queue is full")
	ErrTooManyTenants = errors.New("too many unlisted tenants are sending at once")
	ErrClosed         = errors.New("the throttle is closed")
)

// DefaultMaxWait is the window in which a plan judges the peak of a tenant. With less, a tenant that sends one batch each
// minute would be refused although it is within its quota.
const DefaultMaxWait = time.Minute

const (
	// maxQueueBytes bounds the memory for one tenant. It is the default buffer.memory of a whole Java producer.
	maxQueueBytes = 32 << 20
	// recordOverhead is roughly what a queued record takes beyond its own bytes.
	recordOverhead = 256
	// minQueue is the queue of a slow tenant, in records. Random arrivals at 90% of the rate find it full a few times in
	// a million. A queue of 10 would refuse one record in a hundred.
	minQueue = 50
	// maxTenants bounds the memory if tenant names never repeat. The buckets of that many take tens of megabytes.
	maxTenants = 100_000
)

// A Throttle enforces quotas in a producer, with the token buckets of golang.org/x/time/rate. It is safe for concurrent use.
//
// Each tenant has a queue in memory, which holds what its quota admits within MaxWait, up to 32 MiB, and at least 50
// records. A tenant is forgotten when its queue is empty and its bucket is full. While 100,000 tenants are remembered,
// further ones are refused unless they are listed.
type Throttle struct {
	config  ThrottleConfig
	senders sync.WaitGroup
	aborted context.Context // ends when Close stops waiting
	abort   context.CancelFunc

	mu     sync.Mutex // guards the fields below, and the queues
	queues map[string]*queue
	closed bool
}

// ThrottleConfig has the quotas of one producer.
type ThrottleConfig struct {
	Default  Quota            // applies to each tenant that is not listed
	ByTenant map[string]Quota // the listed tenants
	Bytes    bool             // the quotas count bytes instead of records
	MaxWait  time.Duration    // the size of a queue, as time at its rate; 0 means [DefaultMaxWait]
}

// A queue has a goroutine of its own exactly while it has records. A record stays in the queue until it is sent.
type queue struct {
	tenant  string
	quota   Quota
	bucket  *rate.Limiter
	records []waiting
	units   int         // the sum over records
	bytes   int         // likewise
	expiry  *time.Timer // nil unless the queue is idle
}

type waiting struct {
	units int
	bytes int // of memory
	send  func(error)
}

// NewThrottle returns a Throttle whose buckets start full. It fails if any quota is zero or out of range.
func NewThrottle(c ThrottleConfig) (*Throttle, error) {
	if err := c.Default.Check(); err != nil {
		return nil, fmt.Errorf("default: %w", err)
	}
	for _, tenant := range slices.Sorted(maps.Keys(c.ByTenant)) {
		if err := c.ByTenant[tenant].Check(); err != nil {
			return nil, fmt.Errorf("tenant %q: %w", tenant, err)
		}
	}
	c.MaxWait = cmp.Or(c.MaxWait, DefaultMaxWait)
	c.ByTenant = maps.Clone(c.ByTenant)
	t := &Throttle{config: c, queues: map[string]*queue{}}
	t.aborted, t.abort = context.WithCancel(context.Background())
	return t, nil
}

// Submit queues a record of size bytes, and never waits for a quota. It refuses the record with [ErrOverQuota],
// [ErrTooManyTenants] or [ErrClosed]. Otherwise send is called exactly once: with nil when the quota allows the record, or
// with ErrClosed if [Throttle.Close] gives up first. A tenant's calls of send are made one at a time, in order.
//
// The tenant "" stands for records without a tenant. They are not limited, so Submit itself calls send.
func (t *Throttle) Submit(tenant string, size int, send func(error)) error {
	if tenant == "" {
		return t.sendNow(send)
	}
	record := waiting{units: 1, bytes: size + recordOverhead, send: send}
	if t.config.Bytes {
		record.units = max(1, size)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return ErrClosed
	}
	q, err := t.queueOf(tenant)
	if err != nil {
		return err
	}
	if q.isFull(t.config.MaxWait) {
		return ErrOverQuota
	}
	q.push(record)
	if len(q.records) == 1 {
		t.senders.Go(func() { t.drain(q, record) })
	}
	return nil
}

func (t *Throttle) sendNow(send func(error)) error {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return ErrClosed
	}
	t.senders.Add(1)
	t.mu.Unlock()
	defer t.senders.Done()
	send(nil)
	return nil
}

// Close refuses new records, and returns when every queued record has had its call of send. If ctx ends first, the
// remaining records get [ErrClosed], and Close returns the context's error.
func (t *Throttle) Close(ctx context.Context) error {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	stop := context.AfterFunc(ctx, t.abort)
	defer stop()
	t.senders.Wait()
	return ctx.Err()
}

func (t *Throttle) queueOf(tenant string) (*queue, error) {
	if q, known := t.queues[tenant]; known {
		return q, nil
	}
	quota, listed := t.config.ByTenant[tenant]
	if !listed {
		if len(t.queues) >= maxTenants {
			return nil, ErrTooManyTenants
		}
		quota = t.config.Default
	}
	q := &queue{tenant: tenant, quota: quota, bucket: quota.newBucket()}
	t.queues[tenant] = q
	return q, nil
}

func (q *queue) isFull(maxWait time.Duration) bool {
	room := float64(q.quota.Burst) + q.quota.Rate*maxWait.Seconds()
	return len(q.records) >= minQueue && (float64(q.units) >= room || q.bytes >= maxQueueBytes)
}

func (q *queue) push(record waiting) {
	if q.expiry != nil {
		q.expiry.Stop()
		q.expiry = nil
	}
	q.records = append(q.records, record)
	q.units += record.units
	q.bytes += record.bytes
}

// drain takes a record's tokens only when its turn comes, so that a stall is not followed by more than a burst.
func (t *Throttle) drain(q *queue, record waiting) {
	for more := true; more; record, more = t.advance(q) {
		wait := reserve(q.bucket, time.Now(), record.units)
		record.send(t.sleep(wait))
	}
}

func (t *Throttle) sleep(wait time.Duration) error {
	if wait > 0 {
		select {
		case <-time.After(wait):
		case <-t.aborted.Done():
		}
	}
	if t.aborted.Err() != nil {
		return ErrClosed
	}
	return nil
}

// advance removes the record that was just sent, and returns the next one.
func (t *Throttle) advance(q *queue) (next waiting, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q.units -= q.records[0].units
	q.bytes -= q.records[0].bytes
	q.records[0] = waiting{}
	q.records = q.records[1:]
	if len(q.records) > 0 {
		return q.records[0], true
	}
	t.forgetLater(q)
	return waiting{}, false
}

// forgetLater removes an idle queue once its bucket is full, because a new queue is then no different.
func (t *Throttle) forgetLater(q *queue) {
	var expiry *time.Timer
	expiry = time.AfterFunc(waitFor(q.bucket, time.Now(), q.bucket.Burst()), func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if q.expiry == expiry { // A record can arrive after the timer has fired.
			delete(t.queues, q.tenant)
		}
	})
	q.expiry = expiry
}
