package dedupsim

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
)

// A delivery hands one message to a consumer.
type delivery struct {
	effect int64 // index: what should happen once
	number int64 // of all deliveries, from 0: its delivery id
	row    int   // of the trace; -1 without one
	again  int   // redeliveries of the message before this one
	due    Span  // when it first came
	stamp  Span  // timestamp in the message
	cause  cause // why it came again
	crash  crash // where its consumer dies
	waited bool  // it came back because it had to wait
}

// A cause of a redelivery.
type cause uint8

const (
	causeNone cause = iota
	causeCrash
	causeBlip
	causeRetry
	causeTrace
)

var causeNames = [...]string{"", "crash", "blip", "retry", "trace"}

var causeTexts = [...]string{
	"",
	"the consumer died before it acknowledged",
	"the acknowledgement was lost on its way",
	"the producer did not hear back and sent the message again, with a new timestamp",
	"the trace has it",
}

// A crash is the step at which a consumer dies: one after that of the same index in
// crashSteps, 0 for none.
type crash uint8

const (
	noCrash crash = iota
	diesBeforeClaim
	diesAfterClaim
	diesAfterEffect
	diesAfterMark
)

// Streams of random numbers: one message's fate never depends on another's.
const (
	streamFate uint64 = iota + 1
	streamFields
	streamSlow
	streamExpected
)

// messages generates deliveries and what is in them.
type messages struct {
	p *SimulateParameters
}

// arrival returns when message i comes first, at a whole tick.
func (m messages) arrival(i int64) Span {
	at := float64(i) / m.p.Rate * 1e9
	return Span(at) / m.p.Tick * m.p.Tick
}

// A nextDelivery is why and when a message comes again after one of its deliveries.
type nextDelivery struct {
	comes bool
	after Span
	cause cause
	crash crash // of the delivery before
}

// next draws what follows the k-th delivery of message i, counted from 0.
func (m messages) next(i int64, k int) nextDelivery {
	if k >= m.p.Chain {
		return nextDelivery{}
	}
	random := randomAt(m.p.Seed, streamFate, i)
	if random.float() >= m.p.Redelivered {
		return nextDelivery{}
	}
	random = randomAt(m.p.Seed+uint64(k)+1, streamFate, i)
	n := nextDelivery{comes: true}
	c := m.p.Causes
	switch random.choose(c.Crash, c.Blip, c.Retry) {
	case 0:
		n.cause = causeCrash
		n.crash = diesBeforeClaim + crash(random.choose(c.CrashAt.BeforeClaim, c.CrashAt.AfterClaim, c.CrashAt.AfterEffect, c.CrashAt.AfterMark))
	case 1:
		n.cause = causeBlip
	case 2:
		n.cause = causeRetry
	}
	n.after = m.p.Delay.draw(m.p.Tick, i*int64(m.p.Chain)+int64(k), &random)
	return n
}

// field returns a field of the message in a delivery.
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

// traceField returns a field of a trace, which may leave the last two out.
func (m messages) traceField(d *delivery, name string) (string, bool) {
	if value, there := m.p.Trace[d.row].Fields[name]; there {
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

// payloadHash hashes what a producer serialises: all fields but those of transport.
func (m messages) payloadHash(d *delivery) string {
	h := sha256.New()
	for _, name := range payloadFields {
		value, _ := m.field(d, name)
		fmt.Fprintf(h, "%q=%q,", name, value)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

var payloadFields = []string{"payment_id", "user_id", "amount", "currency", "timestamp", "email_id", "recipient"}
