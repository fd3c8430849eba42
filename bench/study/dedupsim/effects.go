package dedupsim

import (
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

func (c *claimRun) begin(d *delivery, w work) error {
	c.works++
	w.number, w.begun = c.works, c.now
	c.fates[d.effect].begun = w.number
	takes := c.p.EffectTime
	if c.p.SlowShare > 0 {
		random := randomAt(c.p.Seed, streamSlow, w.number)
		if random.float() < c.p.SlowShare {
			takes = c.p.SlowTime
		}
	}
	e := event{at: c.now + takes, kind: ends, delivery: *d, work: w}
	if takes == 0 {
		return c.end(e)
	}
	c.agenda.add(e)
	return nil
}

// end applies an effect and completes its claim, unless the consumer crashes in between.
func (c *claimRun) end(e event) error {
	e.work.applied = c.now
	c.apply(&e.delivery, &e.work)
	if e.crash == diesAfterEffect {
		e.work.died = true
		c.fates[e.effect].latest = e.work
		return nil
	}
	return c.mark(e)
}

// apply counts an application of the effect and classifies it if it is a duplicate.
func (c *claimRun) apply(d *delivery, w *work) {
	f := &c.fates[d.effect]
	f.applications++
	c.r.Applications++
	c.endWait(f)
	if f.applications == 1 {
		return
	}
	c.r.MissedDuplicates++
	c.causes[d.cause].Missed++
	why := c.duplicateOf(f, w)
	c.reasons[why]++
	c.outage.duplicate(why)
}

// complete stores the completion and acknowledges the delivery.
func (c *claimRun) mark(e event) error {
	w := &e.work
	f := &c.fates[e.effect]
	if w.token != 0 {
		err := c.tiers.store.Complete(c.ctx, dedup.Key(w.key), w.token, nil, c.tick())
		switch {
		case errors.Is(err, dedup.ErrLost):
			w.lost = true
		case err != nil && (c.ctx.Err() != nil || !c.outage.down(c.now)):
			return fmt.Errorf("complete at %s: %w", c.now, err)
		case err != nil && c.p.WhenDown != dedup.FailOpen:
			f.latest = *w
			e.at, e.kind = c.p.Outage.Until, marks // retry when the store recovers
			c.agenda.add(e)
			return nil
		default:
			w.marked = err == nil
		}
	}
	w.generation = c.generation
	f.latest = *w
	if e.crash != diesAfterMark {
		c.acknowledge(&e.delivery)
	}
	return nil
}
