package dedupsim

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// take hands a delivery to a consumer now.
func (c *claimRun) take(e event) error {
	if c.p.Capacity > 0 {
		c.busyUntil = c.now + Span(math.Round(1e9/c.p.Capacity))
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
		if c.maybe.MayContain(key) {
			why := lossFilter
			if c.maybe.has(key) {
				why = c.lossOf(d, key, lossInProgress)
			}
			c.skip(d, why)
			return nil
		}
		c.maybe.Add(key)
		c.own(key, d.effect)
		if d.crash == diesAfterClaim {
			return nil
		}
		return c.begin(d, work{key: string(key), marked: true})
	case c.tiers == nil:
		c.delivered(&e)
		return c.begin(d, work{key: string(key)})
	}
	claim, err := c.tiers.store.Claim(c.ctx, key, c.tick())
	switch {
	case err != nil && c.ctx.Err() != nil:
		return err
	case err != nil && !c.outage.down(c.now):
		return fmt.Errorf("claim at %s: %w", c.now, err)
	case err != nil && c.p.WhenDown == dedup.FailOpen:
		c.delivered(&e)
		return c.begin(d, work{key: string(key), unsure: true})
	case err != nil:
		// Not acknowledged: the consumer waits with everything behind it.
		c.busyUntil = c.p.Outage.Until
		c.queue = append([]event{e}, c.queue...)
		c.serveAt(c.busyUntil)
		return nil
	}
	c.delivered(&e)
	switch claim.Outcome {
	case dedup.Done:
		c.skip(d, c.lossOf(d, key, lossFalseMerge))
	case dedup.InProgress:
		if c.p.InProgress == InProgressSkip {
			c.skip(d, c.lossOf(d, key, lossInProgress))
			return nil
		}
		c.wait(e)
	default:
		c.own(key, d.effect)
		if d.crash == diesAfterClaim {
			return nil
		}
		return c.begin(d, work{key: string(key), token: claim.Token, unsure: c.outage.blind(c.now)})
	}
	return nil
}

// delivered counts a delivery that a consumer deals with.
func (c *claimRun) delivered(e *event) {
	c.r.Deliveries++
	c.outage.served(c.now, e.at)
}

// own notes which effect has claimed a key.
func (c *claimRun) own(key dedup.Key, effect int64) {
	if c.owners != nil {
		c.owners[string(key)] = effect
	}
}

// lossOf says why an effect that has not happened is skipped: another one has its
// key, or what else.
func (c *claimRun) lossOf(d *delivery, key dedup.Key, otherwise loss) loss {
	if owner, known := c.owners[string(key)]; known && owner != d.effect {
		return lossFalseMerge
	}
	return otherwise
}

// skip acknowledges a delivery without an effect.
func (c *claimRun) skip(d *delivery, why loss) {
	f := &c.fates[d.effect]
	if f.applications == 0 && f.skipped == lossNone {
		f.skipped = why
	}
	c.acknowledge(d)
}

func (c *claimRun) acknowledge(d *delivery) {
	f := &c.fates[d.effect]
	f.acknowledged = true
	c.endWait(f)
}

// wait sends the delivery back, to come again.
func (c *claimRun) wait(e event) {
	f := &c.fates[e.effect]
	if !f.waits {
		f.waits, f.waitsSince = true, c.now
	}
	if !f.waited {
		f.waited = true
		c.r.Waited++
	}
	e.at, e.waited = c.now+c.p.RetryAfter, true
	c.agenda.add(e)
}

// endWait closes the wait of an effect that happened or was acknowledged.
func (c *claimRun) endWait(f *fate) {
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
