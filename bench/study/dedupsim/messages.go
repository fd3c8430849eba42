package dedupsim

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

// A delivery is one arrival of a message at a consumer.
type delivery struct {
	effect     int64    // index of the effect
	number     int64    // delivery ID, from 0
	row        int      // index in the trace, or -1
	redelivery int      // 0 for the first delivery
	due        Duration // scheduled time, before any waiting
	stamp      Duration // timestamp in the message
	cause      cause    // reason for the redelivery
	crash      crash    // where the consumer crashes
	waited     bool     // this is a retry after finding the key claimed
}

type cause uint8

const (
	causeNone cause = iota
	causeCrash
	causeLostAck
	causeRetry
	causeTrace
)

var causeNames = [...]string{"", "crash", "blip", "retry", "trace"}

var causeTexts = [...]string{
	"",
	"the consumer crashed before acknowledging",
	"the acknowledgement was lost",
	"the producer resent the message with a new timestamp",
	"listed in the trace",
}

// A crash is a 1-based index into crashSteps, or 0 for no crash.
type crash uint8

const (
	noCrash crash = iota
	diesBeforeClaim
	diesAfterClaim
	diesAfterEffect
	diesAfterComplete
)

// Each kind of random decision has its own stream, so changing one does not affect the others.
const (
	streamRedelivery uint64 = iota + 1
	streamFields
	streamSlow
	streamExpected
)

// messages generates deliveries and their fields.
type messages struct {
	p *SimulateParameters
}

// arrival returns the first delivery time of message i, rounded down to a tick.
func (m messages) arrival(i int64) Duration {
	at := float64(i) / m.p.Rate * 1e9
	return Duration(at) / m.p.Tick * m.p.Tick
}

// A nextDelivery describes whether, when and why a message is redelivered.
type nextDelivery struct {
	exists bool
	after  Duration
	cause  cause
	crash  crash // crash point of the preceding delivery
}

// next randomly decides whether, when and why message i is redelivered after its delivery k. Both
// count from 0.
func (m messages) next(i int64, k int) nextDelivery {
	if k >= m.p.Redeliveries {
		return nextDelivery{}
	}
	random := randomAt(m.p.Seed, streamRedelivery, i)
	if random.Float64() >= m.p.Redelivered {
		return nextDelivery{}
	}
	random = randomAt(m.p.Seed+uint64(k)+1, streamRedelivery, i)
	n := nextDelivery{exists: true}
	c := m.p.Causes
	switch random.choose(c.Crash, c.LostAck, c.Retry) {
	case 0:
		n.cause = causeCrash
		n.crash = diesBeforeClaim + crash(random.choose(c.CrashAt.BeforeClaim, c.CrashAt.AfterClaim, c.CrashAt.AfterEffect,
			c.CrashAt.AfterComplete))
	case 1:
		n.cause = causeLostAck
	case 2:
		n.cause = causeRetry
	}
	n.after = m.p.Delay.draw(m.p.Tick, i*int64(m.p.Redeliveries)+int64(k), &random)
	return n
}

func (m messages) field(d *delivery, name string) (string, bool) {
	if d.row >= 0 {
		return m.traceField(d, name)
	}
	switch name {
	case "payment_id":
		return "pay-" + strconv.FormatInt(d.effect, 10), true
	case "user_id":
		random := randomAt(m.p.Seed, streamFields, d.effect)
		return "user-" + strconv.FormatInt(random.below(m.p.Users), 10), true
	case "amount":
		random := randomAt(m.p.Seed, streamFields, ^d.effect)
		return strconv.FormatInt(1+random.below(m.p.Amounts), 10) + ".00", true
	case "currency":
		return "EUR", true
	case "timestamp":
		return strconv.FormatInt(int64(d.stamp/m.p.Tick), 10), true
	case "email_id":
		return "mail-" + strconv.FormatInt(d.effect/m.p.Recipients, 10), true
	case "recipient":
		return "r" + strconv.FormatInt(d.effect%m.p.Recipients, 10) + "@example.com", true
	case "delivery_id":
		return strconv.FormatInt(d.number, 10), true
	case "payload_hash":
		return m.payloadHash(d), true
	}
	return "", false
}

