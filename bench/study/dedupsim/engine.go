package dedupsim

import (
	"context"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/internal/minheap"
)

type simulation struct {
	ctx    context.Context
	p      *SimulateParameters
	r      *Run
	msgs   messages
	keys   keyBuilder
	tiers  *stack // nil if the run has no store
	filter *filterProbe

	events     minheap.Heap[event]
	seq        int64
	now        Duration
	scheduled  int64    // pending deliveries, excluding retries that wait for a claim
	lastDue    Duration // arrival time of the latest delivery, excluding those retries
	deliveries int64    // deliveries so far
	arrived    int64    // messages so far

	effects    []effectState
	owners     map[string]int64 // the last effect to claim each key
	attempts   int64
	flushes    []Duration // pending flush times
	rebuildAt  Duration   // when the filter rebuild finishes; negative if none is pending
	generation int        // flushes so far

	// queue holds deliveries delayed by consumer capacity or an outage.
	queue     []event
	busyUntil Duration
	serving   bool
	outage    *outageTracker

	progress func()
	steps    int // progress calls so far

	reasons map[reason]int64
	causes  [len(causeNames)]Cause
	sampler sampler
}

// An effectState tracks one effect across all its deliveries.
type effectState struct {
	applications int32
	acknowledged bool
	skipped      reason // why the message was acknowledged without applying the effect
	waited       bool
	waits        bool
	waitsSince   Duration
	latest       attempt // the last attempt that applied the effect
	begun        int64   // number of the last attempt that started
}

// An attempt is one execution of an effect by a consumer.
type attempt struct {
	number     int64
	token      dedup.Token // 0 without a claim
	completed  bool        // the completion was stored
	crashed    bool        // the consumer crashed between effect and completion
	lost       bool        // another consumer took over the claim
	unchecked  bool        // started while the durable tier, or the only tier, was down
	begun      Duration
	applied    Duration
	generation int // number of flushes before the completion
	key        string
}

func newSimulation(ctx context.Context, p *SimulateParameters) (*simulation, error) {
	c := &simulation{
		ctx: ctx, p: p, msgs: messages{p}, reasons: map[reason]int64{},
		r:       &Run{Parameters: *p, Reasons: []Reason{}, Tiers: []TierStats{}, Causes: []Cause{}},
		flushes: p.FlushHot, rebuildAt: -1,
		events: minheap.Heap[event]{Less: (*event).before},
	}
	var err error
	if c.keys, err = newKeyBuilder(p); err != nil {
		return nil, err
	}
	if !c.keys.unique() || len(p.Trace) > 0 {
		c.owners = map[string]int64{}
	}
	if p.Filter != FilterNone {
		if c.filter, err = newFilterProbe(ctx, p); err != nil {
			return nil, err
		}
	}
	hot := p.Hot && p.TTL > 0
	if (hot || p.Durable) && p.Filter != FilterCertain {
		o := stackOptions{
			hot: hot, durable: p.Durable, claims: p.Claims, promotion: p.Promotion,
			hotLifetimes: dedup.Lifetimes{Lease: p.ticks(p.Lease), TTL: p.ticks(p.TTL), Sliding: p.Sliding},
			durableLifetimes: dedup.Lifetimes{Lease: p.ticks(p.Lease), TTL: p.ticks(p.DurableTTL), Sliding: p.Sliding &&
				p.DurableTTL > 0 && !hot},
			failurePolicy: p.FailurePolicy,
		}
		if c.filter != nil {
			o.filter = c.filter
		}
		if c.tiers, err = newStack(o); err != nil {
			return nil, err
		}
	}
	c.r.Effects = p.Messages
	if len(p.Trace) > 0 {
		c.r.Effects = c.addTrace()
	}
	c.effects = make([]effectState, c.r.Effects)
	for i := range c.causes {
		c.causes[i] = Cause{Cause: causeNames[i], Text: causeTexts[i]}
	}
	c.outage = newOutageTracker(p)
	c.sampler = newSampler(p, c.tiers)
	return c, nil
}

func (c *simulation) run() error {
	for round := 0; ; round++ {
		if round%4096 == 0 {
			if err := c.ctx.Err(); err != nil {
				return err
			}
		}
		// First deliveries are generated on demand to keep the event queue small.
		if len(c.p.Trace) == 0 && c.arrived < c.p.Messages {
			if at := c.msgs.arrival(c.arrived); c.events.Len() == 0 || at <= c.events.Items[0].at {
				d := delivery{effect: c.arrived, row: -1, due: at, stamp: at}
				c.arrived++
				c.reportProgress(c.arrived * progressSteps / c.p.Messages)
				if err := c.handle(event{at: at, kind: eventArrive, delivery: d}); err != nil {
					return err
				}
				continue
			}
		}
		if c.events.Len() == 0 {
			break
		}
		e := c.events.Pop()
		if e.kind == eventArrive && e.waited && c.scheduled == 0 && c.arrivedAll() && e.at > c.lastDue+c.p.Drain {
			continue // stop retrying after p.Drain; an unapplied effect then counts as stuck
		}
		if err := c.handle(e); err != nil {
			return err
		}
	}
	c.finish()
	c.reportProgress(progressSteps)
	return nil
}

func (c *simulation) reportProgress(to int64) {
	for ; c.progress != nil && int64(c.steps) < to; c.steps++ {
		c.progress()
	}
}

func (c *simulation) arrivedAll() bool { return len(c.p.Trace) > 0 || c.arrived == c.p.Messages }

