package dedupsim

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

// scheduleNext schedules the message's next redelivery, if it has one.
func (c *simulation) scheduleNext(d *delivery) {
	n := c.msgs.next(d.effect, d.redelivery)
	if !n.comes {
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