// traceField returns a field of a trace row. It derives delivery_id and payload_hash if they are
// missing.
func (m messages) traceField(d *delivery, name string) (string, bool) {
	if value, found := m.p.Trace[d.row].Fields[name]; found {
		return value, true
	}
	switch name {
	case "delivery_id":
		return strconv.FormatInt(d.number, 10), true
	case "payload_hash":
		return m.payloadHash(d), true
	}
	return "", false
}

// payloadHash hashes all fields except transport metadata.
func (m messages) payloadHash(d *delivery) string {
	h := sha256.New()
	for _, name := range payloadFields {
		value, _ := m.field(d, name)
		fmt.Fprintf(h, "%q=%q,", name, value)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

var payloadFields = []string{"payment_id", "user_id", "amount", "currency", "timestamp", "email_id", "recipient"}

// A keyBuilder builds dedup keys from message fields. It accepts unsafe fields, such as
// delivery_id, so that their consequences can be simulated.
type keyBuilder struct {
	fields dedup.Fields
	buffer []byte
}

func newKeyBuilder(p *SimulateParameters) (keyBuilder, error) {
	fields, err := dedup.ParseFieldsForced(p.Key)
	if err != nil {
		return keyBuilder{}, err
	}
	if len(p.Trace) > 0 {
		return keyBuilder{fields: fields}, nil
	}
	for _, name := range fields.Names() {
		if !slices.Contains(MessageFields(), name) {
			return keyBuilder{}, fmt.Errorf("key %s: unknown field %s: use %s", p.Key, name, strings.Join(MessageFields(), ", "))
		}
	}
	return keyBuilder{fields: fields}, nil
}

// key returns the key of a delivery, valid until the next call.
func (k *keyBuilder) key(m messages, d *delivery) (dedup.Key, error) {
	var err error
	k.buffer, err = k.fields.AppendKey(k.buffer[:0], func(name string) (string, bool) { return m.field(d, name) })
	if err != nil && d.row >= 0 {
		err = fmt.Errorf("trace, delivery %d: %w", d.row+1, err)
	}
	return k.buffer, err
}

// unique reports whether different generated effects always have different keys.
func (k *keyBuilder) unique() bool {
	names := k.fields.Names()
	return slices.Contains(names, "payment_id") || slices.Contains(names, "delivery_id")
}

type generator struct{ splitmix.Source }

// randomAt returns an independent generator for each stream and index, so the values drawn for one
// message do not depend on other messages.
func randomAt(seed, stream uint64, index int64) generator {
	base := splitmix.Mix(seed + splitmix.Gamma*(stream+1))
	return generator{splitmix.Source(splitmix.Mix(base + splitmix.Gamma*uint64(index)))}
}

// below returns a whole number in [0, n). Its bias is below n/2⁶⁴.
func (g *generator) below(n int64) int64 {
	high, _ := bits.Mul64(g.Uint64(), uint64(n))
	return int64(high)
}

// exponential returns an exponentially distributed number with mean 1.
func (g *generator) exponential() float64 { return -math.Log(1 - g.Float64()) }

// choose returns an index with probability proportional to its weight.
func (g *generator) choose(weights ...float64) int {
	total := 0.0
	for _, w := range weights {
		total += w
	}
	x := g.Float64() * total
	last := 0
	for i, w := range weights {
		if w == 0 {
			continue
		}
		last = i
		if x < w {
			return i
		}
		x -= w
	}
	return last
}

// Points at which a consumer can crash.
const (
	crashBeforeClaim   = "before-claim"
	crashAfterClaim    = "after-claim"
	crashAfterEffect   = "after-effect"
	crashAfterComplete = "after-mark"
)

// crashSteps returns the crash points in processing order.
func crashSteps() []string {
	return []string{crashBeforeClaim, crashAfterClaim, crashAfterEffect, crashAfterComplete}
}