// addTrace schedules the trace, renumbers its effects from 0 and returns their count.
func (c *simulation) addTrace() int64 {
	type place struct{ index, again int }
	seen := map[int64]place{}
	for row, d := range c.p.Trace {
		at, known := seen[d.Effect]
		if !known {
			at.index = len(seen)
		}
		e := event{at: d.At, kind: eventArrive, delivery: delivery{
			effect: int64(at.index), row: row, redelivery: at.again, due: d.At, stamp: d.At, crash: crashNamed(d.Crash),
		}}
		if at.again > 0 {
			e.cause = causeTrace
		}
		at.again++
		seen[d.Effect] = at
		c.scheduled++
		c.schedule(e)
	}
	return int64(len(seen))
}

func (c *simulation) handle(e event) error {
	if err := c.advance(e.at); err != nil {
		return err
	}
	switch e.kind {
	case eventArrive:
		return c.arrive(e)
	case eventServe:
		return c.serve()
	case eventComplete:
		return c.complete(e)
	}
	return c.end(e)
}

// advance moves the clock forward and applies any flushes, rebuilds and outages that are due.
func (c *simulation) advance(to Duration) error {
	for {
		flush := len(c.flushes) > 0 && c.flushes[0] <= to
		rebuild := c.rebuildAt >= 0 && c.rebuildAt <= to
		if !flush && !rebuild {
			break
		}
		var err error
		if rebuild && (!flush || c.rebuildAt <= c.flushes[0]) {
			err = c.rebuildFilter()
		} else {
			err = c.flushNext()
		}
		if err != nil {
			return err
		}
	}
	c.sampler.sampleIfDue(to)
	c.now = to
	c.outage.observe(to, len(c.queue))
	if c.tiers != nil {
		c.outage.apply(c.tiers, to)
	}
	return nil
}

// tick returns the current time on the stores' clock.
func (c *simulation) tick() dedup.Time { return dedup.Time(c.now / c.p.Tick) }

// flushNext empties the hot tier and the filter.
func (c *simulation) flushNext() error {
	at := c.flushes[0]
	c.flushes = c.flushes[1:]
	if c.tiers != nil && c.tiers.hot != nil {
		c.tiers.table.Flush()
	}
	c.generation++
	if c.filter == nil {
		return nil
	}
	if c.p.Filter == FilterPrefilter {
		c.rebuildAt = at + c.p.FilterRebuild
	}
	return c.filter.wipe(c.ctx)
}

// rebuildFilter finishes the pending rebuild, or postpones it while the durable tier is down.
func (c *simulation) rebuildFilter() error {
	at := c.rebuildAt
	if o := c.p.Outage; c.outage.down(at) && o.Tier != TierHot {
		c.rebuildAt = o.Until
		return nil
	}
	c.rebuildAt = -1
	c.r.FilterRebuilds++
	return c.filter.rebuild(c.ctx, c.tiers.durable.Cache, dedup.Time(at/c.p.Tick))
}

// An event is a scheduled step of the simulation.
type event struct {
	at   Duration
	seq  int64 // insertion order, which breaks ties in time
	kind eventKind
	delivery
	attempt attempt
}

type eventKind uint8

const (
	eventArrive     eventKind = iota // a delivery reaches the consumers
	eventServe                       // the consumers take the next queued delivery
	eventEffectDone                  // an effect finishes
	eventComplete                    // a completion is retried after an outage
)

func (e *event) before(other *event) bool {
	return e.at < other.at || e.at == other.at && e.seq < other.seq
}

func (c *simulation) schedule(e event) {
	c.seq++
	e.seq = c.seq
	c.events.Push(e)
}

// arrive schedules the next redelivery, then consumes or queues this delivery.
func (c *simulation) arrive(e event) error {
	d := &e.delivery
	if !d.waited {
		d.number = c.deliveries
		c.deliveries++
		c.lastDue = max(c.lastDue, e.at)
		if d.row >= 0 || d.redelivery > 0 {
			c.scheduled--
		}
		if d.redelivery > 0 {
			c.r.Redeliveries++
			c.causes[d.cause].Redeliveries++
		}
		if d.row < 0 {
			c.scheduleNext(d)
		}
		c.outage.due(e.at)
	}
	if len(c.queue) > 0 || c.now < c.busyUntil {
		c.queue = append(c.queue, e)
		c.serveAt(c.busyUntil)
		return nil
	}
	return c.consume(e)
}

func (c *simulation) scheduleNext(d *delivery) {
	n := c.msgs.next(d.effect, d.redelivery)
	if !n.exists {
		return
	}
	d.crash = n.crash
	next := *d
	next.redelivery++
	next.due, next.cause, next.crash = d.due+n.after, n.cause, noCrash
	if n.cause == causeRetry {
		next.stamp = next.due
	}
	c.scheduled++
	c.schedule(event{at: next.due, kind: eventArrive, delivery: next})
}

func (c *simulation) serveAt(at Duration) {
	if !c.serving {
		c.serving = true
		c.schedule(event{at: max(at, c.now), kind: eventServe})
	}
}

func (c *simulation) serve() error {
	c.serving = false
	if len(c.queue) == 0 {
		return nil
	}
	e := c.queue[0]
	c.queue = c.queue[1:]
	if err := c.consume(e); err != nil {
		return err
	}
	if len(c.queue) > 0 {
		c.serveAt(c.busyUntil)
	} else {
		c.outage.drained(c.now, c.arrivedAll())
	}
	return nil
}
