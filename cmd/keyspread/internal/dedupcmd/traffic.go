package dedupcmd

import (
	"container/heap"
	"crypto/sha256"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A delivery is one arrival of a payment at the consumer.
type delivery struct {
	due   Duration // arrival time, before any waiting
	cause cause
	// repeated is true for a first delivery if a redelivery will follow.
	repeated bool

	payment, user, amount int64
	timestamp             Duration
	offset, number        int64 // of the record in the topic, and of the delivery
}

// A cause is the reason for a delivery. The three causes of redelivery are equally likely.
type cause int

const (
	firstDelivery cause = iota
	// crash: the consumer finishes a record and crashes before the commit, so it reads the same record again.
	crash
	// networkBlip: the broker's acknowledgement is lost, so the client writes the same bytes at a new offset.
	networkBlip
	// producerRetry: the application sends the payment again, at a new offset and with a new timestamp.
	producerRetry
)

// The numbers of distinct values of user_id and amount.
const (
	userCount   = 1000
	amountCount = 10
)

// KeyFields returns the fields of a simulated payment that can form a key. The timestamp is in whole seconds.
func KeyFields() []string {
	return []string{"payment_id", "user_id", "amount", "timestamp", "payload_hash", "offset", "delivery_id"}
}

// parseKey parses names from [KeyFields] that are joined by "+".
func parseKey(text string) (Fields, error) {
	var forced []string
	for name := range strings.SplitSeq(text, "+") {
		if !slices.Contains(KeyFields(), name) {
			return Fields{}, fmt.Errorf("key %q: unknown field %q: use %s", text, name, strings.Join(KeyFields(), ", "))
		}
		if slices.Contains(forced, name+"!") {
			return Fields{}, fmt.Errorf("key %q: %s is listed twice", text, name)
		}
		forced = append(forced, name+"!") // Bad keys are allowed, because the simulation shows their harm.
	}
	return ParseFields(strings.Join(forced, "+"))
}

func (d delivery) field(name string) (text string, ok bool) {
	var value int64
	switch name {
	case "payment_id":
		value = d.payment
	case "user_id":
		value = d.user
	case "amount":
		value = d.amount
	case "timestamp":
		value = int64(d.timestamp / Duration(time.Second))
	case "offset":
		value = d.offset
	case "delivery_id":
		value = d.number
	case "payload_hash":
		sum := sha256.Sum256(fmt.Append(nil, d.payment, d.user, d.amount, int64(d.timestamp/Duration(time.Second))))
		return string(sum[:]), true
	default:
		return "", false
	}
	return strconv.FormatInt(value, 10), true
}

// deliveries yields all deliveries in order of time. Messages arrive at a steady rate, and each is
// redelivered at most once.
func (s Scenario) deliveries() iter.Seq[delivery] {
	return func(yield func(delivery) bool) {
		random := rand.New(rand.NewPCG(s.Seed, 0))
		var pending redeliveries
		var payments, offsets, redelivered int64
		for number := int64(0); payments < s.Messages || len(pending) > 0; number++ {
			var d delivery
			due := s.arrival(payments)
			if len(pending) > 0 && (payments == s.Messages || pending[0].due <= due) {
				d = heap.Pop(&pending).(delivery)
			} else {
				d = delivery{
					due: due, timestamp: due, payment: payments,
					user: random.Int64N(userCount), amount: random.Int64N(amountCount),
					repeated: random.Float64() < s.Redelivered,
				}
				payments++
			}
			d.number = number
			if d.cause != crash {
				d.offset = offsets
				offsets++
			}
			if d.repeated {
				heap.Push(&pending, d.again(crash+cause(random.IntN(3)), s.Delay.draw(redelivered, random)))
				redelivered++
			}
			if !yield(d) {
				return
			}
		}
	}
}

// arrival returns the time of a message's first delivery, rounded down to the resolution of the clock.
func (s Scenario) arrival(message int64) Duration {
	return Duration(float64(message)*1e9/s.Rate) / resolution * resolution
}

// again returns the redelivery of d.
func (d delivery) again(why cause, delay Duration) delivery {
	d.cause, d.repeated = why, false
	d.due += delay
	if why == producerRetry {
		d.timestamp = d.due
	}
	return d
}

// redeliveries is a min-heap by arrival time.
type redeliveries []delivery

func (r redeliveries) Len() int           { return len(r) }
func (r redeliveries) Less(i, j int) bool { return r[i].due < r[j].due }
func (r redeliveries) Swap(i, j int)      { r[i], r[j] = r[j], r[i] }
func (r *redeliveries) Push(d any)        { *r = append(*r, d.(delivery)) }

func (r *redeliveries) Pop() any {
	last := (*r)[len(*r)-1]
	*r = (*r)[:len(*r)-1]
	return last
}
