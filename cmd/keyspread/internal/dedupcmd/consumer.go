package dedupcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
)

// A consumer handles deliveries in order with a real guard, and counts what the guard lets through.
type consumer struct {
	scenario Scenario
	fields   Fields
	guard    *dedup.Guard
	table    *memory.Table

	now      Duration   // the simulated clock
	flushes  []Duration // still to come, in order
	draining bool       // the consumer has not been idle since it waited for the store

	messages int64
	first    map[int64]handled // by payment, until its redelivery
	run      Run
}

// handled describes how a first delivery ended.
type handled struct {
	key     dedup.Key
	at      Duration
	verdict dedup.Verdict
}

func newConsumer(s Scenario, setup Setup) (*consumer, error) {
	fields, err := parseKey(setup.Key)
	if err != nil {
		return nil, err
	}
	c := &consumer{
		scenario: s, fields: fields, flushes: slices.Sorted(slices.Values(s.Flushes)),
		first: map[int64]handled{}, run: Run{Setup: setup},
	}
	store, err := c.openStore(setup)
	if err != nil {
		return nil, err
	}
	policy := cmp.Or(setup.FailurePolicy, dedup.FailClosed) // It may be unset only if the store never fails.
	c.guard, err = dedup.NewGuard(store, policy, func() dedup.Time { return dedup.Time(c.now) })
	return c, err
}

func (c *consumer) openStore(setup Setup) (dedup.Store, error) {
	const lease = time.Minute               // Any lease will do, because a handler takes no time.
	ttl := max(time.Duration(setup.TTL), 1) // To a store, a TTL of 0 means no expiry.
	var err error
	c.table, err = memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: lease, TTL: ttl}, Secret: [16]byte{1}})
	if err != nil {
		return nil, err
	}
	reference, err := dedup.NewReference(dedup.Lifetimes{Lease: lease})
	if err != nil {
		return nil, err
	}
	fast := tier{c.table, &c.run.Hot, c.scenario.Outage}
	durable := tier{reference, &c.run.Durable, c.scenario.Outage}
	switch setup.Tiers {
	case HotTier:
		return fast, nil
	case DurableTier:
		return durable, nil
	}
	return dedup.NewTwoTier(fast, durable, dedup.TwoTierOptions{
		Claims: dedup.ClaimsDurable, HotTTL: ttl,
	})
}

// consume handles one delivery. Like the real consumer loop, it holds back later deliveries while it waits.
func (c *consumer) consume(ctx context.Context, d delivery) error {
	key, err := c.fields.Key(d.field)
	if err != nil {
		return err
	}
	outage := c.scenario.Outage
	if c.draining && d.due >= c.now {
		c.endDrain()
	}
	c.now = max(c.now, d.due)
	verdict, err := c.deliver(ctx, key)
	if verdict == dedup.Wait && errors.Is(err, errOutage) {
		c.now, c.draining = outage.Until, true
		verdict, err = c.deliver(ctx, key)
	}
	if !verdict.Acknowledge() {
		return err
	}
	if c.draining && d.due < outage.Until {
		c.run.Backlog++
	}
	c.count(d, handled{key, c.now, verdict})
	if rate := c.scenario.ConsumerRate; rate > 0 {
		c.now += Duration(1e9 / rate)
	}
	return nil
}

func (c *consumer) deliver(ctx context.Context, key dedup.Key) (dedup.Verdict, error) {
	for len(c.flushes) > 0 && c.flushes[0] <= c.now {
		c.table.Flush()
		c.flushes = c.flushes[1:]
	}
	verdict, _, err := c.guard.Do(ctx, key, func(context.Context, dedup.Token) ([]byte, error) { return nil, nil })
	return verdict, err
}

// endDrain records that the consumer has caught up. That says little if new messages had stopped arriving.
func (c *consumer) endDrain() {
	c.draining = false
	if c.scenario.ConsumerRate > 0 && c.messages < c.scenario.Messages {
		c.run.Drain = new(c.now - c.scenario.Outage.Until)
	}
}

// count records the outcome of a delivery. Every verdict but Skipped means that the handler ran.
func (c *consumer) count(d delivery, this handled) {
	applied := this.verdict != dedup.Skipped
	if d.cause == firstDelivery {
		c.messages++
		if !applied {
			c.run.Lost++
		}
		if d.repeated {
			c.first[d.payment] = this
		}
		return
	}
	first := c.first[d.payment]
	delete(c.first, d.payment)
	c.run.Redeliveries++
	late := this.at-first.at > c.run.Setup.TTL
	if late {
		c.run.Late++
	}
	if !applied {
		return
	}
	if first.verdict == dedup.Skipped { // The redelivery makes up for a first delivery that was wrongly skipped.
		c.run.Lost--
		return
	}
	c.run.Duplicated++
	switch causes := &c.run.Causes; {
	case !bytes.Equal(first.key, this.key):
		causes.KeyChanged++
	case this.verdict == dedup.Unprotected:
		causes.DuringOutage++
	case first.verdict == dedup.Unprotected:
		causes.AfterOutage++
	case late:
		causes.Expired++
	default:
		causes.Flushed++
	}
}

func (c *consumer) result() Run {
	run := c.run
	run.Once = c.messages - run.Duplicated - run.Lost
	inStores := time.Duration(run.Hot.Calls)*hotLatency + time.Duration(run.Durable.Calls)*durableLatency
	run.LatencySeconds = inStores.Seconds() / float64(c.messages+run.Redeliveries)
	return run
}

var errOutage = errors.New("simulated outage")

// A tier counts the calls to a real store, and fails lookups during the outage. The clock stands still
// during a delivery, so no write follows a failed lookup.
type tier struct {
	dedup.Cache
	use    *TierUse
	outage *Outage
}

func (t tier) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if t.outage.covers(Duration(now)) {
		return dedup.Claim{}, errOutage
	}
	claim, err := t.Cache.Claim(ctx, key, now)
	t.lookedUp(claim.Outcome)
	return claim, err
}

func (t tier) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if t.outage.covers(Duration(now)) {
		return dedup.Record{}, false, errOutage
	}
	record, ok, err := t.Cache.Peek(ctx, key, now)
	t.lookedUp(record.Outcome)
	return record, ok, err
}

func (t tier) lookedUp(found dedup.Outcome) {
	t.use.Calls++
	if found == dedup.Done {
		t.use.Skipped++
	}
}

func (t tier) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	t.use.Calls++
	return t.Cache.Complete(ctx, key, token, result, now)
}

func (t tier) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	t.use.Calls++
	return t.Cache.Remember(ctx, key, record, now)
}
