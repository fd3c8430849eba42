package dedupsim

import (
	"fmt"
	"math"

	"errors"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// consume processes a delivery at the current time.
func (c *simulation) consume(e event) error {
	if c.p.Capacity > 0 {
		c.busyUntil = c.now + Duration(math.Round(1e9/c.p.Capacity))
	}
	d := &e.delivery
	if d.crash == diesBeforeClaim {
		c.delivered(&e)
		return nil
	}
	key, err := c.keys.key(c.msgs, d)
	if err != nil {
		return err
	}
	switch {
	case c.p.Filter == FilterCertain:
		c.delivered(&e)
		if c.filter.MayContain(key) {
			cause := lossFilter
			if c.filter.has(key) {
				cause = c.lossReason(d, key, lossInProgress)
			}
			c.skip(d, cause)
			return nil
		}
		c.filter.Add(key)
		c.setOwner(key, d.effect)
		if d.crash == diesAfterClaim {
			return nil
		}
		return c.begin(d, attempt{key: string(key), completed: true})
	case c.tiers == nil:
		c.delivered(&e)
		return c.begin(d, attempt{key: string(key)})
	}
	claim, err := c.tiers.store.Claim(c.ctx, key, c.tick())
	switch {
	case err != nil && c.ctx.Err() != nil:
		return err
	case err != nil && !c.outage.down(c.now):
		return fmt.Errorf("claim at %s: %w", c.now, err)
	case err != nil && c.p.FailurePolicy == dedup.FailOpen:
		c.delivered(&e)
		return c.begin(d, attempt{key: string(key), unchecked: true})
	case err != nil:
		// Fail closed: block this and all later deliveries until the outage ends.
		c.busyUntil = c.p.Outage.Until
		c.queue = append([]event{e}, c.queue...)
		c.serveAt(c.busyUntil)
		return nil
	}
	c.delivered(&e)
	switch claim.Outcome {
	case dedup.Done:
		c.skip(d, c.lossReason(d, key, lossFalseMerge))
	case dedup.InProgress:
		if c.p.InProgress == InProgressSkip {
			c.skip(d, c.lossReason(d, key, lossInProgress))
			return nil
		}
		c.wait(e)
	default:
		c.setOwner(key, d.effect)
		if d.crash == diesAfterClaim {
			return nil
		}
		return c.begin(d, attempt{key: string(key), token: claim.Token, unchecked: c.outage.authorityDown(c.now)})
	}
	return nil
}

func (c *simulation) delivered(e *event) {
	c.r.Deliveries++
	c.outage.served(c.now, e.at)
}

// setOwner records which effect claimed a key, to detect different effects that share a key.
func (c *simulation) setOwner(key dedup.Key, effect int64) {
	if c.owners != nil {
		c.owners[string(key)] = effect
	}
}

// lossReason returns lossFalseMerge if another effect owns the key, or else the given reason.
func (c *simulation) lossReason(d *delivery, key dedup.Key, fallback reason) reason {
	if owner, known := c.owners[string(key)]; known && owner != d.effect {
		return lossFalseMerge
	}
	return fallback
}

// skip acknowledges a delivery without applying its effect.
func (c *simulation) skip(d *delivery, cause reason) {
	f := &c.effects[d.effect]
	if f.applications == 0 && f.skipped == lossNone {
		f.skipped = cause
	}
	c.acknowledge(d)
}

func (c *simulation) acknowledge(d *delivery) {
	f := &c.effects[d.effect]
	f.acknowledged = true
	c.endWait(f)
}

// wait schedules a retry of a delivery whose key is claimed.
func (c *simulation) wait(e event) {
	f := &c.effects[e.effect]
	if !f.waits {
		f.waits, f.waitsSince = true, c.now
	}
	if !f.waited {
		f.waited = true
		c.r.Waited++
	}
	e.at, e.waited = c.now+c.p.RetryAfter, true
	c.schedule(e)
}

// endWait records how long an effect waited for a claim.
func (c *simulation) endWait(f *effectState) {
	if !f.waits {
		return
	}
	f.waits = false
	waited := c.now - f.waitsSince
	c.r.WaitMax = max(c.r.WaitMax, waited)
	if waited >= c.p.StuckFor {
		c.r.StuckFor++
	}
}

func (c *simulation) begin(d *delivery, w attempt) error {
	c.attempts++
	w.number, w.begun = c.attempts, c.now
	c.effects[d.effect].begun = w.number
	takes := c.p.ProcessingTime
	if c.p.SlowShare > 0 {
		random := randomAt(c.p.Seed, streamSlow, w.number)
		if random.Float64() < c.p.SlowShare {
			takes = c.p.SlowTime
		}
	}
	e := event{at: c.now + takes, kind: eventEffectDone, delivery: *d, attempt: w}
	if takes == 0 {
		return c.end(e)
	}
	c.schedule(e)
	return nil
}

// end applies an effect and completes its claim, unless the consumer crashes in between.
func (c *simulation) end(e event) error {
	e.attempt.applied = c.now
	c.apply(&e.delivery, &e.attempt)
	if e.crash == diesAfterEffect {
		e.attempt.crashed = true
		c.effects[e.effect].latest = e.attempt
		return nil
	}
	return c.complete(e)
}

// apply counts an application of the effect and classifies it if it is a duplicate.
func (c *simulation) apply(d *delivery, w *attempt) {
	f := &c.effects[d.effect]
	f.applications++
	c.r.Applications++
	c.endWait(f)
	if f.applications == 1 {
		return
	}
	c.r.MissedDuplicates++
	c.causes[d.cause].Missed++
	cause := c.duplicateReason(f, w)
	c.reasons[cause]++
	c.outage.duplicate(cause)
}

// complete stores the completion and acknowledges the delivery.
func (c *simulation) complete(e event) error {
	w := &e.attempt
	f := &c.effects[e.effect]
	if w.token != 0 {
		err := c.tiers.store.Complete(c.ctx, dedup.Key(w.key), w.token, nil, c.tick())
		switch {
		case errors.Is(err, dedup.ErrLost):
			w.lost = true
		case err != nil && (c.ctx.Err() != nil || !c.outage.down(c.now)):
			return fmt.Errorf("complete at %s: %w", c.now, err)
		case err != nil && c.p.FailurePolicy != dedup.FailOpen:
			f.latest = *w
			e.at, e.kind = c.p.Outage.Until, eventComplete // retry when the store recovers
			c.schedule(e)
			return nil
		default:
			w.completed = err == nil
		}
	}
	w.generation = c.generation
	f.latest = *w
	if e.crash != diesAfterComplete {
		c.acknowledge(&e.delivery)
	}
	return nil
}
