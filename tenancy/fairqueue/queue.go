// Package fairqueue schedules records fairly within a consumer, so that a tenant's burst does not block
// other tenants, as long as the consumer can hold that burst in memory:
//
//	q := fairqueue.New[Record](fairqueue.Options{Quantum: 1})
//	q.Push(record.Tenant, 1, record)
//	record, ok := q.Pop()
//
// A partition is read in order, so a consumer reaches a quiet tenant's record only by holding the
// backlog before it. The queue sets no limit of its own: pause fetching while [Queue.Len] is at the
// size that you can afford. All tenants then wait. For example, a consumer that receives 100 records
// per second more than it processes fills a buffer of 10,000 records in 100 seconds.
//
// A lasting overload therefore needs more capacity, or a rate limit at the producers; see package tenancy.
package fairqueue

// Options configures a [Queue].
type Options struct {
	// Quantum is the cost budget of a tenant per turn. It must be positive. A record
	// that costs more may wait several turns.
	Quantum int64
}

// A Queue implements deficit round robin (Shreedhar and Varghese, 1995). Tenants take turns, and
// unused budget carries over to the next turn. Backlogged tenants receive equal
// service, to within one quantum plus the largest cost.
//
// Each tenant's records stay in order. Push and Pop take constant time if no cost exceeds the
// quantum. A Queue is not safe for concurrent use.
type Queue[T any] struct {
	options Options
	tenants map[int32]*tenantQueue[T]
	turn    *tenantQueue[T] // tenant currently being served
	len     int
}

// A tenantQueue holds one tenant's pending records. Non-empty queues form a circular list.
type tenantQueue[T any] struct {
	deficit    int64 // remaining budget
	credited   bool  // whether this turn's quantum has been added
	items      []item[T]
	taken      int
	prev, next *tenantQueue[T]
}

type item[T any] struct {
	cost  int64
	value T
}

// New returns an empty queue.
func New[T any](o Options) *Queue[T] {
	return &Queue[T]{options: o, tenants: map[int32]*tenantQueue[T]{}}
}

// Len returns the number of queued records.
func (q *Queue[T]) Len() int { return q.len }

// Push adds a record. The cost must be positive; typical values are 1, the record size or the
// processing time.
func (q *Queue[T]) Push(tenant int32, cost int64, value T) {
	l := q.tenants[tenant]
	if l == nil {
		l = new(tenantQueue[T])
		q.tenants[tenant] = l
	}
	if len(l.items) == 0 {
		q.join(l)
	}
	l.items = append(l.items, item[T]{cost, value})
	q.len++
}

// join adds a tenant to the end of the circular list.
func (q *Queue[T]) join(l *tenantQueue[T]) {
	if q.turn == nil {
		l.prev, l.next = l, l
		q.turn = l
		return
	}
	l.prev, l.next = q.turn.prev, q.turn
	l.prev.next, l.next.prev = l, l
}

// Pop removes and returns the next record. It reports false if the queue is empty.
func (q *Queue[T]) Pop() (value T, ok bool) {
	if q.len == 0 {
		return value, false
	}
	for {
		l := q.turn
		if !l.credited {
			l.credited = true
			l.deficit += q.options.Quantum
		}
		if next := &l.items[l.taken]; next.cost <= l.deficit {
			l.deficit -= next.cost
			value = next.value
			*next = item[T]{} // allow garbage collection
			q.len--
			l.taken++
			if l.taken == len(l.items) {
				q.leave(l)
			} else if l.taken > 64 && l.taken > len(l.items)/2 {
				l.items = l.items[:copy(l.items, l.items[l.taken:])]
				l.taken = 0
			}
			return value, true
		}
		l.credited = false
		q.turn = l.next
	}
}

// leave removes an idle tenant from the circular list. It discards the unused budget to prevent a
// later burst.
func (q *Queue[T]) leave(l *tenantQueue[T]) {
	q.turn = l.next
	if l.next == l {
		q.turn = nil
	}
	l.prev.next, l.next.prev = l.next, l.prev
	l.items = l.items[:0]
	l.taken = 0
	l.deficit = 0
	l.credited = false
}
