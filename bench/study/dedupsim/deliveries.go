package dedupsim

// arrive schedules the next redelivery, then consumes or queues this delivery.
func (c *claimRun) arrive(e event) error {
	d := &e.delivery
	if !d.waited {
		d.number = c.numbers
		c.numbers++
		c.lastDue = max(c.lastDue, e.at)
		if d.row >= 0 || d.again > 0 {
			c.scheduled--
		}
		if d.again > 0 {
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
	return c.take(e)
}

// scheduleNext schedules the message's next redelivery, if it has one.
func (c *claimRun) scheduleNext(d *delivery) {
	n := c.msgs.next(d.effect, d.again)
	if !n.comes {
		return
	}
	d.crash = n.crash
	next := *d
	next.again++
	next.due, next.cause, next.crash = d.due+n.after, n.cause, noCrash
	if n.cause == causeRetry {
		next.stamp = next.due
	}
	c.scheduled++
	c.agenda.add(event{at: next.due, kind: arrives, delivery: next})
}

func (c *claimRun) serveAt(at Span) {
	if !c.serving {
		c.serving = true
		c.agenda.add(event{at: max(at, c.now), kind: serves})
	}
}

func (c *claimRun) serve() error {
	c.serving = false
	if len(c.queue) == 0 {
		return nil
	}
	e := c.queue[0]
	c.queue = c.queue[1:]
	if err := c.take(e); err != nil {
		return err
	}
	if len(c.queue) > 0 {
		c.serveAt(c.busyUntil)
	} else {
		c.outage.drained(c.now, c.arrivedAll())
	}
	return nil
}
