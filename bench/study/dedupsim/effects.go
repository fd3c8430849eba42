package dedupsim

import (
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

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
	why := c.duplicateReason(f, w)
	c.reasons[why]++
	c.outage.duplicate(why)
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
